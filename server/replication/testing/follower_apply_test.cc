// A follower applies in batches, and at once for whoever waits.
#include <string>

#include "gtest/gtest.h"
#include "raft/raft_node.h"
#include "server/replication/raft_groups/apply_backlog.h"
#include "server/replication/testing/test_cluster.h"

namespace quorate::testing {
namespace {

// Node 1 leads, node 2 is looked at.
class FollowerApplyTest : public ::testing::Test {
 protected:
  struct Indexes {
    uint64_t committed = 0;
    uint64_t applied = 0;
  };

  void SetUp() override {
    cluster_.Begin();
    ASSERT_TRUE(cluster_.AwaitConvergence());
  }

  Indexes Follower() {
    Indexes indexes;
    cluster_.node(2).host->Inspect([&](const auto&, const raft::RaftNode& node, const auto&,
                                       const internal::v1::ReplicaMeta& meta) {
      indexes = {.committed = node.Status().commit.value(), .applied = meta.applied_index()};
    });
    return indexes;
  }
  void Put(const std::string& value) {
    ASSERT_TRUE(cluster_.Await(cluster_.Put(1, {.key = "k", .value = value})).ok());
  }
  // Until the follower has put off several entries.
  Indexes FallBehind() {
    for (int i = 0; i < 100 && Follower().committed < Follower().applied + 3; ++i) {
      Put("v");
    }
    return Follower();
  }

  const Duration tick_ = ReplicaHost::Options().tick_interval;
  TestCluster cluster_{3};
};

TEST_F(FollowerApplyTest, EntriesWaitForOneTickAtMost) {
  const Indexes behind = FallBehind();
  ASSERT_GE(behind.committed, behind.applied + 3);
  cluster_.Isolate(2);  // no message brings a turn about
  cluster_.scheduler.RunFor(tick_);
  EXPECT_GE(Follower().applied, behind.committed);
}

TEST_F(FollowerApplyTest, AReadWaitsForNoTickAndSeesAllThatIsCommitted) {
  for (const bool names_index : {false, true}) {
    const Indexes behind = FallBehind();
    ASSERT_GT(behind.committed, behind.applied);
    const MonotonicTime asked = cluster_.scheduler.Now();
    auto read = std::make_shared<Pending<ReadAnswer>>();
    cluster_.node(2).host->GetApplied(
        GroupId(TestCluster::kGroup), "k", names_index ? behind.committed : 0,
        {.deadline = asked + std::chrono::seconds(5)},
        [read](absl::StatusOr<ReadAnswer> answer) { read->answer = std::move(answer); });
    const auto answer = cluster_.Await(read);
    ASSERT_TRUE(answer.ok()) << answer.status();
    EXPECT_GE(answer->applied_index, behind.committed);
    EXPECT_EQ(cluster_.scheduler.Now(), asked);
  }
}

TEST_F(FollowerApplyTest, LargeEntriesAreNotPutOff) {
  for (int i = 0; i < 10; ++i) {
    Put(std::string(ApplyBacklog::kBytesMax, 'v'));
    cluster_.scheduler.RunFor(Duration(0));
    EXPECT_EQ(Follower().applied, Follower().committed);
  }
}

}  // namespace
}  // namespace quorate::testing
