#include "server/cluster/state/cluster_state_copy.h"

#include "gmock/gmock.h"
#include "server/cluster/planning/reconciler_fixture.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_recovery.h"

namespace quorate {
namespace {

using internal::v1::CopyStep;

class CopyStepTest : public ReconcilerTest {
 protected:
  CopyStepTest() { Begin(/*nodes=*/4, /*partitions=*/2); }

  const kv::v1::Keyspace& Orders() { return state_.keyspaces(0); }
  ClusterCommand StepOf(CopyStep::Kind kind) { return CopyStepOf(kind, Orders()); }
  ClusterCommand CopyTo(uint32_t partitions, kv::v1::Replication replication = {}) {
    ClusterCommand command = StepOf(CopyStep::KIND_BEGIN);
    internal::v1::CreateKeyspace& target = *command.mutable_copy_step()->mutable_target();
    target.set_planned_epoch(state_.epoch());
    kv::v1::KeyspacePolicy policy;
    policy.set_partitions(partitions);
    policy.set_replication(replication);
    *target.mutable_keyspace()->mutable_policy() = *CompletePolicy(policy);
    for (uint32_t i = 0; i < partitions; ++i) {
      kv::v1::PartitionPlacement& placement = *target.mutable_keyspace()->add_partitions();
      for (const uint64_t node : {1, 2, 3}) {
        placement.add_replicas()->set_node_id(node);
      }
    }
    return command;
  }
  bool IsRefused(const ClusterCommand& command) {
    const std::string before = state_.SerializeAsString();
    return !ApplyClusterCommand(&state_, command).ok() && state_.SerializeAsString() == before;
  }
};

TEST_F(CopyStepTest, NoCutoverFollowsALaterRoundOrACancellation) {
  Apply(CopyTo(8));
  for (const CopyStep::Kind kind : {CopyStep::KIND_NEW_ROUND, CopyStep::KIND_CANCEL}) {
    const ClusterCommand late = StepOf(CopyStep::KIND_CUT_OVER);
    Apply(StepOf(kind));
    EXPECT_TRUE(IsRefused(late));
  }
  EXPECT_TRUE(IsRefused(StepOf(CopyStep::KIND_CUT_OVER)));
  const uint64_t round = Orders().copy().round();
  Apply(CopyTo(4));
  EXPECT_GT(Orders().copy().round(), round);
}

TEST_F(CopyStepTest, NoCutoverFollowsARecoveryOrAMoveOfAFencedOwner) {
  Apply(CopyTo(2, kv::v1::REPLICATION_QUORUM));
  ClusterCommand cutover = StepOf(CopyStep::KIND_CUT_OVER);
  Recover(/*partition=*/0, /*replica=*/0);
  EXPECT_TRUE(IsRefused(cutover));
  Apply(CopyTo(2, kv::v1::REPLICATION_QUORUM));
  Apply(StepOf(CopyStep::KIND_CUT_OVER));
  Apply(StepOf(CopyStep::KIND_END));

  Apply(CopyTo(4));
  cutover = StepOf(CopyStep::KIND_CUT_OVER);
  ClusterCommand move;
  move.mutable_begin_move()->set_group_id(Orders().partitions(0).group_id());
  move.mutable_begin_move()->set_placement_epoch(Orders().partitions(0).epoch());
  move.mutable_begin_move()->add_leaving(Orders().partitions(0).replicas(0).incarnation());
  move.mutable_begin_move()->add_to_nodes(4);
  Apply(move);
  EXPECT_TRUE(IsRefused(cutover));
}

TEST_F(CopyStepTest, OnlyALostCutoverFollowsTheRemovalOfATargetsNode) {
  Apply(CopyTo(2, kv::v1::REPLICATION_QUORUM));
  state_.mutable_nodes(2)->mutable_node()->set_removed(true);
  ClusterCommand cutover = StepOf(CopyStep::KIND_CUT_OVER);
  EXPECT_TRUE(IsRefused(cutover));
  cutover.mutable_copy_step()->set_was_lost(true);
  Apply(cutover);
}

TEST_F(CopyStepTest, NothingElseChangesTheKeyspaceOrErasesItsTarget) {
  EXPECT_TRUE(IsRefused(CopyTo(64))) << "more than 16 times as many";
  Apply(CopyTo(4));
  EXPECT_TRUE(IsRefused(CopyTo(8)));
  EXPECT_TRUE(IsRefused(StepOf(CopyStep::KIND_END)));
  ClusterCommand command;
  command.mutable_resize_keyspace()->set_keyspace_id(1);
  command.mutable_resize_keyspace()->set_replicas(1);
  command.mutable_resize_keyspace()->set_policy_epoch(Orders().policy_epoch());
  EXPECT_TRUE(IsRefused(command));
  command.mutable_alter_keyspace()->set_keyspace_id(1);
  command.mutable_alter_keyspace()->set_policy_epoch(Orders().policy_epoch());
  *command.mutable_alter_keyspace()->mutable_policy() = Orders().policy();
  command.mutable_alter_keyspace()->mutable_policy()->set_value_bytes_max(5);
  EXPECT_TRUE(IsRefused(command));
  command.mutable_show_keyspaces()->add_keyspace_ids(Orders().copy().target_id());
  EXPECT_TRUE(IsRefused(command));
  command.mutable_erase_keyspaces()->add_keyspace_ids(Orders().copy().target_id());
  Apply(command);
  EXPECT_EQ(state_.keyspaces_size(), 2);
}

TEST_F(CopyStepTest, ARecoveredStateStartsAboveAllLostRounds) {
  Apply(CopyTo(4));
  const auto recovered = FirstOfLine(state_, {.voter = NodeId(1), .line = 1});
  ASSERT_TRUE(recovered.ok()) << recovered.status();
  EXPECT_EQ(recovered->keyspaces(0).copy().round(), recovered->epoch());
  EXPECT_TRUE(recovered->keyspaces(0).copy().recovered());
}

}  // namespace
}  // namespace quorate
