#include "server/runtime/call_deadline.h"

#include <gtest/gtest.h>

#include <string>

#include "common/testing/manual_loops.h"

namespace quorate {
namespace {

using std::chrono::hours;
using std::chrono::seconds;

class CallTimeTest : public testing::Test {
 protected:
  void Set(Duration when, char name) {
    time_.PostAt(time_.Now() + when, [this, name] { came_ += name; });
  }

  ManualScheduler clock_;
  ManualLoop loop_{&clock_};
  CallDeadline time_{&clock_, &loop_};
  std::string came_;
};

TEST_F(CallTimeTest, GoesAsTheClockUntilItEnds) {
  EXPECT_EQ(time_.Now(), clock_.Now());
  Set(seconds(2), 'b');
  Set(seconds(1), 'a');
  clock_.RunFor(seconds(1));
  EXPECT_EQ(came_, "a");
  clock_.RunFor(seconds(1));
  EXPECT_EQ(came_, "ab");
}

TEST_F(CallTimeTest, AllThatWaitsComesWithTheEndOnceAndInOrder) {
  const MonotonicTime deadline = time_.Now() + hours(24 * 364);
  Set(hours(2), 'b');
  Set(hours(1), 'a');
  time_.End();
  clock_.RunDue();
  EXPECT_EQ(came_, "ab");
  EXPECT_GT(time_.Now(), deadline);
  clock_.RunFor(hours(3));
  EXPECT_EQ(came_, "ab");
}

TEST_F(CallTimeTest, TheLoopHasOneTimerForAllAndNoneIsLate) {
  for (int i = 0; i < 1000; ++i) {
    EXPECT_TRUE(time_.Cancel(time_.PostAt(time_.Now() + hours(1) + seconds(i), [] {})));
  }
  Set(seconds(3), 'c');
  Set(seconds(1), 'a');
  Set(seconds(2), 'b');
  EXPECT_EQ(clock_.waiting(), 1U);
  clock_.RunFor(seconds(1));
  EXPECT_EQ(came_, "a");
  clock_.RunFor(seconds(1));
  EXPECT_EQ(came_, "ab");
  clock_.RunFor(seconds(1));
  EXPECT_EQ(came_, "abc");
  EXPECT_EQ(clock_.waiting(), 0U);
}

// A call that reckoned with the time before must not wait for it; what comes again and again must
// not go round for ever.
TEST_F(CallTimeTest, BehindTheEndOnlyWhatIsPastComes) {
  const MonotonicTime before = time_.Now();
  time_.End();
  time_.PostAt(before + hours(1), [this] { came_ += 'a'; });
  Set(seconds(1), 'b');
  clock_.RunFor(hours(1));
  EXPECT_EQ(came_, "a");
}

TEST_F(CallTimeTest, ACancelledTimerDoesNotComeWithTheEnd) {
  const TimerId timer = time_.PostAt(time_.Now() + hours(1), [this] { came_ += 'a'; });
  EXPECT_TRUE(time_.Cancel(timer));
  EXPECT_FALSE(time_.Cancel(timer));
  time_.End();
  clock_.RunDue();
  EXPECT_EQ(came_, "");
}

}  // namespace
}  // namespace quorate
