#include "common/timer_table.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>

namespace quorate {
namespace {

using std::chrono::hours;
using std::chrono::seconds;

constexpr MonotonicTime kNow{hours(1)};

class TimerTableTest : public ::testing::Test {
 protected:
  TimerId Add(Duration after, char name) {
    return table_.Add(kNow + after, [this, name] { came_ += name; });
  }
  void RunDue(Duration after) {
    while (Task task = table_.TakeDue(kNow + after)) {
      task();
    }
  }

  TimerTable table_;
  std::string came_;
};

TEST_F(TimerTableTest, GivesWhatIsDueInTheOrderOfTimeAndThenOfSetting) {
  Add(seconds(3), 'd');
  Add(seconds(2), 'b');
  Add(seconds(2), 'c');
  Add(seconds(1), 'a');
  EXPECT_EQ(table_.Earliest(), kNow + seconds(1));
  RunDue(seconds(2));
  EXPECT_EQ(came_, "abc");
  EXPECT_EQ(table_.Earliest(), kNow + seconds(3));
}

TEST_F(TimerTableTest, NothingIsLeftOfWhatWasTakenBack) {
  const auto held = std::make_shared<int>(1);
  const TimerId timer = table_.Add(kNow + hours(1), [held] {});
  EXPECT_TRUE(table_.Take(timer));
  EXPECT_EQ(held.use_count(), 1);
  EXPECT_EQ(table_.size(), 0U);
  EXPECT_FALSE(table_.Take(timer));
  EXPECT_EQ(table_.Earliest(), MonotonicTime::max());
  EXPECT_FALSE(table_.TakeDue(MonotonicTime::max()));
}

TEST_F(TimerTableTest, OneThatIsDueMayTakeBackAnother) {
  TimerId other = 0;
  table_.Add(kNow, [&] { EXPECT_TRUE(table_.Take(other)); });
  other = Add(Duration::zero(), 'a');
  Add(Duration::zero(), 'b');
  RunDue(Duration::zero());
  EXPECT_EQ(came_, "b");
}

}  // namespace
}  // namespace quorate
