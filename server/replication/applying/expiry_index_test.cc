#include "server/replication/applying/expiry_index.h"

#include <string>

#include "gtest/gtest.h"
#include "server/replication/applying/test_replica_data.h"

namespace quorate {
namespace {

class DueIndexTest : public ::testing::Test {
 protected:
  void Put(const std::string& key, uint64_t due_us, const std::string& value = "v") {
    data_.data().Put(key, {.version = Version::Make(1, 1), .value = value, .expiry_us = due_us});
    ExpiryIndex(data_.data()).Add(due_us, key);
  }
  uint64_t ExpireAt(uint64_t age_us, uint32_t rows_max = ExpiryIndex::kRowsMax) {
    data_.Commit();
    data_.age_us = age_us;
    return ExpiryIndex(data_.data()).Expire(rows_max).value();
  }

  testing::TestReplicaData data_;
};

TEST_F(DueIndexTest, TakesWhatIsDueTheEarliestFirstAndNoMoreThanItMay) {
  Put("a", 30);
  Put("b", 10);
  Put("c", 20);
  EXPECT_EQ(ExpireAt(9), 0u);
  EXPECT_EQ(data_.next_due_us, 10u);
  EXPECT_EQ(ExpireAt(20, 1), 1u);
  EXPECT_FALSE(data_.Read("b").has_value());
  EXPECT_EQ(data_.next_due_us, 20u);
  EXPECT_EQ(ExpireAt(30), 2u);
  EXPECT_EQ(data_.next_due_us, 0u);
}

TEST_F(DueIndexTest, ARowOfAnEarlierValueIsOnlyDropped) {
  Put("a", 10);
  Put("a", 0);
  EXPECT_EQ(ExpireAt(10), 0u);
  EXPECT_TRUE(data_.Read("a").has_value());
  EXPECT_EQ(data_.next_due_us, 0u);
}

TEST_F(DueIndexTest, AValueCountsOnceHoweverManyRowsItHas) {
  for (uint64_t due_us = 1; due_us <= 20; ++due_us) {
    Put("a", due_us, std::string(ExpiryIndex::kValueBytesMax / 16, 'v'));
  }
  EXPECT_EQ(ExpireAt(20), 1u);
}

TEST_F(DueIndexTest, LargeValuesEndACommandEarly) {
  Put("a", 10, std::string(ExpiryIndex::kValueBytesMax, 'v'));
  Put("b", 11);
  EXPECT_EQ(ExpireAt(20), 1u);
  EXPECT_EQ(data_.next_due_us, 11u);
}

}  // namespace
}  // namespace quorate
