#include "server/quorum/hybrid_clock.h"

#include <set>
#include <utility>

#include "common/testing/manual_loops.h"
#include "gtest/gtest.h"
#include "server/storage/version.h"

namespace quorate::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr WallMicros kHourMicros = 3'600'000'000;

class HybridClockTest : public ::testing::Test {
 protected:
  // Fails when the same version comes a second time.
  IssuedStamp Next(HybridClock* clock, uint64_t seen = 0) {
    const IssuedStamp given = clock->Next(NodeId(3), seen);
    EXPECT_TRUE(given_.emplace(given.stamp, given.tie).second) << given.stamp << " " << given.tie;
    return given;
  }

  ManualScheduler time_;
  HybridClock clock_{&time_, /*boot=*/1};
  std::set<std::pair<uint64_t, uint64_t>> given_;
};

TEST_F(HybridClockTest, GoesWithTheWallClockAndAboveWhatWasSeen) {
  const IssuedStamp first = Next(&clock_);
  EXPECT_EQ(first.stamp, StampFromMicros(time_.WallNow()));
  EXPECT_TRUE(first.fresh);
  EXPECT_GT(Next(&clock_).stamp, first.stamp) << "in the same moment";
  const uint64_t seen = first.stamp + (uint64_t{100} << 16);  // 100 ms ahead
  const IssuedStamp above = Next(&clock_, seen);
  EXPECT_EQ(above.stamp, seen + 1);
  EXPECT_FALSE(above.fresh);
  EXPECT_GT(Next(&clock_).stamp, above.stamp);
}

TEST_F(HybridClockTest, WhatIsFarAheadDoesNotPullTheClock) {
  const uint64_t far = StampFromMicros(time_.WallNow() + kHourMicros);
  const IssuedStamp above = Next(&clock_, far);
  EXPECT_GT(above.stamp, far);
  EXPECT_FALSE(above.fresh);
  EXPECT_GT(Next(&clock_, far).stamp, above.stamp) << "two writes of one key";
  EXPECT_LT(Next(&clock_).stamp, far);
}

TEST_F(HybridClockTest, stamp_never_reused_after_restart_with_clock_back) {
  for (int i = 0; i < 100; ++i) {
    Next(&clock_);
    time_.RunFor(milliseconds(1));
  }
  time_.wall_offset_us -= 5'000'000;  // the same five seconds once more
  for (int i = 0; i < 6000; ++i) {
    Next(&clock_);
    time_.RunFor(milliseconds(1));
  }
  time_.wall_offset_us -= 6'000'000;
  HybridClock next_start(&time_, /*boot=*/2);
  for (int i = 0; i < 7000; ++i) {
    Next(&next_start);
    time_.RunFor(milliseconds(1));
  }
}

// Method: nodes whose clocks agree to the microsecond, and the next life of each, give versions
// above the same others: none, one of this moment, and one from far ahead.
TEST_F(HybridClockTest, version_never_given_twice) {
  const uint64_t now = StampFromMicros(time_.WallNow());
  const uint64_t far = StampFromMicros(time_.WallNow() + kHourMicros);
  for (const uint64_t boot : {1, 2}) {
    for (const uint64_t node : {1, 2, 3}) {
      HybridClock clock(&time_, boot);
      for (const uint64_t seen : {uint64_t{0}, now + 1000, far, uint64_t{0}, far}) {
        const IssuedStamp given = clock.Next(NodeId(node), seen);
        EXPECT_GT(given.stamp, seen);
        EXPECT_TRUE(given_.emplace(given.stamp, given.tie).second) << node << " " << boot;
      }
    }
  }
}

TEST_F(HybridClockTest, IsProvenByAnotherNodeUntilTheWallClockJumps) {
  EXPECT_FALSE(clock_.IsProven());
  clock_.Prove();
  time_.RunFor(seconds(60));
  EXPECT_TRUE(clock_.IsProven());
  time_.wall_offset_us -= kHourMicros;
  EXPECT_TRUE(clock_.IsProven()) << "whoever is behind harms nobody";
  time_.wall_offset_us += 2 * kHourMicros;
  EXPECT_FALSE(clock_.IsProven());
}

}  // namespace
}  // namespace quorate::testing
