#include "server/replication/read_barrier.h"

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "common/burst.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "server/replication/testing/test_cluster.h"

namespace quorate::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr GroupId kBarrierGroup(TestCluster::kGroup);
constexpr GroupId kSecondBarrierGroup(TestCluster::kGroup + 1);

// Node 1 leads two groups without leases, and has written "old" in the first. A message takes 1 ms.
class ReadBarrierTest : public ::testing::Test {
 protected:
  explicit ReadBarrierTest(size_t nodes = 3) : cluster_(nodes, {.quiet_after = seconds(5)}) {}

  void SetUp() override {
    for (uint64_t id = 1; id <= cluster_.size(); ++id) {
      std::vector<ReplicaSpec> specs = {cluster_.SpecOf(id), cluster_.SpecOf(id, 200)};
      specs[1].group = kSecondBarrierGroup;
      specs[0].lease_enabled = specs[1].lease_enabled = false;
      cluster_.node(id).SetReplicas(specs);
    }
    ASSERT_TRUE(cluster_.scheduler.RunUntil([&] { return cluster_.Leader() == 1; }));
    Put(1, "old");
    cluster_.scheduler.RunFor(milliseconds(200));
  }

  void Put(uint64_t node, const std::string& value) {
    ASSERT_TRUE(cluster_.Await(cluster_.Put(node, {.key = "k", .value = value})).ok());
  }
  PendingAnswer<ReadAnswer> Get(uint64_t node, GroupId group = kBarrierGroup) {
    auto pending = std::make_shared<Pending<ReadAnswer>>();
    cluster_.node(node).host->Get(
        group, "k",
        {.deadline = cluster_.scheduler.Now() + seconds(2), .in_place = true, .at_follower = true},
        [this, pending](absl::StatusOr<ReadAnswer> answer) {
          *pending = {.answer = std::move(answer), .at = cluster_.scheduler.Now()};
        });
    return pending;
  }
  // Returns the value and the time taken, or the reason of the refusal.
  std::string Read(uint64_t node) {
    const MonotonicTime began = cluster_.scheduler.Now();
    const auto pending = Get(node);
    const auto answer = cluster_.Await(pending);
    return answer.ok() ? answer->value + " after " +
                             std::to_string((pending->at - began) / milliseconds(1)) + " ms"
                       : kv::v1::Reason_Name(ReasonOf(answer.status()));
  }
  // Returns the receivers of the messages with questions, and forgets all messages.
  std::vector<uint64_t> TakeAsked() {
    std::vector<uint64_t> nodes;
    for (const auto& [node, message] : std::exchange(cluster_.barrier_messages, {})) {
      if (!message.questions().empty()) {
        nodes.push_back(node.value());
      }
    }
    return nodes;
  }
  // Returns the node that has taken over and written "new", while node 1 is cut off.
  uint64_t Depose() {
    cluster_.Isolate(1);
    uint64_t leader = 0;
    EXPECT_TRUE(cluster_.scheduler.RunUntil([&] {
      leader = cluster_.node(2).host->LeaderOf(kBarrierGroup).value();
      return leader > 1 && cluster_.node(leader).host->LedTerm(kBarrierGroup) != 0;
    }));
    Put(leader, "new");
    return leader;
  }

  TestCluster cluster_;
};

TEST_F(ReadBarrierTest, ReadsOfAllGroupsShareOneMessageAndWakeNoGroup) {
  cluster_.scheduler.RunFor(seconds(10));
  const uint64_t raft_messages = cluster_.MessagesSent();
  cluster_.node(1).apply_loop->Pause();
  std::vector<PendingAnswer<ReadAnswer>> reads;
  {
    const Burst burst;
    reads = {Get(1), Get(1, kSecondBarrierGroup), Get(1)};
  }
  cluster_.scheduler.RunFor(milliseconds(2));
  for (const auto& read : reads) {
    ASSERT_TRUE(read->answer.has_value() && read->answer->ok());
    EXPECT_EQ((*read->answer)->served_by, kv::v1::SERVED_BY_LEADER_READ_INDEX);
  }
  EXPECT_EQ(TakeAsked(), std::vector<uint64_t>{2});
  EXPECT_EQ(cluster_.MessagesSent(), raft_messages);
  cluster_.node(1).apply_loop->Resume();
}

TEST_F(ReadBarrierTest, AReadJoinsOnlyAMessageThatIsSentAfterIt) {
  const auto first = Get(1);
  cluster_.scheduler.RunFor(milliseconds(1));
  const auto second = Get(1);
  EXPECT_EQ(Read(1), "old after 3 ms");
  EXPECT_EQ(second->at - first->at, milliseconds(2));
  EXPECT_EQ(TakeAsked(), (std::vector<uint64_t>{2, 2}));
}

