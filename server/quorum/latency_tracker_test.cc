#include "server/quorum/latency_tracker.h"

#include "gtest/gtest.h"

namespace quorate {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(AnswerTimesTest, PatienceIsWhatMostAnswersTake) {
  LatencyTracker times;
  EXPECT_EQ(times.HedgeDelay(milliseconds(50)), milliseconds(50)) << "nothing is known yet";
  const auto record = [&times](Duration most, Duration few) {
    for (int i = 0; i < 128; ++i) {
      times.Record(i % 32 == 0 ? few : most);
    }
  };
  record(milliseconds(3), milliseconds(400));
  EXPECT_EQ(times.HedgeDelay(milliseconds(50)), milliseconds(3));
  record(seconds(1), seconds(1));
  EXPECT_EQ(times.HedgeDelay(milliseconds(50)), milliseconds(50)) << "never longer than that";
  record(Duration(10), Duration(10));
  EXPECT_EQ(times.HedgeDelay(milliseconds(50)), milliseconds(1))
      << "racing all would cost too much";
}

}  // namespace
}  // namespace quorate
