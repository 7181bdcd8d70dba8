#include "raft/disk_lag.h"

#include "gtest/gtest.h"

namespace quorate::raft {
namespace {

using std::chrono::milliseconds;

constexpr Duration kTimeout = milliseconds(600);
constexpr MonotonicTime kMeasured{std::chrono::seconds(100)};

TEST(DiskLagTest, CountsFromWhenOthersWereAheadUntilThisDiskIsThere) {
  DiskLag lag(kTimeout);
  const DiskLatency quick;
  lag.Measure({.here = LogIndex(1), .elsewhere = LogIndex(5)}, kMeasured);
  // More comes here, and more still there.
  lag.Measure({.here = LogIndex(4), .elsewhere = LogIndex(9)}, kMeasured + kTimeout);
  EXPECT_FALSE(lag.IsTooLong(quick, kMeasured + 2 * kTimeout - milliseconds(1)));
  EXPECT_TRUE(lag.IsTooLong(quick, kMeasured + 2 * kTimeout));
  lag.Measure({.here = LogIndex(5), .elsewhere = LogIndex(9)}, kMeasured + 2 * kTimeout);
  EXPECT_FALSE(lag.IsTooLong(quick, kMeasured + 2 * kTimeout));
}

TEST(DiskLagTest, NoDiskLagsWhereOthersCannotDecide) {
  DiskLag lag(kTimeout);
  lag.Measure({.here = LogIndex(1), .elsewhere = LogIndex()}, kMeasured);
  EXPECT_FALSE(lag.IsTooLong(DiskLatency(), kMeasured + 100 * kTimeout));
}

TEST(DiskLagTest, SlowDiskGetsTheTimeThatItsWritesTake) {
  DiskLag lag(kTimeout);
  DiskLatency slow;
  slow.Took(milliseconds(1000), kMeasured);
  lag.Measure({.here = LogIndex(1), .elsewhere = LogIndex(5)}, kMeasured);
  EXPECT_FALSE(lag.IsTooLong(slow, kMeasured + 2 * kTimeout));
  EXPECT_TRUE(lag.IsTooLong(slow, kMeasured + 4 * kTimeout));
}

}  // namespace
}  // namespace quorate::raft
