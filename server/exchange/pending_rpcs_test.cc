#include "server/exchange/pending_rpcs.h"

#include <string>
#include <utility>
#include <vector>

#include "common/testing/manual_loops.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace quorate {
namespace {

using std::chrono::hours;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::SizeIs;

class QuestionBookTest : public ::testing::Test {
 protected:
  uint64_t Ask(const std::string& name, Duration time) {
    const auto question = book_.Open(clock_.Now() + time, [this, name](absl::StatusOr<int> answer) {
      ended_.push_back(name + (answer.ok() ? "" : " in silence"));
    });
    return question.value_or(0);
  }

  ManualScheduler clock_;
  ManualLoop loop_{&clock_};
  PendingRpcs<int> book_{&loop_, /*first=*/7};
  std::vector<std::string> ended_;
};

TEST_F(QuestionBookTest, WhatWasAnsweredLeavesNoTimerBehind) {
  for (int i = 0; i < 1000; ++i) {
    book_.End(Ask("a", hours(1) + seconds(i)), 1);
  }
  EXPECT_THAT(ended_, SizeIs(1000));
  EXPECT_EQ(clock_.waiting(), 0U);
}

TEST_F(QuestionBookTest, EachEndsOnceAndByItsTime) {
  Ask("late", seconds(9));
  const uint64_t answered = Ask("answered", seconds(2));
  Ask("early", seconds(3));
  Ask("as early", seconds(3));
  book_.End(answered, 1);
  book_.End(answered, 1);
  clock_.RunFor(seconds(5));
  EXPECT_THAT(ended_, ElementsAre("answered", "early in silence", "as early in silence"));
  ended_.clear();
  clock_.RunFor(seconds(4));
  EXPECT_THAT(ended_, ElementsAre("late in silence"));
}

}  // namespace
}  // namespace quorate
