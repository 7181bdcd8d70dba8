#include "server/replication/applying/clients_ahead.h"

#include <string>

#include "gtest/gtest.h"

namespace quorate {
namespace {

constexpr uint64_t kAheadUs = 1'000'000'000'000;

TEST(ClientsAheadTest, EvictedTimesConcernOneClientUntilTheyAreWellInThePast) {
  ClientsAhead ahead;
  EvictedTimes all;
  ahead.Add("early", kAheadUs, &all);
  EXPECT_FALSE(ahead.MayHaveEvicted("early", kAheadUs));
  EXPECT_TRUE(ahead.Evict("early", kAheadUs));
  EXPECT_FALSE(ahead.Evict("other", kAheadUs));
  ahead.Retire(kAheadUs + EvictedTimes::kJoinsWithinUs, &all);
  EXPECT_TRUE(ahead.MayHaveEvicted("early", kAheadUs));
  EXPECT_FALSE(ahead.MayHaveEvicted("early", kAheadUs + 1));
  EXPECT_FALSE(ahead.MayHaveEvicted("other", kAheadUs) || all.Contains(kAheadUs));
  ahead.Retire(kAheadUs + EvictedTimes::kJoinsWithinUs + 1, &all);
  EXPECT_TRUE(all.Contains(kAheadUs));
  EXPECT_FALSE(ahead.Evict("early", kAheadUs));
}

TEST(ClientsAheadTest, AClientThatHasCorrectedItsClockIsServed) {
  ClientsAhead ahead;
  EvictedTimes all;
  ahead.Add("early", 2 * kAheadUs, &all);
  ahead.Retire(kAheadUs, &all);
  EXPECT_TRUE(ahead.Evict("early", 2 * kAheadUs));
  EXPECT_FALSE(ahead.Evict("early", kAheadUs));
  EXPECT_FALSE(ahead.MayHaveEvicted("early", kAheadUs + 1));
}

TEST(ClientsAheadTest, TheFarthestClientMakesRoomAndItsEvictedIdsStayEvicted) {
  ClientsAhead ahead;
  EvictedTimes all;
  for (size_t i = 0; i < ClientsAhead::kClientsMax; ++i) {
    ahead.Add(std::to_string(i), UINT64_MAX - 1 - i, &all);
  }
  ASSERT_TRUE(ahead.Evict("0", UINT64_MAX - 1));
  ahead.Add("farther", UINT64_MAX, &all);
  EXPECT_FALSE(ahead.Evict("farther", UINT64_MAX) || all.Contains(UINT64_MAX - 1));
  ahead.Add("near", kAheadUs, &all);
  EXPECT_TRUE(ahead.Evict("near", kAheadUs) && all.Contains(UINT64_MAX - 1));
  ClientsAhead::Stored stored;
  ahead.Store(&stored);
  EXPECT_EQ(stored.size(), ClientsAhead::kClientsMax);
}

}  // namespace
}  // namespace quorate
