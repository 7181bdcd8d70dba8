#include "tools/kvbench/event_times.h"

#include <gtest/gtest.h>

namespace quorate::kvbench {
namespace {

EventTimes::TimePoint AtNanosecond(int64_t count) {
  return EventTimes::TimePoint(std::chrono::nanoseconds(count));
}

TEST(EventTimesTest, AnEventBeforeTheAcknowledgementCountsAsZeroAndEarly) {
  EventTimes times(10);
  WatchMeasurements measured;
  times.Acknowledged({2}, AtNanosecond(100));
  times.Count({1}, AtNanosecond(150), &measured);
  times.Count({2}, AtNanosecond(90), &measured);
  times.Count({2}, AtNanosecond(130), &measured);
  times.Count({3}, AtNanosecond(150), &measured);
  EXPECT_EQ(measured.delays.count(), 4U);
  EXPECT_EQ(measured.events_early, 3U);
  EXPECT_EQ(measured.delays.Percentile(75).count(), 0);
  EXPECT_EQ(measured.delays.max().count(), 30);
}

TEST(EventTimesTest, AnEventOfAForgottenWriteIsLateAndNotEarly) {
  EventTimes times(1);
  WatchMeasurements measured;
  times.Acknowledged({1}, AtNanosecond(100));
  times.Acknowledged({2}, AtNanosecond(110));
  times.Count({1}, AtNanosecond(200), &measured);
  EXPECT_EQ(measured.events_early, 0U);
  EXPECT_EQ(measured.delays.max().count(), 90);
}

}  // namespace
}  // namespace quorate::kvbench
