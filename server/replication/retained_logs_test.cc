#include "server/replication/retained_logs.h"

#include <gtest/gtest.h>

#include <map>
#include <random>

namespace quorate {
namespace {

// Each is far below what one may keep.
TEST(LogsKeptForOthersTest, TheLongestGoFirstWhenAllTogetherAreTooLong) {
  RetainedLogs logs(1'000);
  for (uint64_t group = 1; group <= 10; ++group) {
    EXPECT_TRUE(logs.Keep(GroupId(group), 90));
  }
  EXPECT_TRUE(logs.Keep(GroupId(1), 190));
  EXPECT_TRUE(logs.Keep(GroupId(2), 95)) << "a longer one goes first";
  EXPECT_FALSE(logs.Keep(GroupId(1), 191));
  EXPECT_TRUE(logs.Keep(GroupId(2), 280)) << "there is room again";
}

// Oracle: the sum of all that are longer.
TEST(LogsKeptForOthersTest, RefusesWhereTheLongerOnesDoNotSuffice) {
  constexpr uint64_t kMax = 10'000;
  constexpr uint64_t kGroups = 200;
  RetainedLogs logs(kMax);
  std::map<uint64_t, uint64_t> kept;
  std::mt19937_64 random(1);
  int refused = 0;
  for (int i = 0; i < 20'000; ++i) {
    const uint64_t group = random() % kGroups;
    const uint64_t bytes = random() % 150;
    kept.erase(group);
    uint64_t others = bytes;
    for (const auto& [other, length] : kept) {
      others += length > bytes ? 0 : length;
    }
    const bool may = bytes == 0 || others <= kMax;
    ASSERT_EQ(logs.Keep(GroupId(group), bytes), may) << i;
    if (may && bytes > 0) {
      kept[group] = bytes;
    }
    refused += may ? 0 : 1;
  }
  EXPECT_GT(refused, 1000);
}

TEST(LogsKeptForOthersTest, WhatIsNotKeptAnyMoreDoesNotCount) {
  RetainedLogs logs(1'000);
  for (uint64_t group = 1; group <= 100; ++group) {
    EXPECT_TRUE(logs.Keep(GroupId(group), 1'000));
    EXPECT_TRUE(logs.Keep(GroupId(group), 0));
  }
}

}  // namespace
}  // namespace quorate
