#include "common/byte_rate.h"

#include "gtest/gtest.h"

namespace quorate {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(ByteRateTest, WhatLeavesTogetherTakesTheTimeOfAll) {
  const MonotonicTime begun{seconds(100)};
  ByteRate rate(1000);
  EXPECT_LE(rate.free_at(), begun);
  rate.Spend(500, begun);
  rate.Spend(1500, begun);
  EXPECT_EQ(rate.free_at(), begun + seconds(2));
}

TEST(ByteRateTest, TimeThatWasNotUsedIsNotMadeUpFor) {
  const MonotonicTime begun{seconds(100)};
  ByteRate rate(1000);
  rate.Spend(500, begun);
  rate.Spend(500, begun + seconds(10));
  EXPECT_EQ(rate.free_at(), begun + seconds(10) + milliseconds(500));
}

}  // namespace
}  // namespace quorate
