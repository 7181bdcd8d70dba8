#include "server/cluster/peers/liveness.h"

#include "common/testing/manual_loops.h"
#include "gtest/gtest.h"

namespace quorate {
namespace {

using std::chrono::seconds;

TEST(LivenessTest, WhoWasNeverHeardIsTakenForDeadInTheEnd) {
  ManualScheduler time;
  Liveness liveness(&time, seconds(3));
  const NodeId peer(2);
  liveness.Knows(peer);
  EXPECT_FALSE(liveness.IsAlive(peer));
  time.RunFor(seconds(3));
  liveness.Knows(peer);
  EXPECT_TRUE(liveness.SeemsAlive(peer)) << "there was hardly time";
  time.RunFor(seconds(1));
  EXPECT_FALSE(liveness.SeemsAlive(peer)) << "it was gone before this node knew of it";
  liveness.Heard(peer, /*epoch=*/1, /*ready=*/true);
  time.RunFor(seconds(3));
  EXPECT_TRUE(liveness.SeemsAlive(peer));
  time.RunFor(seconds(1));
  EXPECT_FALSE(liveness.SeemsAlive(peer));
}

TEST(LivenessTest, TheDistanceOfASilentPeerIsForgottenAfterAMinute) {
  ManualScheduler time;
  Liveness liveness(&time, seconds(3));
  const NodeId peer(2);
  liveness.Heard(peer, /*epoch=*/1, /*ready=*/true);
  liveness.round_trips().Record(peer, seconds(1));
  for (const Duration expected : {seconds(1), seconds(0)}) {
    time.RunFor(seconds(31));
    liveness.ForgetDistancesOfSilentPeers();
    EXPECT_EQ(liveness.round_trips().To(peer), expected);
  }
}

TEST(LivenessTest, HeartbeatsThatWereHeldUpDoNotLowerAClocksUpperBound) {
  ManualScheduler time;
  Liveness liveness(&time, seconds(3));
  const NodeId peer(2);
  EXPECT_EQ(liveness.WallClockOf(peer), std::nullopt);
  liveness.HeardClock(peer, seconds(0));
  time.RunFor(seconds(20));
  EXPECT_EQ(liveness.WallClockOf(peer), std::nullopt);
  for (int i = 0; i < 20; ++i) {
    liveness.HeardClock(peer, seconds(-10));
  }
  const WallMicros behind_us = 10'000'000;
  EXPECT_EQ(liveness.WallClockOf(peer), (WallBounds{time.WallNow() - behind_us, time.WallNow()}));
  time.RunFor(seconds(4));
  liveness.HeardClock(peer, seconds(-10));
  EXPECT_EQ(liveness.WallClockOf(peer).value_or(WallBounds()).max_us, time.WallNow() - behind_us)
      << "it was set back";
  liveness.HeardClock(peer, seconds(-10), /*round_trip=*/seconds(10));
  EXPECT_EQ(liveness.WallClockOf(peer), (WallBounds{time.WallNow() - behind_us, time.WallNow()}));
}

TEST(LivenessTest, OnlyTheClockThatDiffersFromMostIsOff) {
  ManualScheduler time;
  Liveness right(&time, seconds(3));
  Liveness wrong(&time, seconds(3));
  EXPECT_EQ(right.OwnClockOffset(), std::nullopt);
  for (const NodeId peer : {NodeId(2), NodeId(3)}) {
    right.Heard(peer, /*epoch=*/1, /*ready=*/true);
    right.HeardClock(peer, seconds(peer == NodeId(3) ? 60 : 0));
    wrong.Heard(peer, /*epoch=*/1, /*ready=*/true);
    wrong.HeardClock(peer, seconds(-60));
    wrong.HeardClock(peer, seconds(-62));  // it was held up on its way
  }
  EXPECT_EQ(right.OwnClockOffset(), seconds(0));
  EXPECT_EQ(wrong.OwnClockOffset(), seconds(60));
  time.RunFor(seconds(4));
  EXPECT_EQ(wrong.OwnClockOffset(), std::nullopt);
}

TEST(LivenessTest, OnlyARecentHeartbeatConfirmsAClockThatHasNotJumped) {
  ManualScheduler time;
  time.RunFor(seconds(10));
  Liveness liveness(&time, seconds(3));
  const NodeId peer(2);
  const auto confirms = [&](WallMicros wall_us) {
    return liveness.ConfirmsTime(peer, wall_us, seconds(1));
  };
  EXPECT_FALSE(confirms(time.WallNow()));
  liveness.HeardClock(peer, seconds(0));
  time.RunFor(seconds(1));
  EXPECT_TRUE(confirms(time.WallNow()));
  EXPECT_FALSE(confirms(time.WallNow() + 1'100'000));
  EXPECT_FALSE(confirms(time.WallNow() - 1'100'000));
  time.RunFor(seconds(1));
  EXPECT_FALSE(confirms(time.WallNow()));
  liveness.HeardClock(peer, seconds(5));
  liveness.HeardClock(peer, seconds(0));  // it was held up on its way
  EXPECT_FALSE(confirms(time.WallNow()));
}

}  // namespace
}  // namespace quorate
