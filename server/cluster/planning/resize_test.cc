// What the cluster state accepts of replica counts and settings, and what replicas make of them.
#include "gmock/gmock.h"
#include "server/cluster/planning/reconciler_fixture.h"
#include "server/cluster/state/replica_specs.h"

namespace quorate {
namespace {

using ::testing::HasSubstr;

class ResizeTest : public ReconcilerTest {
 protected:
  ClusterCommand Resize(uint32_t replicas) const {
    ClusterCommand command;
    command.mutable_resize_keyspace()->set_keyspace_id(1);
    command.mutable_resize_keyspace()->set_replicas(replicas);
    command.mutable_resize_keyspace()->set_policy_epoch(state_.keyspaces(0).policy_epoch());
    return command;
  }
  std::string Refusal(const ClusterCommand& command) {
    const std::string before = state_.SerializeAsString();
    const absl::Status status = ApplyClusterCommand(&state_, command);
    EXPECT_EQ(state_.SerializeAsString(), before);
    return std::string(status.message());
  }
};

TEST_F(ResizeTest, RefusesWhatCannotBe) {
  Begin(4, 1);
  EXPECT_THAT(Refusal(Resize(0)), HasSubstr("1, 3, 5 or 7"));
  EXPECT_THAT(Refusal(Resize(2)), HasSubstr("1, 3, 5 or 7"));
  EXPECT_THAT(Refusal(Resize(5)), HasSubstr("need 5 nodes"));
  ClusterCommand settings;
  settings.mutable_change_settings()->set_replace_after_ms(4999);
  EXPECT_THAT(Refusal(settings), HasSubstr("5 s to 24 h"));
  state_.mutable_keyspaces(0)->mutable_change();
  EXPECT_THAT(Refusal(Resize(1)), HasSubstr("being altered"));
  state_.mutable_keyspaces(0)->mutable_policy()->set_replication(kv::v1::REPLICATION_QUORUM);
  EXPECT_THAT(Refusal(Resize(1)), HasSubstr("quorum"));
}

TEST_F(ResizeTest, ALateCommandUndoesNoLaterCount) {
  Begin(3, 1);
  Run();
  const ClusterCommand down = Resize(1);
  Apply(down);
  const std::vector<ClusterCommand> drop = NextSteps(state_, sights_);
  Apply(Resize(3));
  EXPECT_THAT(Refusal(down), HasSubstr("planned on"));
  EXPECT_THAT(Refusal(drop.at(0)), HasSubstr("a move cannot remove"));
}

TEST_F(ResizeTest, ThreeOfFiveFoundersDoNotFoundASecondGroup) {
  Begin(5);
  AddKeyspace("orders", {{1, 2, 3, 4, 5}});
  Apply(Resize(3));
  EXPECT_EQ(SpecsOf(state_, NodeId(5)).back().FirstVoters().size(), 5);
  Run();
  ASSERT_EQ(Partitions()[0].replicas_size(), 3);
  const NodeId stays(Partitions()[0].replicas(0).node_id());
  EXPECT_TRUE(SpecsOf(state_, stays).back().FirstVoters().empty());
}

TEST_F(ResizeTest, GrowthToLostNodesIsCancelledOnceTheCountIsBack) {
  Begin(5, 1);
  Run();
  Apply(Resize(5));
  Step();
  Lose(4);
  Lose(5);
  Apply(Resize(3));
  EXPECT_TRUE(Step().at(0).has_cancel_move());
}

TEST_F(ResizeTest, AMoveBetweenLostNodesEndsOnceItsReplicaIsSurplus) {
  Begin(6);
  AddKeyspace("orders", {{1, 2, 3, 4, 5}});
  Run();
  Lose(5);
  Drain(5);
  Step();
  Lose(6);
  Apply(Resize(3));
  Drain(6);
  Step();
  EXPECT_EQ(Partitions()[0].coming_size(), 4);
}

TEST_F(ResizeTest, APartitionRestartsEmptyOnlyOnceAllItsNodesAreRemoved) {
  Begin(4, 1);
  ClusterCommand command;
  command.mutable_recover_partition()->set_group_id(Partitions()[0].group_id());
  command.mutable_recover_partition()->set_placement_epoch(Partitions()[0].epoch());
  command.mutable_recover_partition()->set_empty_on_node(4);
  for (const uint64_t node : {1, 2, 3}) {
    EXPECT_THAT(Refusal(command), HasSubstr("has a replica"));
    Drain(node, /*remove=*/true);
  }
  Apply(command);
  EXPECT_EQ(Refusal(command), "") << "a repeat changes nothing";
  const ReplicaSpec spec = SpecsOf(state_, NodeId(4)).back();
  EXPECT_EQ(spec.FirstVoters(), std::vector{spec.self});
  EXPECT_GT(spec.era, state_.keyspaces(0).era());
}

}  // namespace
}  // namespace quorate
