#include "server/replication/raft_groups/log_compaction.h"

#include "gtest/gtest.h"

namespace quorate {
namespace {

using raft::LogIndex;

constexpr MonotonicTime kLookedAt{std::chrono::seconds(1)};

class LogCareTest : public ::testing::Test {
 protected:
  LogCareTest() {
    status_.applied = LogIndex(90);
    stored_ = {.log_bytes = 2'000, .last_by_size = LogIndex(50), .flushed = LogIndex(100)};
  }

  static ReplicaHost::Options ShortLogs() {
    ReplicaHost::Options options;
    options.log_keep_bytes = 1'000;
    options.log_bytes_max = 10'000;
    return options;
  }

  RetainedLogs others_{1'500};
  LogCompaction care_{GroupId(7), ShortLogs(), &others_};
  raft::RaftStatus status_;
  LogCompaction::Stored stored_;
};

TEST_F(LogCareTest, LogIsToldOnceTheCoreHasForgotten) {
  EXPECT_EQ(care_.Poll(status_, stored_, kLookedAt), LogIndex(50));
  EXPECT_FALSE(care_.HasOutput());
  care_.Drop(LogIndex(50));
  EXPECT_TRUE(care_.HasOutput());
  TurnOutput out;
  care_.Flush(&out);
  ASSERT_EQ(out.appends.size(), 1U);
  EXPECT_EQ(out.appends[0].drop_to, LogIndex(50));
  EXPECT_FALSE(out.flush_wanted);
  EXPECT_FALSE(care_.HasOutput());
}

TEST_F(LogCareTest, DataIsToBeFlushedWhereItHoldsTheLogBack) {
  stored_.flushed = LogIndex(20);
  EXPECT_EQ(care_.Poll(status_, stored_, kLookedAt), LogIndex(20));
  TurnOutput out;
  care_.Flush(&out);
  EXPECT_TRUE(out.flush_wanted);
}

TEST_F(LogCareTest, SlowFollowerKeepsTheLogWhileTheNodeHasRoom) {
  raft::FollowerProgress& slow = status_.followers.emplace_back();
  slow.match = LogIndex(10);
  slow.recently_active = true;
  EXPECT_EQ(care_.Poll(status_, stored_, kLookedAt), LogIndex(10));
  EXPECT_TRUE(others_.Keep(GroupId(8), 500));
  stored_.log_bytes = 2'001;
  EXPECT_EQ(care_.Poll(status_, stored_, kLookedAt), LogIndex(50)) << "the longest goes first";
}

}  // namespace
}  // namespace quorate
