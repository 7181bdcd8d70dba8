#include "server/replication/raft_groups/command_times.h"

#include "gtest/gtest.h"

namespace quorate {
namespace {

using std::chrono::microseconds;

constexpr MonotonicTime kProposedAt{std::chrono::seconds(9)};

TEST(CommandTimesTest, StampsRiseWhateverTheWallClockDoes) {
  const uint64_t noon = StampFromMicros(1'000'000);
  CommandTimes times(noon - 1, kProposedAt);
  EXPECT_EQ(times.Stamp(1'000'000), noon);
  EXPECT_EQ(times.Stamp(1'000'000), noon) << "nothing was proposed";
  times.Proposed(noon, kProposedAt);
  EXPECT_EQ(times.Stamp(0), noon + 1);
  times.Applied(noon + 7);
  EXPECT_EQ(times.Stamp(0), noon + 8);
  times.Applied(noon + 3);
  EXPECT_EQ(times.Stamp(0), noon + 8) << "of a command before that one";
}

TEST(CommandTimesTest, TimeCountsFromTheStartOrFromTheLastCommandThatCame) {
  CommandTimes times(0, kProposedAt);
  EXPECT_EQ(times.ElapsedMicros(kProposedAt + microseconds(5)), 5U);
  times.Received(kProposedAt + microseconds(4));
  EXPECT_EQ(times.ElapsedMicros(kProposedAt + microseconds(5)), 1U);
  times.Proposed(1, kProposedAt + microseconds(5));
  EXPECT_EQ(times.ElapsedMicros(kProposedAt + microseconds(7)), 2U);
}

TEST(CommandTimesTest, FractionsOfMicrosecondsAreNotLost) {
  CommandTimes times(0, kProposedAt);
  uint64_t sum = 0;
  for (int i = 1; i <= 1000; ++i) {
    const MonotonicTime now = kProposedAt + i * std::chrono::nanoseconds(1900);
    sum += times.ElapsedMicros(now);
    times.Proposed(1, now);
  }
  EXPECT_EQ(sum, 1900U);
}

}  // namespace
}  // namespace quorate
