#include "raft/replication.h"

#include "gtest/gtest.h"
#include "raft/testing/memory_log.h"

namespace quorate::raft {
namespace {

constexpr MonotonicTime kBegan{std::chrono::seconds(100)};

// Leader 1 with followers 2 and 3, which hold all three entries of its log.
class FollowersTest : public testing::Test {
 protected:
  FollowersTest() : replication_(config_) {
    for (uint64_t index = 1; index <= 3; ++index) {
      log_.Append(Entry{Term(1), LogIndex(index), EntryKind::kNoop, nullptr});
    }
    Configuration group;
    for (uint64_t id = 1; id <= 3; ++id) {
      group.voters.emplace_back(id);
    }
    replication_.Start(group, log_.last_index(), kBegan);
    for (uint64_t id = 2; id <= 3; ++id) {
      Of(id).Accepted(log_.last_index());
    }
  }

  Progress& Of(uint64_t id) { return *replication_.Find(ReplicaId(id)); }
  static RaftConfig Config() {
    RaftConfig config;
    config.self = ReplicaId(1);
    config.commit_rides_along = true;
    return config;
  }

  const RaftConfig config_ = Config();
  MemoryLog disk_;
  RaftLog log_{&disk_, LogIndex()};
  Replication replication_;
};

TEST_F(FollowersTest, CommitRidesAlongUntilItIsDue) {
  const Replication::AppendHeader header{.commit = LogIndex(3), .round = 1};
  replication_.WantFlush();
  EXPECT_FALSE(replication_.NextAppend(&Of(2), log_, header).has_value());
  replication_.WantCommitSent();
  const auto append = replication_.NextAppend(&Of(2), log_, header);
  ASSERT_TRUE(append.has_value());
  EXPECT_EQ(append->commit, LogIndex(3));
  replication_.Flushed();
  EXPECT_FALSE(replication_.flush_wanted());
  EXPECT_FALSE(replication_.NextAppend(&Of(3), log_, header).has_value());
}

TEST_F(FollowersTest, RestIsThatOfAll) {
  const MonotonicTime before = kBegan - Duration(1);
  EXPECT_TRUE(replication_.IsIdle(LogIndex(3), before));
  EXPECT_FALSE(replication_.IsIdle(LogIndex(4), before));
  EXPECT_FALSE(replication_.IsIdle(LogIndex(3), kBegan)) << "silent since";
  Of(2).SetQuietRound(7);
  EXPECT_EQ(replication_.QuietRound(), 0U);
  Of(3).SetQuietRound(9);
  EXPECT_EQ(replication_.QuietRound(), 7U);
  Of(3).BeginLife(1, LogIndex(4));
  Of(3).Accepted(LogIndex(3));
  EXPECT_FALSE(replication_.IsIdle(LogIndex(3), before)) << "3 is returning";
}

}  // namespace
}  // namespace quorate::raft
