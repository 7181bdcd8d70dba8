// With the ledger, as the keeper uses both.
#include "server/admin/open_tasks.h"

#include <chrono>
#include <memory>
#include <set>
#include <vector>

#include "gmock/gmock.h"
#include "server/admin/moving_fixture.h"
#include "server/admin/task_history.h"

namespace quorate {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class TasksTest : public MovingTest {
 protected:
  std::vector<kv::v1::Task> After(Duration time) {
    now_ += time;
    const ClusterView view(state_, NodeId(1));
    survey_ = SurveyTasks(view, sights_, HeldUp(state_, sights_), /*awaits_upgrade=*/false);
    return history_.Note(
        OpenTasks(view, sights_, survey_, [this](const kv::v1::Keyspace&) { return awaited_; }),
        now_);
  }
  kv::v1::Task OneAfter(Duration time, kv::v1::TaskKind kind) {
    for (const kv::v1::Task& task : After(time)) {
      if (task.kind() == kind) {
        return task;
      }
    }
    ADD_FAILURE() << "no task of kind " << kind;
    return {};
  }
  // Of the first partition.
  void SetBytes(uint64_t node, uint64_t bytes) {
    const PartitionPlacement placement = Partitions()[0];
    const kv::v1::ReplicaRef* replica = ReplicaOn(NodeId(node), placement.coming());
    replica = replica != nullptr ? replica : ReplicaOn(NodeId(node), placement.replicas());
    Sight(node).sizes =
        std::make_shared<const ReplicaBytes>(ReplicaBytes{{replica->incarnation(), bytes}});
  }

