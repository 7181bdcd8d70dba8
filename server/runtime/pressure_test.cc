#include "server/runtime/pressure.h"

#include <chrono>

#include "gtest/gtest.h"

namespace quorate {
namespace {

MonotonicTime AtMs(int ms) { return MonotonicTime() + std::chrono::milliseconds(ms); }

TEST(PressureTest, OnlyALastingDelayIsOverload) {
  Pressure pressure;
  pressure.Record(Pressure::Queue::kApply, AtMs(0), AtMs(30));
  EXPECT_FALSE(pressure.Update(AtMs(100)).overloaded);
  pressure.Record(Pressure::Queue::kApply, AtMs(100), AtMs(190));
  EXPECT_EQ(pressure.Update(AtMs(200)).overloaded, Pressure::Queue::kApply);
  pressure.RecordSync(std::chrono::seconds(1));
  EXPECT_FALSE(pressure.Update(AtMs(300)).overloaded);
}

TEST(PressureTest, OnePeerSlowsBulkWorkAndOnlyMostSlowTheRest) {
  Pressure pressure;
  pressure.SetPeers({.any_overloaded = true}, AtMs(0));
  EXPECT_FALSE(pressure.Update(AtMs(100)).SlowsBulkWork()) << "it disturbs nobody";
  pressure.NoteSmallRequests(AtMs(100));
  EXPECT_TRUE(pressure.Update(AtMs(200)).SlowsBulkWork());
  EXPECT_FALSE(pressure.Update(AtMs(300)).overloaded);
  EXPECT_EQ(pressure.bulk_slowdown(), 4);
  pressure.SetPeers({.most_overloaded = true}, AtMs(300));
  EXPECT_EQ(pressure.Update(AtMs(400)).overloaded, Pressure::Queue::kPeers);
}

TEST(PressureTest, MessagesMayBeLateDuringAndAfterALongPass) {
  Pressure pressure;
  pressure.RecordPass(AtMs(0), AtMs(0), AtMs(1));
  EXPECT_FALSE(pressure.MayDelayMessages(AtMs(100)));
  EXPECT_TRUE(pressure.MayDelayMessages(AtMs(600)));
  pressure.RecordPass(AtMs(1), AtMs(1), AtMs(700));
  EXPECT_TRUE(pressure.MayDelayMessages(AtMs(701)) && pressure.HasStalled(AtMs(701)));
  pressure.RecordPass(AtMs(5000), AtMs(5000), AtMs(5001));
  EXPECT_FALSE(pressure.MayDelayMessages(AtMs(5001)));
}

}  // namespace

}  // namespace quorate
