// tests/sim/cluster/expiry_test.cc stops whole clusters.
#include "server/replication/raft_groups/stop_counter.h"

#include <optional>
#include <vector>

#include "gtest/gtest.h"

namespace quorate {
namespace {

std::optional<WallBounds> MajorityOfClocks(const std::vector<WallMicros>& clocks, size_t voters) {
  std::vector<WallBounds> known;
  known.reserve(clocks.size());
  for (const WallMicros clock : clocks) {
    known.push_back({.min_us = clock, .max_us = clock + 1});
  }
  return BoundsOfMajority(known, voters);
}

TEST(StopCounterTest, AMajorityOutvotesAWrongClock) {
  EXPECT_EQ(MajorityOfClocks({900, 50, 52}, 3), (WallBounds{52, 53}));
  EXPECT_EQ(MajorityOfClocks({50, 1, 52}, 3), (WallBounds{50, 51}));
  EXPECT_EQ(MajorityOfClocks({900, 50, 900, 52, 51}, 5), (WallBounds{52, 53}));
  EXPECT_EQ(MajorityOfClocks({50}, 1), (WallBounds{50, 51}));
}

TEST(StopCounterTest, AWrongClockThatIsNeededOnlyWidensTheBounds) {
  EXPECT_EQ(MajorityOfClocks({900, 50}, 3), (WallBounds{50, 901}));
  EXPECT_EQ(MajorityOfClocks({1, 50}, 2), (WallBounds{1, 51}));
}

TEST(StopCounterTest, AMinorityTellsNoTime) {
  EXPECT_EQ(MajorityOfClocks({50}, 2), std::nullopt);
  EXPECT_EQ(MajorityOfClocks({50, 50}, 5), std::nullopt);
}

}  // namespace
}  // namespace quorate
