#include "raft/election.h"

#include <chrono>

#include "gtest/gtest.h"

namespace quorate::raft {
namespace {

TEST(ElectionTimerTest, DistanceSpreadsOnlyThePauseAfterAVote) {
  const RaftConfig config;
  const Duration round_trip = std::chrono::milliseconds(450);
  WaitClock clock(config.wait_step_max, MonotonicTime());
  const auto pass = [&clock](Duration time) {
    for (const MonotonicTime end = clock.now() + time; clock.now() < end;) {
      clock.Advance(clock.now() + std::chrono::milliseconds(25));
    }
  };
  Election election(config, /*promised_before=*/false, clock);
  election.SetRoundTrip(round_trip);
  int longer = 0;
  for (int i = 0; i < 100; ++i) {
    election.HeardLeader(clock);
    pass(config.election_timeout_max);
    EXPECT_TRUE(election.TimedOut(clock));
    election.AwaitVotes(clock, DiskLatency());
    pass(config.election_timeout_max);
    longer += election.TimedOut(clock) ? 0 : 1;
    pass(2 * round_trip);
    EXPECT_TRUE(election.TimedOut(clock));
  }
  EXPECT_GT(longer, 40);
}

}  // namespace
}  // namespace quorate::raft
