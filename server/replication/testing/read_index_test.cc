// Reads without a lease: the leader asks a majority whether it still is one. If the read barrier
// does not do that, it waits until it has applied what was committed when the read came.
#include <string>

#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "server/replication/testing/test_cluster.h"

namespace quorate::testing {
namespace {

using std::chrono::milliseconds;

// Led by node 1, which has written "old".
class ReadIndexTest : public ::testing::Test {
 protected:
  void SetUp() override {
    for (uint64_t id = 1; id <= cluster_.size(); ++id) {
      ReplicaSpec spec = cluster_.SpecOf(id);
      spec.lease_enabled = false;
      cluster_.node(id).SetReplicas({spec});
    }
    ASSERT_TRUE(cluster_.scheduler.RunUntil([&] { return cluster_.Leader() == 1; }));
    ASSERT_TRUE(cluster_.Await(cluster_.Put(1, {.key = "k", .value = "old"})).ok());
  }

  PendingAnswer<ReadAnswer> GetApplied(uint64_t node, uint64_t from_index) {
    auto pending = std::make_shared<Pending<ReadAnswer>>();
    cluster_.node(node).host->GetApplied(
        GroupId(TestCluster::kGroup), "k", from_index,
        {.deadline = cluster_.scheduler.Now() + std::chrono::seconds(5)},
        [pending](absl::StatusOr<ReadAnswer> answer) { pending->answer = std::move(answer); });
    return pending;
  }

  TestCluster cluster_{3};
};

TEST_F(ReadIndexTest, ServesWhatWasAcknowledgedAndNothingWhenCutOff) {
  EXPECT_FALSE(cluster_.node(1).host->TryLeaseGet(GroupId(TestCluster::kGroup), "k").has_value());
  const auto read = cluster_.Await(cluster_.Get(1, "k"));
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->value, "old");
  EXPECT_EQ(read->served_by, kv::v1::SERVED_BY_LEADER_READ_INDEX);
  cluster_.Isolate(1);
  const auto cut_off = cluster_.Await(cluster_.Get(1, "k", milliseconds(300)));
  EXPECT_EQ(ReasonOf(cut_off.status()), kv::v1::REASON_DEADLINE);
  EXPECT_EQ(OutcomeOf(cut_off.status()), kv::v1::OUTCOME_NOT_DONE);
}

// Method: the others commit a write that the leader's own disk does not hold yet, so that it is not
// applied when a read comes that has no time for the barrier. Oracle: the read waits, and sees
// it. Else a new leader that is behind with applying would not show what its predecessor
// acknowledged.
TEST_F(ReadIndexTest, WaitsForAllThatWasCommittedBeforeIt) {
  cluster_.node(1).log_loop->Pause();
  cluster_.Put(1, {.key = "k", .value = "new"});
  cluster_.scheduler.RunFor(milliseconds(100));
  const auto read = cluster_.Get(1, "k", milliseconds(70));
  cluster_.scheduler.RunFor(milliseconds(50));
  EXPECT_FALSE(read->answer.has_value());
  cluster_.node(1).log_loop->Resume();
  const auto answer = cluster_.Await(read);
  ASSERT_TRUE(answer.ok()) << answer.status();
  EXPECT_EQ(answer->value, "new");
}

// Method: a follower is cut off, the leader writes and names its index. Oracle: what the follower
// has is served at once, and what waits for the index is not before it is healed, and sees the
// write.
TEST_F(ReadIndexTest, follower_read_waits_for_applied) {
  ASSERT_TRUE(cluster_.AwaitConvergence());
  cluster_.Isolate(3);
  ASSERT_TRUE(cluster_.Await(cluster_.Put(1, {.key = "k", .value = "new"})).ok());
  const auto named = cluster_.Await(cluster_.Get(1, ""));
  ASSERT_TRUE(named.ok()) << named.status();
  EXPECT_FALSE(named->found);

  const auto old = cluster_.Await(GetApplied(3, 0));
  ASSERT_TRUE(old.ok()) << old.status();
  EXPECT_EQ(old->value, "old");
  EXPECT_EQ(old->served_by, kv::v1::SERVED_BY_REPLICA);
  EXPECT_LT(old->applied_index, named->applied_index);
  EXPECT_LT(old->partition_version, named->partition_version);
  EXPECT_GE(old->partition_version.ToBytes(), old->version);

  const auto waits = GetApplied(3, named->applied_index);
  cluster_.scheduler.RunFor(milliseconds(500));
  EXPECT_FALSE(waits->answer.has_value());
  cluster_.Heal(3);
  const auto answer = cluster_.Await(waits);
  ASSERT_TRUE(answer.ok()) << answer.status();
  EXPECT_EQ(answer->value, "new");
  EXPECT_GE(answer->partition_version, named->partition_version);
}

}  // namespace
}  // namespace quorate::testing
