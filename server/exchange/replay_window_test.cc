#include "server/exchange/replay_window.h"

#include <cstdint>
#include <set>

#include "common/random.h"
#include "gtest/gtest.h"

namespace quorate {
namespace {

// Oracle: the set of all numbers so far.
TEST(SeenWindowTest, ANumberIsNewOnceAndOnlyWithinTheWidth) {
  SeededRandom random(1);
  ReplayWindow window;
  std::set<uint64_t> seen;
  uint64_t around = 1;
  for (int i = 0; i < 20'000; ++i) {
    // In steps of an eighth, so that numbers often meet in one place of the window.
    constexpr uint64_t kStep = ReplayWindow::kWidth / 8;
    around += Chance(random, 0.02) ? kStep * UniformBelow(random, 12) : 0;
    const uint64_t number = around + kStep * UniformBelow(random, 12) + UniformBelow(random, 3);
    const bool too_old = !seen.empty() && number + ReplayWindow::kWidth <= *seen.rbegin();
    ASSERT_EQ(window.IsNew(number), seen.insert(number).second && !too_old) << i;
  }
}

TEST(SeenWindowTest, OnlyALaterBootEmptiesIt) {
  ReplayWindow window;
  EXPECT_TRUE(window.FollowBoot(1) && window.IsNew(7));
  EXPECT_TRUE(window.FollowBoot(2) && window.IsNew(7));
  EXPECT_FALSE(window.FollowBoot(1));
  EXPECT_TRUE(window.FollowBoot(2));
  EXPECT_FALSE(window.IsNew(7));
}

}  // namespace
}  // namespace quorate
