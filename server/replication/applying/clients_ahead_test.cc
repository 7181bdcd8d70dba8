#include "server/replication/applying/clients_ahead.h"

#include <string>

#include "gtest/gtest.h"

namespace quorate {
namespace {

constexpr uint64_t kAheadUs = 1'000'000'000'000;

TEST(ClientsAheadTest, EvictedTimesConcernOneClientUntilTheyAreWellInThePast) {
  ClientsAhead ahead;
  EvictedTimes all;
  ASSERT_TRUE(ahead.Add("early", kAheadUs));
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
  ASSERT_TRUE(ahead.Add("early", 2 * kAheadUs));
  ahead.Retire(kAheadUs, &all);
  EXPECT_TRUE(ahead.Evict("early", 2 * kAheadUs));
  EXPECT_FALSE(ahead.Evict("early", kAheadUs));
  EXPECT_FALSE(ahead.MayHaveEvicted("early", kAheadUs + 1));
}

// Each client sends one id, which is evicted. Returns how many were served.
int SendFromMany(int clients, uint64_t time_us, ClientsAhead* ahead) {
  int served = 0;
  for (int i = 0; i < clients; ++i) {
    const std::string client = std::to_string(i);
    served += ahead->Add(client, time_us + i) && ahead->Evict(client, time_us + i) ? 1 : 0;
  }
  return served;
}

TEST(ClientsAheadTest, NoNumberOfClientsBlocksAnotherAndNoneIsForgotten) {
  constexpr int kServed = ClientsAhead::kClientsMax + ClientsAhead::kMembersMax;
  ClientsAhead first;
  EXPECT_EQ(SendFromMany(kServed + 10, kAheadUs, &first), kServed);
  ClientsAhead::Stored stored;
  first.Store(&stored);
  ClientsAhead ahead;
  ahead.Merge(stored);
  for (int i = 0; i < kServed; ++i) {
    ASSERT_TRUE(ahead.MayHaveEvicted(std::to_string(i), kAheadUs + i)) << i;
    ASSERT_FALSE(ahead.MayHaveEvicted("on time", kAheadUs + i)) << i;
    ASSERT_FALSE(ahead.MayHaveEvicted(std::to_string(i), kAheadUs + i - 1)) << "another's time";
    ASSERT_FALSE(ahead.MayHaveEvicted(std::to_string(i), kAheadUs + i + 1)) << "another's time";
  }
  EXPECT_TRUE(ahead.Add("1000", kAheadUs)) << "it has its place";
  EXPECT_FALSE(ahead.Add("new", 2 * kAheadUs));
  EvictedTimes all;
  ahead.Retire(3 * kAheadUs + EvictedTimes::kJoinsWithinUs, &all);
  EXPECT_TRUE(all.Contains(kAheadUs + kServed - 1));
  EXPECT_TRUE(ahead.Add("new", 100 * kAheadUs));
}

TEST(ClientsAheadTest, ACopyOfSeveralPartitionsKeepsEachClientsTimesFromAll) {
  ClientsAhead copy;
  for (const uint64_t later_us : {5000, 0, 9000}) {
    ClientsAhead source;
    ASSERT_EQ(SendFromMany(600, kAheadUs + later_us, &source), 600);
    ClientsAhead::Stored stored;
    source.Store(&stored);
    copy.Merge(stored);
  }
  for (int i = 0; i < 600; ++i) {
    ASSERT_TRUE(copy.MayHaveEvicted(std::to_string(i), kAheadUs + i)) << i;
    ASSERT_TRUE(copy.MayHaveEvicted(std::to_string(i), kAheadUs + 9000 + i)) << i;
    ASSERT_FALSE(copy.MayHaveEvicted(std::to_string(i), kAheadUs + 9001 + i)) << i;
  }
}

TEST(ClientsAheadTest, AClientThatStaysAheadKeepsNoOtherInTheList) {
  constexpr uint64_t kLaterUs = 100 * kAheadUs;
  ClientsAhead ahead;
  SendFromMany(ClientsAhead::kClientsMax, kLaterUs, &ahead);
  SendFromMany(ClientsAhead::kClientsMax + ClientsAhead::kMembersMax, kAheadUs, &ahead);
  ASSERT_TRUE(ahead.Add("1000", kLaterUs) && ahead.Evict("1000", kLaterUs));
  ASSERT_FALSE(ahead.Add("new", kLaterUs));
  ASSERT_TRUE(ahead.TakeChanged());
  EvictedTimes all;
  ahead.Retire(2 * kAheadUs + EvictedTimes::kJoinsWithinUs, &all);
  EXPECT_TRUE(ahead.TakeChanged());
  EXPECT_TRUE(ahead.Add("new", kLaterUs));
  EXPECT_TRUE(all.Contains(kAheadUs + 2000));
  EXPECT_FALSE(all.Contains(kLaterUs));
  EXPECT_TRUE(ahead.MayHaveEvicted("1000", kLaterUs));
}

TEST(ClientsAheadTest, ACarriedIdHasItsPlaceHoweverManyListsACopyMerges) {
  ClientsAhead source;
  SendFromMany(ClientsAhead::kClientsMax, kAheadUs, &source);
  ASSERT_TRUE(source.Add("carried", kAheadUs));
  source.Reserve("carried", kAheadUs);
  ClientsAhead::Stored stored;
  source.Store(&stored);
  internal::v1::ClientAhead& list = *stored.rbegin();
  for (uint32_t hash = 0; hash < 60'000; ++hash) {
    list.add_members(hash);
    list.add_members_first_us(kAheadUs);
    list.add_members_last_us(kAheadUs);
  }
  ClientsAhead copy;
  copy.Merge(stored);
  EXPECT_TRUE(copy.Evict("carried", kAheadUs));
  EXPECT_FALSE(copy.Evict("never marked", kAheadUs));
}

TEST(ClientsAheadTest, ClientsWithAWrongUnitDisturbNobodyAndAreNeverRefused) {
  constexpr uint64_t kNanoseconds = uint64_t{1} << 60;
  ClientsAhead ahead;
  EXPECT_EQ(SendFromMany(20'000, kNanoseconds, &ahead), 20'000);
  ASSERT_TRUE(ahead.Add("near", kAheadUs) && ahead.Evict("near", kAheadUs));
  ASSERT_TRUE(ahead.Add("nearer", kAheadUs / 2) && ahead.Evict("nearer", kAheadUs / 2));
  EXPECT_FALSE(ahead.MayHaveEvicted("nearer", kAheadUs));
  EXPECT_TRUE(ahead.MayHaveEvicted("511", kNanoseconds + 511));
  ClientsAhead::Stored stored;
  ahead.Store(&stored);
  EXPECT_EQ(stored.size(), ClientsAhead::kClientsMax + 2);
}

}  // namespace
}  // namespace quorate
