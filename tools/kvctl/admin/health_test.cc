#include "tools/kvctl/admin/health.h"

#include <sstream>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace quorate::kvctl {
namespace {

using ::testing::HasSubstr;

// Three nodes that are ready, and one raft partition on all of them that node 1 leads.
class HealthTest : public ::testing::Test {
 protected:
  HealthTest() {
    client::KeyspaceInfo& orders = answers_.state.keyspaces.emplace_back();
    orders.name = "orders";
    orders.policy = {.replication = client::Replication::kRaft, .replicas = 3};
    orders.partitions.emplace_back().group_id = 9;
    for (uint64_t id = 1; id <= 3; ++id) {
      AddNode(id);
      orders.partitions[0].replicas.push_back({.node_id = id, .incarnation = id});
      client::ReplicaStatus& replica = answers_.replicas[id].replicas.emplace_back();
      replica.group_id = 9;
      replica.incarnation = id;
      replica.role = id == 1 ? client::ReplicaRole::kLeader : client::ReplicaRole::kFollower;
    }
  }

  void AddNode(uint64_t id) {
    answers_.state.nodes.emplace_back().id = id;
    answers_.statuses.emplace_back().node.ready = true;
  }
  void Silence(uint64_t id) {
    answers_.statuses[id - 1].outcome = client::Outcome::kNotDone;
    answers_.replicas.erase(id);
  }
  client::Policy& policy() { return answers_.state.keyspaces[0].policy; }
  [[nodiscard]] Health health() const { return HealthOf(FindingsOf(answers_)); }
  [[nodiscard]] std::string text() const { return FindingsText(FindingsOf(answers_)); }

