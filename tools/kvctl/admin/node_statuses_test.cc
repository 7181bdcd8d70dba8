#include "tools/kvctl/admin/node_statuses.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace quorate::kvctl {
namespace {

using ::testing::HasSubstr;

NodeStatuses OneNode() {
  NodeStatuses answers;
  answers.state.nodes.emplace_back().id = 7;
  answers.statuses.emplace_back().outcome = client::Outcome::kDone;
  return answers;
}

TEST(NodeAnswersTest, ANodeMayGoOnceOthersHaveAllItKeptForThem) {
  NodeStatuses answers = OneNode();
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

TEST(NodeAnswersTest, TheErrorRateCountsOnlyFailures) {
  const NodeStatuses before = OneNode();
  NodeStatuses after = before;
  after.when += std::chrono::seconds(1);
  client::NodeStatus& status = after.statuses[0].node;
  status.requests_total = status.errors_total = 9;
  status.failures_total = 2;
  EXPECT_THAT(NodeTable(after, &before).Tabbed(false), HasSubstr("\t9.0\t2.0\t"));
}

// With DNS down, resolving takes over 2 s. `health` must not report such a node as lost.
TEST(NodeAnswersTest, AHostNameGetsExtraTimeToResolve) {
  const Context context{GlobalOptions()};
  EXPECT_GT(OptionsForStatus(context.options().timeout, "db1:7400").timeout,
            std::chrono::seconds(4));
  for (const char* address : {"192.0.2.1:7400", "[2001:db8::1]:7400", "localhost:7400"}) {
    EXPECT_EQ(OptionsForStatus(context.options().timeout, address).timeout, std::chrono::seconds(2))
        << address;
  }
}

}  // namespace
}  // namespace quorate::kvctl
