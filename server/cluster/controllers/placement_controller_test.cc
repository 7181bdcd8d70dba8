#include "server/cluster/controllers/placement_controller.h"

#include <memory>

#include "gtest/gtest.h"
#include "server/cluster/state/state_lookup.h"
#include "server/cluster/test_node.h"

namespace quorate {
namespace {

// Group 10 moves from node 2 to node 3; node 1 leads the meta group.
class StewardTest : public ::testing::Test {
 protected:
  void Start(uint64_t self) {
    node_ = std::make_unique<fakes::TestNode>(self);
    node_->Publish(/*epoch=*/5, /*nodes=*/3);
    internal::v1::ClusterState state = node_->view.Get()->state();
    kv::v1::PartitionPlacement& placement = *state.add_keyspaces()->add_partitions();
    placement.set_group_id(10);
    placement.set_epoch(4);
    placement.add_replicas()->set_node_id(2);
    placement.add_coming()->set_node_id(3);
    node_->Publish(std::move(state));
    node_->host.leaders[kMetaGroup] = NodeId(1);
    liveness_ = std::make_unique<Liveness>(&node_->time, std::chrono::seconds(3));
    placement_controller_ = std::make_unique<PlacementController>(
        node_->runtime,
        PlacementController::Parts{.host = &node_->host,
                                   .view = &node_->view,
                                   .liveness = liveness_.get(),
                                   .meta = &node_->meta},
        MembershipTiming());
  }
  void Settle(uint64_t group) {
    placement_controller_->OnSettled(GroupId(group), /*placement_epoch=*/4, {ReplicaId(13)});
  }
  void Run() { node_->time.RunFor(std::chrono::seconds(1)); }

  std::unique_ptr<fakes::TestNode> node_;
  std::unique_ptr<Liveness> liveness_;
  std::unique_ptr<PlacementController> placement_controller_;
};

TEST_F(StewardTest, WhoeverLeadsTheMetaGroupIsToldOfMovesAndDamage) {
  Start(/*self=*/3);
  Settle(10);
  Run();
  node_->host.damaged = {{.replica = ReplicaId(13), .silent = true}};
  placement_controller_->ReportDamage();
  const auto sent = node_->network.Take();
  ASSERT_EQ(sent.size(), 2u);
  EXPECT_EQ(sent[0].address, fakes::AddressOf(1));
  EXPECT_EQ(sent[0].envelope.membership_settled().group_id(), 10u);
  EXPECT_EQ(sent[1].address, fakes::AddressOf(1));
  EXPECT_EQ(sent[1].envelope.damage_report().silent(0), 13u);
  placement_controller_->Reconcile();
  EXPECT_TRUE(node_->host.proposed.empty()) << "that is the leader's to do";
}

// Its replicas are silent, so a damaged one elsewhere must not be rebuilt on their account.
TEST_F(StewardTest, ANodeWhoseStoreFailedDoesNotCallItsReplicasSound) {
  Start(/*self=*/3);
  placement_controller_->ReportDamage();
  node_->host.store_health = absl::ResourceExhaustedError("no space left on device");
  placement_controller_->ReportDamage();
  const auto sent = node_->network.Take();
  ASSERT_EQ(sent.size(), 2u);
  EXPECT_TRUE(sent[0].envelope.damage_report().complete());
  EXPECT_FALSE(sent[1].envelope.damage_report().complete());
}

TEST_F(StewardTest, AMoveThatIsThroughIsFinishedOnceWhileThatIsUnderWay) {
  Start(/*self=*/1);
  internal::v1::MembershipSettled settled;
  settled.set_group_id(10);
  settled.set_placement_epoch(4);
  placement_controller_->FinishMove(settled);
  placement_controller_->FinishMove(settled);
  ASSERT_EQ(node_->host.proposed.size(), 1u);
  EXPECT_EQ(node_->host.proposed[0].finish_move().group_id(), 10u);
  EXPECT_EQ(node_->host.proposed[0].finish_move().placement_epoch(), 4u);
  Run();
  Settle(10);
  Run();
  EXPECT_EQ(node_->host.proposed.size(), 2u) << "it had no effect, so it is told again";
  Settle(11);
  Run();
  EXPECT_EQ(node_->host.proposed.size(), 2u) << "nothing moves there";
}

TEST_F(StewardTest, WhatIsHeldUpIsTold) {
  Start(/*self=*/1);
  // The only replica of a partition is on a node that was drained and is dead.
  internal::v1::ClusterState state = node_->view.Get()->state();
  state.mutable_nodes(1)->mutable_node()->set_drained(true);
  state.mutable_keyspaces(0)->mutable_partitions(0)->clear_coming();
  state.mutable_keyspaces(0)->mutable_policy()->set_replicas(1);
  node_->Publish(std::move(state));
  placement_controller_->Reconcile();
  EXPECT_TRUE(node_->host.proposed.empty());
  const auto held_up = [this] { return node_->runtime.metrics->Sum("quorate_partitions_held_up"); };
  EXPECT_EQ(held_up(), 1);
  EXPECT_EQ(placement_controller_->LatestReport()->blocked->size(), 1u);
  // It would be begun now.
  liveness_->Heard(NodeId(2), /*epoch=*/5, /*ready=*/true);
  liveness_->Heard(NodeId(3), /*epoch=*/5, /*ready=*/true);
  placement_controller_->Reconcile();
  EXPECT_EQ(node_->host.proposed.size(), 1u);
  EXPECT_EQ(held_up(), 0);
  node_->host.leaders[kMetaGroup] = NodeId(3);
  placement_controller_->Reconcile();
  EXPECT_EQ(held_up(), 0) << "whoever leads tells it";
  EXPECT_EQ(placement_controller_->LatestReport(), nullptr);
}

}  // namespace
}  // namespace quorate
