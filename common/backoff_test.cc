#include "common/backoff.h"

#include <gtest/gtest.h>

#include <set>

namespace quorate {
namespace {

constexpr Backoff kTenToFifty{.first = Duration(10), .max = Duration(50)};

TEST(BackoffTest, DoublesUpToTheMaximum) {
  EXPECT_EQ(kTenToFifty.Delay(0), Duration(10));
  EXPECT_EQ(kTenToFifty.Delay(1), Duration(20));
  EXPECT_EQ(kTenToFifty.Delay(2), Duration(40));
  EXPECT_EQ(kTenToFifty.Delay(3), Duration(50));
}

TEST(BackoffTest, AcceptsAnyCount) {
  EXPECT_EQ(kTenToFifty.Delay(-1), Duration(10));
  EXPECT_EQ(kTenToFifty.Delay(INT64_MAX), Duration(50));
  const Backoff unlimited{.first = Duration(10), .max = Duration::max()};
  EXPECT_EQ(unlimited.Delay(61), Duration::max());
}

TEST(BackoffTest, JitterCoversTheUpperHalf) {
  SeededRandom random(1);
  std::set<Duration> seen;
  for (int i = 0; i < 1000; ++i) {
    seen.insert(kTenToFifty.JitteredDelay(1, random));
  }
  EXPECT_EQ(*seen.begin(), Duration(10));
  EXPECT_EQ(*seen.rbegin(), Duration(20));
}

}  // namespace
}  // namespace quorate
