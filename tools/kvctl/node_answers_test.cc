#include "tools/kvctl/node_answers.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace quorate::kvctl {
namespace {

using ::testing::HasSubstr;

NodeAnswers OneNode() {
  NodeAnswers answers;
  answers.state.nodes.emplace_back().id = 7;
  answers.statuses.emplace_back().outcome = client::Outcome::kDone;
  return answers;
}

TEST(NodeAnswersTest, StatusNamesReplicasThatDiffer) {
  NodeAnswers answers = OneNode();
  EXPECT_THAT(HealthLine(answers), Not(HasSubstr("DIFFERS")));
  answers.statuses[0].node.differing.push_back(
      {.keyspace = "orders", .partition = 3, .node_id = 2, .index = 90});
  EXPECT_THAT(HealthLine(answers), HasSubstr("DATA DIFFERS: orders/3 on node 2"));
}

TEST(NodeAnswersTest, StatusTellsPartitionsThatLackReplicas) {
  NodeAnswers answers = OneNode();
  client::KeyspaceInfo& orders = answers.state.keyspaces.emplace_back();
  orders.name = "orders";
  orders.policy.replicas = 1;
  orders.partitions.emplace_back().replicas.push_back({.node_id = 7});
  EXPECT_THAT(HealthLine(answers), Not(HasSubstr("replica")));
  orders.partitions.emplace_back().partition = 1;
  orders.partitions.back().replicas.push_back({.node_id = 8});
  EXPECT_THAT(HealthLine(answers),
              HasSubstr("NO REPLICA LEFT of 1 partitions on nodes that answer: orders/1"));
  orders.policy.replicas = 2;
  EXPECT_THAT(HealthLine(answers), HasSubstr("1 partitions have fewer replicas"));
}

TEST(NodeAnswersTest, StatusTellsRaftPartitionsWithoutAMajority) {
  NodeAnswers answers = OneNode();
  client::KeyspaceInfo& orders = answers.state.keyspaces.emplace_back();
  orders.name = "orders";
  orders.policy = {.replication = client::Replication::kQuorum, .replicas = 3};
  orders.partitions.emplace_back().replicas = {{.node_id = 7}, {.node_id = 8}, {.node_id = 9}};
  EXPECT_THAT(HealthLine(answers), Not(HasSubstr("NO MAJORITY")));
  orders.policy.replication = client::Replication::kRaft;
  EXPECT_THAT(HealthLine(answers), HasSubstr("NO MAJORITY, and so no leader, of 1 partitions"));
}

TEST(NodeAnswersTest, ANodeMayGoOnceOthersHaveAllItKeptForThem) {
  NodeAnswers answers = OneNode();
  answers.state.meta.replicas.push_back({.node_id = 7});
  EXPECT_EQ(LeftAt(answers, 7), "1 replicas left");
  answers.state.meta.replicas.clear();
  client::NodeStatus& status = answers.statuses[0].node;
  status.hints_uncounted = true;
  EXPECT_THAT(LeftAt(answers, 7), HasSubstr("still counts"));
  status.hints_uncounted = false;
  status.hints = 2;
  EXPECT_THAT(LeftAt(answers, 7), HasSubstr("2 writes left"));
  status.hints = 0;
  EXPECT_EQ(LeftAt(answers, 7), "");
  answers.statuses[0].outcome = client::Outcome::kUnknown;
  EXPECT_EQ(LeftAt(answers, 7), kSilentNode);
}

}  // namespace
}  // namespace quorate::kvctl
