#include "common/testing/manual_loops.h"

#include <gtest/gtest.h>

#include <string>

namespace quorate {
namespace {

using std::chrono::hours;
using std::chrono::seconds;

class ManualLoopsTest : public testing::Test {
 protected:
  // A task that leaves its name and posts another one.
  Task Names(char name, char next) {
    return [this, name, next] {
      ran_ += name;
      first_.Post([this, next] { ran_ += next; });
    };
  }
  Task Names(char name) {
    return [this, name] { ran_ += name; };
  }

  ManualScheduler time_;
  ManualLoop first_{&time_};
  ManualLoop second_{&time_};
  const MonotonicTime began_ = time_.Now();
  std::string ran_;
};

TEST_F(ManualLoopsTest, AllLoopsRunInOneOrderOfTimeThenOfPosting) {
  second_.PostAt(began_ + seconds(2), Names('d'));
  first_.PostAt(began_ + seconds(1), Names('b'));
  second_.PostAt(began_ + seconds(1), Names('c'));
  first_.Post(Names('a'));
  first_.PostAt(began_ + seconds(4), Names('e'));
  time_.RunFor(seconds(3));
  EXPECT_EQ(ran_, "abcd");
  EXPECT_EQ(time_.Now(), began_ + seconds(3));
  EXPECT_EQ(time_.waiting(), 1u);
}

TEST_F(ManualLoopsTest, WhatIsDueRunsOneByOneAndTheClockStands) {
  first_.Post(Names('a', 'b'));
  first_.PostAt(began_ + seconds(1), Names('c', 'd'));
  EXPECT_TRUE(time_.RunOneDue());
  EXPECT_EQ(ran_, "a");
  EXPECT_TRUE(time_.RunOneDue());
  EXPECT_EQ(ran_, "ab");
  EXPECT_FALSE(time_.RunOneDue()) << "c is due in a second";
  time_.RunDue();
  EXPECT_EQ(ran_, "ab");
  EXPECT_EQ(time_.Now(), began_);
  EXPECT_TRUE(time_.RunOne());
  EXPECT_EQ(time_.Now(), began_ + seconds(1));
  time_.RunDue();
  EXPECT_EQ(ran_, "abcd");
}

TEST_F(ManualLoopsTest, RunsUntilItIsSoButNotForEver) {
  first_.PostAt(began_ + seconds(1), Names('a'));
  first_.PostAt(began_ + hours(1), Names('b'));
  EXPECT_TRUE(time_.RunUntil([&] { return ran_ == "a"; }));
  EXPECT_EQ(time_.Now(), began_ + seconds(1));
  EXPECT_FALSE(time_.RunUntil([&] { return ran_ == "ab"; }, seconds(10)));
  EXPECT_EQ(time_.Now(), began_ + seconds(11));
}

TEST_F(ManualLoopsTest, ACancelledTimerLeavesNothingBehind) {
  const TimerId timer = first_.PostAt(began_ + seconds(1), Names('a'));
  EXPECT_TRUE(first_.Cancel(timer));
  EXPECT_FALSE(first_.Cancel(timer));
  EXPECT_EQ(time_.waiting(), 0u);
}

TEST_F(ManualLoopsTest, APausedLoopGoesOnWhereItStoppedAndADeadOneNever) {
  first_.Pause();
  first_.Post(Names('a'));
  first_.PostAt(began_ + seconds(1), Names('b'));
  second_.Post(Names('c'));
  time_.RunFor(seconds(2));
  EXPECT_EQ(ran_, "c");
  first_.Resume();
  time_.RunDue();
  EXPECT_EQ(ran_, "cab");
  first_.Post(Names('d'));
  first_.Kill();
  EXPECT_FALSE(first_.Post(Names('e')));
  time_.RunFor(seconds(1));
  EXPECT_EQ(ran_, "cab");
}

TEST_F(ManualLoopsTest, ATaskKnowsItsLoopAndTheWallClockGoesAlong) {
  bool here = false;
  bool there = true;
  first_.Post([&] {
    here = first_.IsCurrent();
    there = second_.IsCurrent();
  });
  const WallMicros wall = time_.WallNow();
  time_.RunFor(seconds(2));
  EXPECT_TRUE(here);
  EXPECT_FALSE(there);
  EXPECT_FALSE(first_.IsCurrent());
  EXPECT_EQ(time_.WallNow() - wall, 2'000'000);
}

}  // namespace
}  // namespace quorate
