#include "tools/kvctl/admin/task_rows.h"

#include <sstream>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

using ::testing::HasSubstr;

TEST(TaskRowsTest, TheWidestFitsEightyColumnsWithReasonsBelow) {
  const client::ClusterTask task = {
      .kind = client::ClusterTaskKind::kRebuild,
      .keyspace = std::string(64, 'k'),
      .partition = 4095,
      .from_nodes = {101, 102, 103},
      .to_nodes = {104, 105, 106},
      .done = 1'000'000'000,
      .left = 100'000,
      .unit = "replicas",
      .age = std::chrono::hours(999),
      .waits_for = "bring a node back, or see kvctl partition recover"};
  const std::string text = TasksText(std::vector<TaskRow>(5, RowOf(task)), /*colour=*/false);
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    EXPECT_EQ(Cut(line, 80), line);
  }
  EXPECT_THAT(text, HasSubstr("k…/4095"));
  EXPECT_THAT(text, HasSubstr(task.keyspace + "/4095"));
  EXPECT_EQ(text.find("bring"), text.rfind("bring"));
}

TEST(TaskRowsTest, AReplacementThatHasNotBegunWaits) {
  const TaskRow replace = RowOf({.kind = client::ClusterTaskKind::kReplace,
                                 .from_nodes = {3},
                                 .left = 4,
                                 .unit = "replicas"});
  const TaskRow move = RowOf({.kind = client::ClusterTaskKind::kMove, .from_nodes = {3}});
  EXPECT_THAT(TasksText({replace}, /*colour=*/false), HasSubstr("waits"));
  EXPECT_THAT(TasksText({replace, move}, /*colour=*/false), HasSubstr("0 %"));
}

TEST(TaskRowsTest, TextOfOthersDoesNotSteerTheTerminal) {
  const std::string text = TasksText({RowOf({.waits_for = "\x1b[2J{}"})}, /*colour=*/false);
  EXPECT_THAT(text, HasSubstr("\\x1b[2J{}"));
}

TEST(TaskRowsTest, RepairsAreSummedUpAndStuckWhereAnOwnerIsSilent) {
  std::vector<client::RepairProgress> pairs(4);
  for (client::RepairProgress& pair : pairs) {
    pair.keyspace = "carts";
    pair.peer_node = 2;
  }
  EXPECT_TRUE(RepairRows(1, pairs, {1}).empty());
  pairs[0].running = true;
  pairs[1].due = true;
  const std::vector<TaskRow> rows = RepairRows(1, pairs, {1, 2});
  ASSERT_EQ(rows.size(), 1);
  EXPECT_EQ(rows[0].task.done, 2);
  EXPECT_EQ(rows[0].task.left, 2);
  EXPECT_FALSE(rows[0].task.stuck);
  const client::ClusterTask alone = RepairRows(1, pairs, {1}).at(0).task;
  EXPECT_TRUE(alone.stuck);
  EXPECT_THAT(alone.waits_for, HasSubstr("node 2"));
}

TEST(TaskRowsTest, ACopyPastItsEstimateDoesNotClaimToBeDone) {
  client::ClusterTask copy{
      .kind = client::ClusterTaskKind::kCopy, .keyspace = "k", .done = 700, .unit = "bytes"};
  EXPECT_EQ(TaskProgress(copy), "copy k: 700 B copied");
  EXPECT_EQ(TasksText({RowOf(copy)}, /*colour=*/false).find_first_of("%B"), std::string::npos);
  copy.left = 300;
  EXPECT_EQ(TaskProgress(copy), "copy k: 300 B left");
}

}  // namespace
}  // namespace quorate::kvctl