  static constexpr Duration kMinute = std::chrono::minutes(1);
  MonotonicTime now_{};
  TaskSurvey survey_;
  TaskHistory history_;
  std::set<NodeId> awaited_;
};

TEST_F(TasksTest, AMoveTellsItsBytesAndIsForgottenWhenItEnds) {
  Begin(4, 2);
  EXPECT_TRUE(After(kMinute).empty());
  Move(0, 3, 4);
  EXPECT_EQ(OneAfter(kMinute, kv::v1::TASK_KIND_MOVE).unit(), "");
  SetBytes(3, 1000);
  SetBytes(4, 300);
  const kv::v1::Task task = OneAfter(kMinute, kv::v1::TASK_KIND_MOVE);
  EXPECT_EQ(task.keyspace(), "orders");
  EXPECT_THAT(task.from_nodes(), ElementsAre(3));
  EXPECT_THAT(task.to_nodes(), ElementsAre(4));
  EXPECT_EQ(task.done(), 300);
  EXPECT_EQ(task.left(), 700);
  EXPECT_EQ(task.age_ms(), 60'000);
  EXPECT_FALSE(task.stuck());
  Finish(Partitions()[0].group_id());
  EXPECT_TRUE(After(kMinute).empty());
  EXPECT_EQ(history_.size(), 0);
}

TEST_F(TasksTest, ADrainNamesTheDroppedKeyspaceThatHoldsItUp) {
  Begin(3, 2);
  ClusterCommand drop;
  drop.mutable_drop_keyspace()->set_name("orders");
  drop.mutable_drop_keyspace()->set_keyspace_id(1);
  drop.mutable_drop_keyspace()->set_keep_ms(1000);
  Apply(drop);
  Drain(3);
  const kv::v1::Task task = OneAfter(kMinute, kv::v1::TASK_KIND_DRAIN);
  EXPECT_TRUE(task.stuck());
  EXPECT_THAT(task.waits_for(),
              ::testing::EndsWith("`kvctl keyspace purge orders~1` erases it for good"));
}

TEST_F(TasksTest, BalancingTellsTheTimeLeftByItsPaceWithoutTheWait) {
  Begin(6, 8);
  Run();
  state_.mutable_settings()->set_balance(true);
  Sight(6).changed_lately = true;
  EXPECT_THAT(OneAfter(kMinute, kv::v1::TASK_KIND_BALANCE).waits_for(), HasSubstr("lately"));
  Sight(6).changed_lately = false;
  EXPECT_FALSE(OneAfter(kMinute, kv::v1::TASK_KIND_BALANCE).has_left_ms());
  ASSERT_EQ(Step().size(), 3);
  const kv::v1::Task task = OneAfter(kMinute, kv::v1::TASK_KIND_BALANCE);
  EXPECT_EQ(task.done(), 3);
  EXPECT_EQ(task.left(), 6);
  EXPECT_EQ(task.left_ms(), 120'000);
}

TEST_F(TasksTest, BalancingThatStillWaitsTellsNoTimeLeftAlthoughItsPlanShrinks) {
  Begin(6, 8);
  Run();
  state_.mutable_settings()->set_balance(true);
  Sight(6).changed_lately = true;
  const uint64_t planned = OneAfter(kMinute, kv::v1::TASK_KIND_BALANCE).left();
  Sight(6).changed_lately = false;
  ASSERT_EQ(Step().size(), 3);
  Sight(6).changed_lately = true;
  const kv::v1::Task task = OneAfter(kMinute, kv::v1::TASK_KIND_BALANCE);
  ASSERT_EQ(task.left(), planned - 3);
  EXPECT_FALSE(task.has_left_ms()) << task.left_ms();
}

// A drain with so many replicas left.
class PaceTest : public testing::Test {
 protected:
  kv::v1::Task After(std::chrono::seconds time, uint64_t left, bool stuck = false) {
    OpenTask open{.made_of_moves = true};
    open.task.set_left(left);
    open.task.set_stuck(stuck);
    now_ += time;
    return history_.Note({open}, now_).at(0);
  }

  MonotonicTime now_{};
  TaskHistory history_;
};

TEST_F(PaceTest, OneMoveShowsNoPace) {
  After(std::chrono::seconds(0), 42);
  EXPECT_FALSE(After(std::chrono::seconds(60), 41).has_left_ms());
}

TEST_F(PaceTest, TheTimeThatATaskWasStuckDoesNotCount) {
  After(std::chrono::seconds(0), 20);
  After(std::chrono::seconds(1), 16);
  EXPECT_FALSE(After(std::chrono::seconds(600), 16, /*stuck=*/true).has_left_ms());
  After(std::chrono::seconds(2), 14);
  const kv::v1::Task task = After(std::chrono::seconds(4), 10);
  EXPECT_EQ(task.left_ms(), 10'000);
  EXPECT_EQ(task.age_ms(), 607'000);
}

TEST_F(PaceTest, ATaskThatStandsStillHasNoTimeLeft) {
  After(std::chrono::seconds(0), 20);
  After(std::chrono::seconds(1), 16);
  After(std::chrono::seconds(1), 12);
  const kv::v1::Task task = After(std::chrono::hours(1), 12);
  EXPECT_TRUE(task.stuck());
  EXPECT_FALSE(task.has_left_ms());
}

TEST_F(TasksTest, ASilentNodeIsToBeReplacedUnlessTooManyAre) {
  Begin(5, 2);
  state_.mutable_settings()->set_replace_after_ms(300'000);
  Lose(3);
  EXPECT_THAT(OneAfter(kMinute, kv::v1::TASK_KIND_REPLACE).waits_for(), HasSubstr("for 300 s"));
  Lose(2);
  EXPECT_TRUE(OneAfter(kMinute, kv::v1::TASK_KIND_REPLACE).stuck());
}

TEST_F(TasksTest, ASlowMoveIsNotStuckAndOneThatStandsStillIs) {
  Begin(4, 1);
  Drain(3);
  Move(0, 3, 4);
  SetBytes(3, 1000);
  for (uint64_t bytes = 1; bytes <= 20; ++bytes) {
    SetBytes(4, bytes);
    for (const kv::v1::Task& task : After(10 * kMinute)) {
      EXPECT_FALSE(task.stuck()) << task.DebugString();
    }
  }
  // A compaction, and back to where it was: no progress.
  SetBytes(4, 10);
  EXPECT_FALSE(OneAfter(10 * kMinute, kv::v1::TASK_KIND_MOVE).stuck());
  SetBytes(4, 20);
  const kv::v1::Task task = OneAfter(10 * kMinute, kv::v1::TASK_KIND_MOVE);
  EXPECT_TRUE(task.stuck());
  EXPECT_THAT(task.waits_for(), HasSubstr("for 20 minutes"));
  EXPECT_TRUE(OneAfter(kMinute, kv::v1::TASK_KIND_DRAIN).stuck());
}

TEST_F(TasksTest, AMoveToASilentNodeIsStuckOnceAndComesFirst) {
  Begin(5, 2);
  Move(0, 3, 4);
  Move(1, 3, 5);
  Sight(5).alive = false;
  const std::vector<kv::v1::Task> tasks = After(kMinute);
  ASSERT_EQ(tasks.size(), 2);
  EXPECT_EQ(tasks[0].partition(), 1);
  EXPECT_TRUE(tasks[0].stuck());
  EXPECT_THAT(tasks[0].waits_for(), HasSubstr("node 5"));
  EXPECT_FALSE(tasks[1].stuck());
}

TEST_F(TasksTest, ADamagedReplicaIsRebuilt) {
  Begin(3, 1);
  Run();
  Sight(2).damaged = {Partitions()[0].replicas(1).incarnation()};
  Step();
  EXPECT_THAT(OneAfter(kMinute, kv::v1::TASK_KIND_REBUILD).to_nodes(), ElementsAre(2));
}

TEST_F(TasksTest, ADrainCountsWhatHasLeft) {
  Begin(4, 8);
  Drain(3);
  EXPECT_EQ(OneAfter(kMinute, kv::v1::TASK_KIND_DRAIN).left(), 8);
  Move(0, 3, 4);
  Finish(Partitions()[0].group_id());
  const kv::v1::Task task = OneAfter(kMinute, kv::v1::TASK_KIND_DRAIN);
  EXPECT_EQ(task.done(), 1);
  EXPECT_EQ(task.left(), 7);
  EXPECT_EQ(task.idle_ms(), 0);
  Run();
  EXPECT_TRUE(After(kMinute).empty());
}

TEST_F(TasksTest, WhatIsHeldUpIsBoundedAndHoldsUpItsDrain) {
  Begin(4, 1024);
  Lose(2);
  Lose(3);
  Drain(3, /*remove=*/true);
  const std::vector<kv::v1::Task> tasks = After(kMinute);
  EXPECT_EQ(tasks.size(), 1 + kBlockedTasksMax);
  EXPECT_EQ(history_.size(), tasks.size());
  EXPECT_EQ(survey_.blocked_unlisted, 1024 - kBlockedTasksMax);
  EXPECT_EQ(tasks[0].kind(), kv::v1::TASK_KIND_DRAIN);
  EXPECT_TRUE(tasks[0].stuck());
  EXPECT_THAT(tasks[0].waits_for(), HasSubstr("1024 of its replicas cannot leave; orders/0: "));
  EXPECT_THAT(tasks[1].waits_for(), HasSubstr("no majority"));
}

TEST_F(TasksTest, MovesThatWaitForTheirTurnAreCounted) {
  AddNode(1, "a");
  AddNode(2, "b");
  AddNode(3, "b");
  AddKeyspace("orders", std::vector<Nodes>(8, {1, 2, 3}));
  Run();
  AddNode(4, "c");
  Step();
  uint64_t open = 0;
  uint64_t queued = 0;
  for (const kv::v1::Task& task : After(kMinute)) {
    open += task.has_partition() ? 1 : 0;
    queued += task.unit() == "replicas" ? task.left() : 0;
  }
  EXPECT_GT(queued, 0);
  EXPECT_EQ(open + queued, 8);
}

TEST_F(TasksTest, APolicyChangeNamesWhoItWaitsForAndKeepsItsAgeOverBothSteps) {
  Begin(3, 1);
  kv::v1::Keyspace* const keyspace = state_.mutable_keyspaces(0);
  keyspace->mutable_change();
  awaited_ = {NodeId(3)};
  kv::v1::Task task = OneAfter(kMinute, kv::v1::TASK_KIND_POLICY_CHANGE);
  EXPECT_EQ(task.done(), 2);
  EXPECT_EQ(task.waits_for(), "step 1 of 2: node 3 must apply the policy");
  keyspace->mutable_change()->set_catching_up(true);
  keyspace->set_policy_epoch(keyspace->policy_epoch() + 1);
  Sight(3).alive = false;
  task = OneAfter(kMinute, kv::v1::TASK_KIND_POLICY_CHANGE);
  EXPECT_EQ(task.age_ms(), 60'000);
  EXPECT_EQ(task.idle_ms(), 0);
  EXPECT_TRUE(task.stuck());
  keyspace->mutable_change()->set_purge_floor(7);
  EXPECT_THAT(OneAfter(kMinute, kv::v1::TASK_KIND_PURGE).waits_for(), HasSubstr("node 3"));
}

}  // namespace
}  // namespace quorate
