#include "tools/kvbench/timetable.h"

#include <gtest/gtest.h>

namespace quorate::kvbench {
namespace {

TEST(TimetableTest, WhatAStandstillHeldUpKeepsItsOwnTime) {
  const auto at = [](int ms) { return Timetable::TimePoint(std::chrono::milliseconds(ms)); };
  Timetable timetable(at(100), /*rate=*/100);
  EXPECT_EQ(timetable.TakeDue(at(99)), std::nullopt);
  EXPECT_EQ(timetable.TakeDue(at(100)), at(100));
  EXPECT_EQ(timetable.TakeDue(at(109)), std::nullopt);
  for (const int due : {110, 120, 130}) {
    EXPECT_EQ(timetable.TakeDue(at(135)), at(due));
  }
  EXPECT_EQ(timetable.TakeDue(at(135)), std::nullopt);
  EXPECT_EQ(timetable.next(), at(140));
}

}  // namespace
}  // namespace quorate::kvbench
