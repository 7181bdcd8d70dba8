#include "tests/sim/workloads/rivals_judge.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <set>
#include <string>

#include "tests/sim/cluster/draw_plan.h"

namespace quorate::sim {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// Five nodes; the first three have the meta group and a keyspace.
class RivalsJudgeTest : public testing::Test {
 protected:
  RivalsJudgeTest() {
    kv::v1::Keyspace* const keyspace = state_.add_keyspaces();
    keyspace->set_name("k");
    keyspace->mutable_policy()->set_replicas(3);
    kv::v1::PartitionPlacement* const placement = keyspace->add_partitions();
    for (uint64_t id = 1; id <= 5; ++id) {
      kv::v1::Node* const node = state_.add_nodes()->mutable_node();
      node->set_node_id(id);
      node->set_address(std::to_string(id));
      if (id <= 3) {
        placement->add_replicas()->set_node_id(id);
        state_.add_meta_replicas()->set_node_id(id);
      }
    }
    Show();
  }

  void Show(int epochs = 1) {
    for (int i = 0; i < epochs; ++i) {
      state_.set_epoch(state_.epoch() + 1);
      states_[state_.epoch()] = state_;
    }
  }
  kv::v1::Node& NodeOf(int id) { return *state_.mutable_nodes(id - 1)->mutable_node(); }
  static WishCall DrainOf(uint64_t node, client::Outcome outcome) {
    return {.wish = {.node = node}, .begun_at = 1, .ended_at = 1, .outcome = outcome};
  }

  internal::v1::ClusterState state_;
  ShownStates states_;
};

TEST_F(RivalsJudgeTest, WhatIsDoneWasSoDuringTheCall) {
  Show(10);
  const WishCall done = DrainOf(4, client::Outcome::kDone);
  EXPECT_THAT(JudgeRivals(states_, {done}), ElementsAre(HasSubstr("was never so")));
  EXPECT_THAT(JudgeRivals(states_, {DrainOf(4, client::Outcome::kUnknown)}), IsEmpty());
  states_.erase(2);
  EXPECT_THAT(JudgeRivals(states_, {done}), IsEmpty()) << "nobody has shown that epoch";
}

TEST_F(RivalsJudgeTest, WhatIsNotDoneNeverComes) {
  Show(10);
  NodeOf(4).set_drained(true);
  Show();
  const WishCall refused = DrainOf(4, client::Outcome::kNotDone);
  EXPECT_THAT(JudgeRivals(states_, {refused}), ElementsAre(HasSubstr("told as not done")));
  EXPECT_THAT(JudgeRivals(states_, {refused, DrainOf(4, client::Outcome::kUnknown)}), IsEmpty());
}

TEST_F(RivalsJudgeTest, DrainsLeaveRoomAndRemovalsNeedNot) {
  NodeOf(4).set_drained(true);
  NodeOf(5).set_drained(true);
  Show();
  EXPECT_THAT(JudgeRivals(states_, {}), IsEmpty());
  NodeOf(3).set_drained(true);
  Show();
  EXPECT_THAT(JudgeRivals(states_, {}), ElementsAre(HasSubstr("beyond room")));
  states_.rbegin()->second.mutable_nodes(2)->mutable_node()->set_removed(true);
  EXPECT_THAT(JudgeRivals(states_, {}), IsEmpty());
}

TEST_F(RivalsJudgeTest, AtRestEachPartitionHasItsReplicasAndNoneMoves) {
  EXPECT_EQ(WhatIsUnfinished(state_), "");
  kv::v1::PartitionPlacement& placement = *state_.mutable_keyspaces(0)->mutable_partitions(0);
  placement.mutable_replicas(2)->set_node_id(4);
  NodeOf(4).set_drained(true);
  EXPECT_THAT(WhatIsUnfinished(state_), HasSubstr("which is drained"));
  placement.mutable_replicas()->RemoveLast();
  EXPECT_THAT(WhatIsUnfinished(state_), HasSubstr("has 2 replicas"));
  placement.add_coming();
  EXPECT_THAT(WhatIsUnfinished(state_), HasSubstr("is moving"));
}

TEST(RivalsDrawTest, TheyComeAmongOtherWorkloadsInThePlaceOfTheOperator) {
  const auto plan = DrawPlan({.seed = 1, .workloads = {"rivals"}});
  ASSERT_TRUE(plan.ok()) << plan.status();
  std::set<std::string> workloads;
  for (const Operation& operation : plan->operations) {
    workloads.insert(operation.workload);
    EXPECT_TRUE(operation.workload != "operator" || operation.words.front() == "transfer");
  }
  EXPECT_TRUE(workloads.contains("rivals"));
  EXPECT_GE(workloads.size(), 3U);
  EXPECT_FALSE(plan->faults.empty());
}

}  // namespace
}  // namespace quorate::sim
