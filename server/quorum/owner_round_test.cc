#include "server/quorum/owner_round.h"

#include <chrono>
#include <vector>

#include "gtest/gtest.h"
#include "server/quorum/coordinator_fixture.h"

namespace quorate::testing {
namespace {

TEST_F(CoordinatorTest, AWriteThatMeetsANewerOneDoesNotWaitForAnOwnerThatCannotTakeIt) {
  WallMicros ahead = 0;
  for (const Owner& third :
       {Owner{.values = {}, .silent = true, .alive = false},
        Owner{.values = {}, .refuses = true, .way = std::chrono::milliseconds(9)}}) {
    ahead += 60'000'000;
    OwnerOn(1) = {};
    OwnerOn(2).values["k"].set_version(
        Version::Make(1, StampFromMicros(time_.WallNow() + ahead), 9).ToBytes());
    OwnerOn(3) = third;
    const auto written = Write("mine");
    ASSERT_TRUE(written.ok()) << written.status();
    EXPECT_EQ(ValueOn(2), "mine");
  }
}

// One answer is enough, and no other node has taken a stamp of the coordinator's clock yet.
class LoneOwnerTest : public CoordinatorTest {
 protected:
  LoneOwnerTest() { partition_.write_quorum = 1; }

  void Lose(uint64_t node) {
    OwnerOn(node).silent = true;
    OwnerOn(node).alive = false;
  }
};

TEST_F(LoneOwnerTest, TakesWritesAtOnceWhereNobodyIsLeftToLookAtItsClock) {
  Lose(2);
  Lose(3);
  const MonotonicTime begun = time_.Now();
  const auto written = Write("v1");
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_EQ(ValueOn(1), "v1");
  EXPECT_LT(time_.Now() - begun, std::chrono::milliseconds(10));
}

TEST_F(LoneOwnerTest, WaitsForOthersUntilTheyAreMissed) {
  OwnerOn(2).silent = OwnerOn(3).silent = true;
  EXPECT_FALSE(Write("v1").ok());
  EXPECT_EQ(ValueOn(1), "");
  loop_.PostAt(time_.Now() + std::chrono::seconds(1), [this] {
    Lose(2);
    Lose(3);
  });
  EXPECT_TRUE(Write("v2", std::chrono::seconds(3)).ok());
}

TEST_F(LoneOwnerTest, WritesAboveWhatItHasOfAFasterClock) {
  ASSERT_TRUE(Write("v1").ok());
  time_.RunFor(std::chrono::seconds(1));
  Lose(2);
  Lose(3);
  const WallMicros ahead = time_.WallNow() + 60'000'000;
  OwnerOn(1).values["k"].set_version(Version::Make(1, StampFromMicros(ahead), 9).ToBytes());
  const auto written = Write("v2");
  ASSERT_TRUE(written.ok()) << written.status();
  EXPECT_EQ(ValueOn(1), "v2");
}

TEST_F(LoneOwnerTest, StoresNothingThatThoseWhoStandInRefuseForItsClock) {
  partition_.sloppy = true;
  context_.stand_ins = [](const QuorumPartition&) { return std::vector{NodeId(4), NodeId(5)}; };
  Lose(2);
  Lose(3);
  OwnerOn(4).clock_ahead = OwnerOn(5).clock_ahead = -60'000'000;
  EXPECT_FALSE(Write("v1").ok());
  EXPECT_EQ(ValueOn(1), "");
}

TEST_F(LoneOwnerTest, WaitsForNoOwnerThatCannotServe) {
  Lose(2);
  OwnerOn(3).refuses = true;
  EXPECT_TRUE(Write("v1").ok());
}

TEST_F(LoneOwnerTest, AReadWaitsForAStartingOwnerButNotForADamagedOne) {
  ASSERT_TRUE(Write("v1").ok());
  partition_.sloppy = true;
  context_.stand_ins = [](const QuorumPartition&) { return std::vector{NodeId(4), NodeId(5)}; };
  Lose(2);
  Lose(3);
  OwnerOn(1).refuses = OwnerOn(1).starting = true;
  EXPECT_FALSE(Read(std::chrono::seconds(3)).ok());
  EXPECT_TRUE(Write("v2", std::chrono::seconds(3)).ok());
  OwnerOn(1).starting = false;
  EXPECT_TRUE(Read(std::chrono::seconds(3)).ok());
}

// Method: the owner that has refused the stamp is missed afterwards.
TEST_F(LoneOwnerTest, StoresNothingThatAnotherOwnerHasRefusedForItsClock) {
  Lose(2);
  OwnerOn(3).clock_ahead = -std::chrono::microseconds(std::chrono::hours(1)).count();
  loop_.PostAt(time_.Now() + std::chrono::milliseconds(10), [this] { Lose(3); });
  EXPECT_FALSE(Write("v1").ok());
  EXPECT_EQ(ValueOn(1), "");
}

}  // namespace
}  // namespace quorate::testing
