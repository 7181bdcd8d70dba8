#include "tools/kvbench/event_times.h"

#include <gtest/gtest.h>

namespace quorate::kvbench {
namespace {

EventTimes::TimePoint AtNanosecond(int64_t count) {
  return EventTimes::TimePoint(std::chrono::nanoseconds(count));
}

TEST(EventTimesTest, AnEventBeforeTheAcknowledgementCountsAsZeroAndEarly) {
  EventTimes times(10);
  WatchFigures figures;
  times.Acknowledged({2}, AtNanosecond(100));
  times.Count({1}, AtNanosecond(150), &figures);
  times.Count({2}, AtNanosecond(90), &figures);
  times.Count({2}, AtNanosecond(130), &figures);
  times.Count({3}, AtNanosecond(150), &figures);
  EXPECT_EQ(figures.delays.count(), 4U);
  EXPECT_EQ(figures.events_early, 3U);
  EXPECT_EQ(figures.delays.Percentile(75).count(), 0);
  EXPECT_EQ(figures.delays.max().count(), 30);
}

TEST(EventTimesTest, AnEventOfAForgottenWriteIsLateAndNotEarly) {
  EventTimes times(1);
  WatchFigures figures;
  times.Acknowledged({1}, AtNanosecond(100));
  times.Acknowledged({2}, AtNanosecond(110));
  times.Count({1}, AtNanosecond(200), &figures);
  EXPECT_EQ(figures.events_early, 0U);
  EXPECT_EQ(figures.delays.max().count(), 90);
}

}  // namespace
}  // namespace quorate::kvbench
