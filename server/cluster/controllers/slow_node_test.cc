#include "server/cluster/controllers/slow_node.h"

#include <chrono>

#include "gtest/gtest.h"

namespace quorate {
namespace {

class SlowNodeTest : public ::testing::Test {
 protected:
  // Returns after how many seconds with these times the verdict changes, or 100.
  int SecondsUntilChange(uint64_t own_ms, uint64_t others_ms, size_t slow_before = 0) {
    SlowNode::Report own;
    own.set_sync_us(1000 * own_ms);
    SlowNode::Report other;
    other.set_sync_us(1000 * others_ms);
    int seconds = 0;
    for (const bool was_slow = node_.is_slow(); node_.is_slow() == was_slow && seconds < 100;
         ++seconds) {
      node_.Judge(own, {other, other}, slow_before, /*nodes=*/3, now_ += std::chrono::seconds(1));
    }
    return seconds;
  }

  SlowNode node_;
  MonotonicTime now_;
};

TEST_F(SlowNodeTest, NeedsALongTimeThatIsFarAboveTheOthersInAMinority) {
  EXPECT_EQ(SecondsUntilChange(49, 1), 100);
  EXPECT_EQ(SecondsUntilChange(300, 60), 100);
  EXPECT_EQ(SecondsUntilChange(300, 1, /*slow_before=*/1), 100);
}

TEST_F(SlowNodeTest, EachRelapseDoublesTheWait) {
  for (const int wait : {5, 10, 20}) {
    EXPECT_NEAR(SecondsUntilChange(300, 1), 5, 1);
    EXPECT_EQ(SecondsUntilChange(1, 1), wait);
  }
}

}  // namespace

}  // namespace quorate