  NodeStatuses answers_;
};

TEST_F(HealthTest, GetsWorseWithEachNodeThatIsLost) {
  EXPECT_EQ(text(), "");
  EXPECT_EQ(HealthLine(answers_, health()), "healthy: 3 of 3 nodes ready");
  Silence(3);
  EXPECT_EQ(HealthLine(answers_, health()), "degraded: 2 of 3 nodes ready");
  EXPECT_THAT(text(), HasSubstr("1 partition short of replicas"));
  Silence(2);
  EXPECT_EQ(health(), Health::kUnavailable);
  EXPECT_THAT(text(), testing::StartsWith("NO MAJORITY, and so no leader, for 1 partition"));
  Silence(1);
  EXPECT_THAT(text(), HasSubstr("NO REPLICA answers for 1 partition: orders/0"));
}

TEST_F(HealthTest, AClusterThatWaitsForTheUpgradeOfANodeIsUnavailable) {
  for (client::Node& node : answers_.state.nodes) {
    node.feature_level = node.id == 3 ? 21 : 25;
  }
  EXPECT_EQ(health(), Health::kUnavailable);
  EXPECT_THAT(text(), HasSubstr("node 3 has not started with 0.4.0 or later"));
}

TEST_F(HealthTest, ANodeWhoseStoreFailedIsNoPartOfAMajority) {
  Silence(3);
  answers_.statuses[1].node.ready = false;
  answers_.statuses[1].node.store_failed = true;
  EXPECT_THAT(text(), testing::StartsWith("NO MAJORITY"));
}

TEST_F(HealthTest, ExhaustedDisksAreNoLostMajority) {
  answers_.statuses[1].node.disk_exhausted = true;
  EXPECT_EQ(health(), Health::kDegraded);
  answers_.statuses[2].node.disk_exhausted = true;
  EXPECT_EQ(health(), Health::kUnavailable);
  EXPECT_THAT(text(), testing::StartsWith("NO DISK SPACE for any write to 1 partition"));
}

TEST_F(HealthTest, AReplicaThatAwaitsItsCopyIsNoPartOfAMajority) {
  answers_.state.keyspaces[0].partitions[0].coming = {{.node_id = 3, .incarnation = 4}};
  EXPECT_THAT(text(), HasSubstr("1 partition short of replicas"));
  answers_.tasks.push_back({.kind = client::ClusterTaskKind::kHeldUp,
                            .keyspace = "orders",
                            .partition = 0,
                            .to_nodes = {2}});
  EXPECT_THAT(text(), testing::StartsWith("NO DISK SPACE"));
}

TEST_F(HealthTest, AFillingDiskIsReportedAndThenDegradesTheCluster) {
  client::NodeStatus& node = answers_.statuses[1].node;
  node.disk_total_bytes = uint64_t{100} << 30;
  node.disk_free_bytes = uint64_t{10} << 30;
  EXPECT_EQ(text(), "");
  --node.disk_free_bytes;
  EXPECT_THAT(text(), HasSubstr("node 2: its disk is nearly full"));
  EXPECT_EQ(health(), Health::kHealthy);
  node.disk_free_bytes = uint64_t{900} << 20;
  EXPECT_EQ(health(), Health::kDegraded);
}

TEST_F(HealthTest, ALowDiskIsReportedWithTheWaysToMakeRoom) {
  client::NodeStatus& node = answers_.statuses[1].node;
  node.disk_total_bytes = uint64_t{100} << 20;
  node.disk_free_bytes = uint64_t{14} << 20;
  node.change_bytes = uint64_t{40} << 20;
  EXPECT_EQ(text(), "");
  node.disk_low = true;
  EXPECT_THAT(text(), HasSubstr("restores, clones or repartitioning"));
  EXPECT_THAT(text(), HasSubstr("shorten --changes (they take 40"));
  EXPECT_EQ(health(), Health::kHealthy);
}

TEST_F(HealthTest, ANodeThatIsShortOfMemoryDegradesTheCluster) {
  answers_.statuses[1].node.memory_short = true;
  EXPECT_THAT(text(), HasSubstr("is short of memory"));
  EXPECT_EQ(health(), Health::kDegraded);
}

TEST_F(HealthTest, WaitsForAVoterOfTheMetaGroupThatIsBehind) {
  answers_.statuses[0].node.leads_meta = true;
  for (uint64_t id = 1; id <= 3; ++id) {
    answers_.state.meta.replicas.push_back({.node_id = id, .incarnation = 10 + id});
  }
  EXPECT_EQ(text(), "");
  answers_.behind = {13};
  EXPECT_EQ(text(), "node 3: its replica of the cluster state is behind\n");
  EXPECT_EQ(health(), Health::kDegraded);
  answers_.behind = {};
  answers_.replicas[1].replicas[0].awaiting_snapshot = {12};
  EXPECT_EQ(text(), "node 2: its replica of the cluster state is behind\n");
}

TEST_F(HealthTest, NamesANodeThatHasRefusedItsTlsFiles) {
  answers_.statuses[1].node.tls_files_refused = true;
  EXPECT_THAT(text(), HasSubstr("node 2 WOULD NOT START AGAIN: its TLS files are invalid"));
  EXPECT_EQ(health(), Health::kDegraded);
}

TEST_F(HealthTest, ThreeNodesAreNotHealthyUntilTheClusterStateSurvivesOne) {
  answers_.state.meta.replicas = {{.node_id = 1, .incarnation = 7}};
  EXPECT_THAT(text(), HasSubstr("only one voter"));
  answers_.state.nodes[2].drained = true;
  EXPECT_EQ(text(), "");
}

TEST_F(HealthTest, TheHeadlineSaysWhyReadyNodesAreNotEnough) {
  answers_.replicas[1].replicas[0].role = client::ReplicaRole::kCandidate;
  EXPECT_EQ(HealthLine(answers_, health()),
            "unavailable: 3 of 3 nodes ready, but some partitions cannot serve");
}

TEST_F(HealthTest, AReplacementShowsProgressOnlyOnceAReplicaMoves) {
  answers_.tasks = {{.kind = client::ClusterTaskKind::kReplace,
                     .from_nodes = {3},
                     .left = 4,
                     .unit = "replicas",
                     .waits_for = "it may return"},
                    {.kind = client::ClusterTaskKind::kMove, .from_nodes = {2}}};
  EXPECT_EQ(text(), "node 3 is unavailable, and nothing moves yet: it may return\n");
  answers_.tasks[1].from_nodes = {3};
  EXPECT_EQ(text(), "replace node 3: 4 replicas left\n");
}

TEST_F(HealthTest, OnlyATaskThatIsStuckNeedsAttention) {
  answers_.tasks.push_back({.kind = client::ClusterTaskKind::kDrain, .from_nodes = {3}});
  EXPECT_EQ(text(), "");
  answers_.tasks[0].stuck = true;
  EXPECT_EQ(health(), Health::kDegraded);
  EXPECT_EQ(text(), "stuck: drain node 3; kvctl tasks says why\n");
}

TEST_F(HealthTest, APartitionLacksItsLeaderOnlyWhereAllHaveSaidThatTheyDoNotLead) {
  Silence(1);
  EXPECT_EQ(health(), Health::kUnavailable);
  EXPECT_THAT(text(), HasSubstr("NO LEADER just now for 1 partition: orders/0"));
  answers_.replicas[2].outcome = client::Outcome::kNotDone;
  EXPECT_EQ(health(), Health::kDegraded);
}

TEST_F(HealthTest, AQuarantinedReplicaIsNoCopy) {
  answers_.replicas[2].replicas[0].fault = "a checksum is wrong";
  EXPECT_EQ(health(), Health::kDegraded);
  answers_.replicas[3].replicas[0].returning = true;
  EXPECT_EQ(health(), Health::kUnavailable);
}

TEST_F(HealthTest, QuorumKeyspacesGoByTheirQuorums) {
  policy().replication = client::Replication::kQuorum;
  Silence(1);
  EXPECT_EQ(health(), Health::kDegraded);
  policy().write_quorum = client::QuorumSize::kAll;
  EXPECT_THAT(text(), HasSubstr("TOO FEW OWNERS"));
  Silence(2);
  policy().read_quorum = policy().write_quorum = client::QuorumSize::kOne;
  EXPECT_EQ(health(), Health::kDegraded);
  policy().read_quorum = client::QuorumSize::kTwo;
  EXPECT_EQ(health(), Health::kUnavailable);
}

TEST_F(HealthTest, ADrainedNodeIsMissedOnlyWhileItHoldsSomething) {
  AddNode(4);
  Silence(4);
  EXPECT_EQ(health(), Health::kDegraded);
  answers_.state.nodes[3].drained = true;
  EXPECT_EQ(HealthLine(answers_, health()), "healthy: 3 of 3 nodes ready");
  EXPECT_THAT(NodeTable(answers_).Tabbed(false), HasSubstr("4\t\tdrained"));
  answers_.state.meta.replicas = {{.node_id = 1}, {.node_id = 2}, {.node_id = 4}};
  EXPECT_EQ(health(), Health::kDegraded);
}

TEST_F(HealthTest, NamesReplicasThatDifferAndClocksThatAreOff) {
  answers_.statuses[1].node.clock_offset = std::chrono::milliseconds(-900);
  EXPECT_EQ(health(), Health::kHealthy);
  answers_.statuses[1].node.clock_offset = std::chrono::milliseconds(-2500);
  EXPECT_EQ(text(), "node 2: its clock is 2.5 s behind the others'\n");
  answers_.statuses[0].node.differing.push_back(
      {.keyspace = "orders", .partition = 3, .node_id = 2, .index = 90});
  EXPECT_THAT(text(), HasSubstr("DATA DIFFERS: orders/3 on node 2"));
}

TEST_F(HealthTest, AllFitsEightyColumnsWhateverTheReasons) {
  for (client::Node& node : answers_.state.nodes) {
    node.address = "db1.eu-central.example.com:7400";
    node.zone = "eu-central/b";
    node.weight = 2;
  }
  client::NodeStatus& failed = answers_.statuses[2].node;
  failed.ready = false;
  for (int i = 0; i < 20; ++i) {
    failed.not_ready_reason += "no space; ";
  }
  const NodeStatuses* const befores[] = {nullptr, &answers_};
  for (const NodeStatuses* before : befores) {
    std::istringstream lines(NodeTableForTerminal(answers_, before, false).Aligned() + text());
    EXPECT_THAT(lines.str(), AllOf(HasSubstr("node 3 is not ready: no space"), HasSubstr("STATE")));
    for (std::string line; std::getline(lines, line);) {
      EXPECT_LE(line.size(), 80u) << line;
    }
  }
}

}  // namespace
}  // namespace quorate::kvctl
