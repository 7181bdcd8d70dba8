#include "raft/quiescence.h"

#include "gtest/gtest.h"

namespace quorate::raft {
namespace {

constexpr Duration kQuietAfter = std::chrono::milliseconds(100);
constexpr MonotonicTime kBusy{std::chrono::seconds(100)};

TEST(QuiescenceTest, LeaderGoesQuietWhenAllDidSinceItsOffer) {
  Quiescence leader(kQuietAfter);
  leader.MarkActive(kBusy);
  EXPECT_FALSE(leader.IsDue(kBusy + kQuietAfter - Duration(1)));
  EXPECT_TRUE(leader.IsDue(kBusy + kQuietAfter));
  EXPECT_TRUE(leader.Offer(/*idle=*/true, 7));
  EXPECT_TRUE(leader.Offer(/*idle=*/true, 8));
  EXPECT_FALSE(leader.Agreed(6));
  EXPECT_TRUE(leader.Agreed(7));
  EXPECT_TRUE(leader.quiet());
  EXPECT_TRUE(leader.MarkActive(kBusy)) << "it was quiet";
  EXPECT_FALSE(leader.quiet());
  EXPECT_FALSE(leader.MarkActive(kBusy));
}

// What was answered to an offer that was taken back is void.
TEST(QuiescenceTest, OfferBeginsAnewAfterThereWasSomethingToDo) {
  Quiescence leader(kQuietAfter);
  leader.Offer(/*idle=*/true, 7);
  EXPECT_FALSE(leader.Offer(/*idle=*/false, 8));
  leader.Offer(/*idle=*/true, 9);
  EXPECT_FALSE(leader.Agreed(8));
  leader.MarkActive(kBusy);
  EXPECT_FALSE(leader.Agreed(10)) << "nothing is offered";
}

TEST(QuiescenceTest, OffersOfOthersAreNothingToWhoNeverGoesQuiet) {
  Quiescence never(Duration(0));
  EXPECT_FALSE(never.Follow(/*offered_and_idle=*/true));
  EXPECT_FALSE(never.IsDue(kBusy));
  Quiescence follower(kQuietAfter);
  EXPECT_TRUE(follower.Follow(/*offered_and_idle=*/true));
  EXPECT_FALSE(follower.Follow(/*offered_and_idle=*/false));
  EXPECT_FALSE(follower.quiet());
}

}  // namespace
}  // namespace quorate::raft
