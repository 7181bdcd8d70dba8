#include "raft/leadership_transfer.h"

#include "gtest/gtest.h"

namespace quorate::raft {
namespace {

constexpr MonotonicTime kLastHeard{std::chrono::seconds(100)};

TEST(SuccessionTest, TargetIsAwaitedUntilItIsAsked) {
  LeadershipTransfer succession;
  EXPECT_FALSE(succession.IsInProgress());
  succession.Begin(ReplicaId(2), kLastHeard);
  EXPECT_EQ(succession.awaited(), ReplicaId(2));
  succession.Asked();
  EXPECT_EQ(succession.awaited(), ReplicaId());
  EXPECT_EQ(succession.target(), ReplicaId(2));
  // The next one is awaited again.
  succession.End();
  succession.Begin(ReplicaId(3), kLastHeard);
  EXPECT_EQ(succession.awaited(), ReplicaId(3));
}

TEST(SuccessionTest, EndsAtItsDeadline) {
  LeadershipTransfer succession;
  succession.Begin(ReplicaId(2), kLastHeard);
  succession.EndIfLate(kLastHeard - Duration(1));
  EXPECT_TRUE(succession.IsInProgress());
  succession.EndIfLate(kLastHeard);
  EXPECT_FALSE(succession.IsInProgress());
}

// All that speaks against a voter makes the next best the successor.
TEST(SuccessionTest, SuccessorIsTheMostCompleteThatCanLeadSoon) {
  RaftConfig config;
  config.self = ReplicaId(1);
  Configuration group;
  for (uint64_t id = 1; id <= 5; ++id) {
    group.voters.emplace_back(id);
  }
  group.learners = {ReplicaId(6)};
  Replication replication(config);
  replication.Start(group, LogIndex(9), kLastHeard);
  for (uint64_t id = 2; id <= 6; ++id) {
    replication.Find(ReplicaId(id))->Accepted(LogIndex(id));
  }

  const MonotonicTime before = kLastHeard - Duration(1);
  EXPECT_EQ(FindSuccessor(group.voters, replication, before), ReplicaId(5));
  replication.Find(ReplicaId(5))->BeginLife(1, LogIndex(10));
  replication.Find(ReplicaId(5))->Accepted(LogIndex(5));
  EXPECT_EQ(FindSuccessor(group.voters, replication, before), ReplicaId(4));
  replication.Find(ReplicaId(4))->AwaitSnapshot(LogIndex(8));
  EXPECT_EQ(FindSuccessor(group.voters, replication, before), ReplicaId(3));
  replication.Find(ReplicaId(3))->MarkLogUnavailable();
  EXPECT_EQ(FindSuccessor(group.voters, replication, before), ReplicaId(2));
  EXPECT_EQ(FindSuccessor(group.voters, replication, kLastHeard), ReplicaId()) << "silent since";
}

}  // namespace
}  // namespace quorate::raft