// The group is quiet, so its leader notices only late that it is cut off.
TEST_F(ReadBarrierTest, ADeposedLeaderServesNoOldValue) {
  cluster_.scheduler.RunFor(seconds(10));
  Depose();
  ASSERT_NE(cluster_.node(1).host->LedTerm(kBarrierGroup), 0U);
  cluster_.Heal(1);
  EXPECT_TRUE(Read(1).starts_with("REASON_"));
}

TEST_F(ReadBarrierTest, ALatePeerIsAvoidedUntilItAnswersAgain) {
  cluster_.Isolate(2);
  EXPECT_EQ(Read(1), "old after 27 ms");
  EXPECT_EQ(Read(1), "old after 2 ms");
  cluster_.Heal(2);
  cluster_.scheduler.RunFor(ReadBarrier::kProbeInterval);
  EXPECT_EQ(Read(1), "old after 2 ms");
  cluster_.scheduler.RunFor(milliseconds(1));
  EXPECT_EQ(Read(1), "old after 2 ms");
  EXPECT_EQ(TakeAsked(), (std::vector<uint64_t>{2, 3, 3, 2}));
}

TEST_F(ReadBarrierTest, AFollowerShowsTheLastWriteAfterOneRoundTrip) {
  for (const std::string value : {"a", "b", "c", "d"}) {
    Put(1, value);
    EXPECT_EQ(Read(3), value + " after 2 ms");
  }
  EXPECT_EQ(cluster_.Await(Get(3))->served_by, kv::v1::SERVED_BY_REPLICA);
  EXPECT_EQ(ReasonOf(cluster_.Await(cluster_.Get(3, "k")).status()), kv::v1::REASON_NOT_LEADER)
      << "unless it is asked to";
}

TEST_F(ReadBarrierTest, AFollowerThatIsBehindNamesTheLeader) {
  cluster_.Isolate(3);
  Put(1, "new");
  cluster_.Heal(3);
  EXPECT_EQ(Read(3), "REASON_NOT_LEADER");
  cluster_.scheduler.RunFor(seconds(1));
  cluster_.node(3).apply_loop->Pause();
  Put(1, "newer");
  EXPECT_EQ(Read(3), "REASON_NOT_LEADER");
  cluster_.node(3).apply_loop->Resume();
}

TEST_F(ReadBarrierTest, AFollowerShowsNothingThatItsLeaderHasNotApplied) {
  cluster_.node(1).apply_loop->Pause();
  const auto write = cluster_.Put(1, {.key = "k", .value = "new"});
  cluster_.scheduler.RunFor(milliseconds(50));
  EXPECT_EQ(Read(2), "old after 2 ms");
  EXPECT_EQ(Read(1), "old after 2 ms");
  cluster_.node(1).apply_loop->Resume();
  EXPECT_TRUE(cluster_.Await(write).ok());
}

TEST_F(ReadBarrierTest, ANewLeaderConfirmsNothingUntilItHasAppliedItsTerm) {
  cluster_.node(2).apply_loop->Pause();
  cluster_.node(3).apply_loop->Pause();
  Put(1, "new");
  cluster_.node(1).host->TransferLeadership(kBarrierGroup, NodeId(2),
                                            {.deadline = cluster_.scheduler.Now() + seconds(5)},
                                            [](const absl::Status&) {});
  cluster_.scheduler.RunFor(milliseconds(50));
  ASSERT_EQ(cluster_.Leader(), 2U);
  EXPECT_EQ(Read(3), "REASON_NOT_LEADER");
  const auto read = Get(2);
  cluster_.scheduler.RunFor(milliseconds(50));
  cluster_.node(2).apply_loop->Resume();
  cluster_.node(3).apply_loop->Resume();
  EXPECT_EQ(cluster_.Await(read).value_or(ReadAnswer()).value, "new");
}

TEST_F(ReadBarrierTest, AStopEndsTheReadsThatWait) {
  const auto read = Get(1);
  cluster_.node(1).Stop();
  ASSERT_TRUE(read->answer.has_value());
  EXPECT_EQ(ReasonOf(read->answer->status()), kv::v1::REASON_SHUTTING_DOWN);
}

class ReadBarrierOfFiveTest : public ReadBarrierTest {
 protected:
  ReadBarrierOfFiveTest() : ReadBarrierTest(5) {}
};

TEST_F(ReadBarrierOfFiveTest, ALeaderNeedsTwoOthersAndAFollowerServesNothing) {
  EXPECT_EQ(Read(1), "old after 2 ms");
  EXPECT_EQ(TakeAsked(), (std::vector<uint64_t>{2, 3}));
  EXPECT_EQ(Read(2), "REASON_NOT_LEADER");
  for (const uint64_t node : {3, 4, 5}) {
    cluster_.Isolate(node);
  }
  EXPECT_TRUE(Read(1).starts_with("REASON_"));
}

}  // namespace
}  // namespace quorate::testing
