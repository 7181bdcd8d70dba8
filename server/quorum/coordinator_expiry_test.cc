// Coordinator: values with a ttl.
#include <chrono>

#include "gtest/gtest.h"
#include "server/quorum/coordinator_fixture.h"

namespace quorate::testing {
namespace {

using std::chrono::milliseconds;

TEST_F(CoordinatorTest, AValueWithATtlReachesThisNodeThoughAnotherOnesAnswerIsEnough) {
  partition_.write_quorum = 1;
  partition_.ttl_ms = 1000;
  ASSERT_TRUE(Write("v").ok());
  time_.RunFor(milliseconds(10));
  EXPECT_EQ(ValueOn(1), "v");
}

TEST_F(CoordinatorTest, AValueWithATtlThatIsLongOnItsWayIsNotTakenForOneOfAWrongClock) {
  partition_.ttl_ms = 60'000;
  OwnerOn(2).wire = OwnerOn(3).wire = milliseconds(1500);
  EXPECT_TRUE(Write("slow", std::chrono::seconds(10)).ok());
  time_.RunFor(std::chrono::seconds(10));
  OwnerOn(2).clock_ahead = OwnerOn(3).clock_ahead = 3'600'000'000;
  EXPECT_FALSE(Write("wrong", std::chrono::seconds(10)).ok());
  for (uint64_t node = 1; node <= 3; ++node) {
    EXPECT_EQ(ValueOn(node), "slow");
  }
}

TEST_F(CoordinatorTest, AnExpiredValueIsHiddenAndMendedAsItIs) {
  ASSERT_TRUE(Write("old").ok());
  time_.RunFor(milliseconds(10));
  const auto before = OwnerOn(1).values;
  partition_.ttl_ms = 1000;
  ASSERT_TRUE(Write("new").ok());
  EXPECT_NEAR(static_cast<double>(Read()->ttl_ms), 1000, 20);
  time_.RunFor(std::chrono::seconds(1));
  OwnerOn(1).values = before;
  EXPECT_FALSE(Read()->found);
  time_.RunFor(milliseconds(10));
  EXPECT_EQ(ValueOn(1), "new");
  EXPECT_EQ(OwnerOn(1).values["k"].expiry_us(), OwnerOn(2).values["k"].expiry_us());
}

}  // namespace
}  // namespace quorate::testing
