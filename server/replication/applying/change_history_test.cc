#include "server/replication/applying/change_history.h"

#include <vector>

#include "gtest/gtest.h"
#include "server/replication/applying/test_replica_data.h"

namespace quorate {
namespace {

class ChangeHistoryTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kKeepMs = 800'000;

  // An entry that changes a key, so many seconds after the one before it.
  void Write(uint64_t seconds, uint64_t keep_ms = kKeepMs) {
    const HistoryPoint before{.stamp = meta_.last_stamp(), .age_us = meta_.age_us()};
    meta_.set_last_stamp(before.stamp + 1);
    meta_.set_age_us(before.age_us + seconds * 1'000'000);
    internal::v1::ChangeRow row;
    row.set_stamp(meta_.last_stamp());
    data_.data().Put("k", {.version = Version::Make(1, row.stamp())});
    KeepChanges({.replica = data_.data().replica,
                 .keep_ms = keep_ms,
                 .before = before,
                 .row = keep_ms == 0 ? nullptr : &row},
                &meta_, data_.data().batch);
    data_.Commit();
  }
  std::vector<uint64_t> Stored() {
    std::vector<uint64_t> stamps;
    const ReplicaData data = data_.data();
    const auto note = [&stamps](const internal::v1::ChangeRow& row) {
      stamps.push_back(row.stamp());
      return true;
    };
    EXPECT_TRUE(data.store.ReadChanges(data.store.Snapshot(), data.replica, 0, note).ok());
    return stamps;
  }

  testing::TestReplicaData data_;
  internal::v1::ReplicaMeta meta_;
};

TEST_F(ChangeHistoryTest, KeepsAllOfTheKnobsTimeAndLittleMore) {
  for (uint64_t stamp = 1; stamp <= 300; ++stamp) {
    Write(10);
    const std::vector<uint64_t> stored = Stored();
    ASSERT_EQ(stored.size(), stamp - meta_.history().after_stamp());
    ASSERT_EQ(stored.back(), stamp);
    ASSERT_GE(stored.size(), std::min<uint64_t>(stamp, 80));
    ASSERT_LE(stored.size(), 91u);
    ASSERT_LE(meta_.history().marks_size(), 11);
  }
  EXPECT_TRUE(data_.Read("k").has_value());
}

TEST_F(ChangeHistoryTest, AfterAnIdleTimeTheNextWriteDropsTheOldOnes) {
  Write(1);
  Write(1);
  Write(5000);
  EXPECT_EQ(Stored(), std::vector<uint64_t>{3});
  EXPECT_EQ(meta_.history().after_stamp(), 2u);
}

TEST_F(ChangeHistoryTest, WhatWasWrittenWhileItWasOffIsNotPromised) {
  Write(1);
  Write(1, 0);
  EXPECT_FALSE(meta_.has_history());
  EXPECT_TRUE(Stored().empty());
  Write(1);
  EXPECT_EQ(meta_.history().after_stamp(), 2u);
  EXPECT_EQ(Stored(), std::vector<uint64_t>{3});
}

}  // namespace
}  // namespace quorate
