// How disks and sizes get from the gauge to the steward, and when that looks at all partitions.
#include <memory>

#include "gtest/gtest.h"
#include "server/cluster/controllers/disk_gauge.h"
#include "server/cluster/controllers/placement_controller.h"
#include "server/cluster/state/state_lookup.h"
#include "server/cluster/test_node.h"

namespace quorate {
namespace {

// Two partitions have their one replica on node 2, of 60 GiB each. Node 1 leads the meta group.
// Volumes have 1,000 GiB.
class StewardDisksTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kGibibyte = uint64_t{1} << 30;

  void Start(uint64_t self) {
    node_ = std::make_unique<fakes::TestNode>(self);
    node_->runtime.background = &node_->disk;
    node_->Publish(/*epoch=*/5, /*nodes=*/2);
    state_ = node_->view.Get()->state();
    kv::v1::Keyspace& keyspace = *state_.add_keyspaces();
    keyspace.mutable_policy()->set_replicas(1);
    for (uint32_t partition = 0; partition < 2; ++partition) {
      kv::v1::PartitionPlacement& placement = *keyspace.add_partitions();
      placement.set_partition(partition);
      placement.set_group_id(10 + partition);
      placement.add_replicas()->set_node_id(2);
      placement.mutable_replicas(0)->set_incarnation(20 + partition);
    }
    node_->Publish(state_);
    node_->host.leaders[kMetaGroup] = NodeId(1);
    liveness_ = std::make_unique<Liveness>(&node_->time, std::chrono::seconds(3));
    gauge_ = std::make_unique<DiskGauge>(
        node_->runtime,
        DiskGauge::Parts{.host = &node_->host,
                         .view = &node_->view,
                         .liveness = liveness_.get(),
                         .space = nullptr},
        DiskGauge::Disk{.folder = node_->folder.Sub("log"),
                        .bytes_of = [](ReplicaId replica) { return replica.value(); }});
    placement_controller_ = std::make_unique<PlacementController>(
        node_->runtime,
        PlacementController::Parts{.host = &node_->host,
                                   .view = &node_->view,
                                   .liveness = liveness_.get(),
                                   .meta = &node_->meta,
                                   .gauge = self == 1 ? nullptr : gauge_.get()},
        MembershipTiming());
  }
  void Drain() {
    state_.mutable_nodes(1)->mutable_node()->set_drained(true);
    node_->Publish(state_);
  }
  void TellSizes() {
    internal::v1::Envelope envelope = fakes::TestNode::From(2);
    *envelope.mutable_damage_report()->mutable_sizes() =
        EncodeReplicaSizes({{20, 60 * kGibibyte}, {21, 60 * kGibibyte}});
    placement_controller_->OnDamageReport(envelope);
    envelope.set_from_node(1);
    envelope.mutable_damage_report()->mutable_sizes()->Clear();
    placement_controller_->OnDamageReport(envelope);
  }
  // So many heartbeats at node 1; each time a little less is free.
  void Beat(int times, uint64_t used) {
    for (; times > 0; --times) {
      liveness_->Heard(NodeId(2), /*epoch=*/5, /*ready=*/true);
      for (const uint64_t node : {1, 2}) {
        liveness_->SetDisk(NodeId(node), {.total_bytes = 1000 * kGibibyte,
                                          .free_bytes = (1000 - used) * kGibibyte - ++beats_});
      }
      placement_controller_->Reconcile();
      node_->time.RunFor(MembershipTiming().heartbeat_interval);
    }
  }
  // So many heartbeats at node 2; how often sizes were told.
  int SizesToldIn(int beats) {
    int told = 0;
    for (; beats > 0; --beats) {
      gauge_->Tick();
      placement_controller_->ReportDamage();
      node_->time.RunFor(MembershipTiming().heartbeat_interval);
      for (const auto& sent : node_->network.Take()) {
        told += sent.envelope.damage_report().sizes().bytes_size() == 2 ? 1 : 0;
      }
    }
    return told;
  }
  [[nodiscard]] double Looks() const {
    return node_->runtime.metrics->Sum("quorate_reconciler_looks_total");
  }

  std::unique_ptr<fakes::TestNode> node_;
  internal::v1::ClusterState state_;
  std::unique_ptr<Liveness> liveness_;
  std::unique_ptr<DiskGauge> gauge_;
  std::unique_ptr<PlacementController> placement_controller_;
  uint64_t beats_ = 0;
};

TEST_F(StewardDisksTest, SizesAreToldSeldomAndAtOnceToANewLeader) {
  Start(/*self=*/2);
  EXPECT_EQ(SizesToldIn(2), 1);
  EXPECT_EQ(gauge_->sizes()->at(21), 21u);
  EXPECT_EQ(SizesToldIn(60), 3);
  node_->Publish(/*epoch=*/5, /*nodes=*/3);
  node_->host.leaders[kMetaGroup] = NodeId(3);
  EXPECT_EQ(SizesToldIn(1), 1);
}

TEST_F(StewardDisksTest, TheGaugeTellsOfTheVolumeAndOfAFailedStore) {
  Start(/*self=*/2);
  SizesToldIn(1);
  EXPECT_GT(liveness_->DiskOf(NodeId(2)).total_bytes, 0u);
  EXPECT_FALSE(liveness_->DiskOf(NodeId(2)).failed);
  node_->host.store_health = absl::ResourceExhaustedError("no space left on device");
  gauge_->Tick();
  EXPECT_TRUE(liveness_->DiskOf(NodeId(2)).failed) << "without waiting for the disk";
  internal::v1::Envelope heartbeat = fakes::TestNode::From(1);
  heartbeat.mutable_heartbeat()->mutable_disk()->set_failed(true);
  gauge_->OnHeartbeat(heartbeat);
  EXPECT_TRUE(liveness_->DiskOf(NodeId(1)).failed);
  heartbeat.mutable_heartbeat()->clear_disk();
  gauge_->OnHeartbeat(heartbeat);
  EXPECT_EQ(liveness_->DiskOf(NodeId(1)), ReportedDisk()) << "started again, and not measured yet";
}

TEST_F(StewardDisksTest, ANewLeaderAwaitsNoSizesFromAFailedStore) {
  Start(/*self=*/1);
  liveness_->Heard(NodeId(2), /*epoch=*/5, /*ready=*/true);
  for (const bool failed : {false, true}) {
    liveness_->SetDisk(NodeId(2), {.total_bytes = kGibibyte, .failed = failed});
    placement_controller_->Reconcile();
    EXPECT_EQ(placement_controller_->LatestReport() != nullptr, failed);
  }
}

TEST_F(StewardDisksTest, AtRestFreeBytesThatChangeCauseNoLook) {
  Start(/*self=*/1);
  TellSizes();
  Beat(40, /*used=*/100);
  TellSizes();
  Beat(40, /*used=*/900);
  EXPECT_EQ(Looks(), 1);
}

TEST_F(StewardDisksTest, WhatWaitsForRoomIsLookedAtSeldomAndBeginsOnceThereIsSome) {
  Start(/*self=*/1);
  TellSizes();
  Drain();
  Beat(40, /*used=*/790);
  EXPECT_EQ(Looks(), 4);
  EXPECT_TRUE(node_->host.proposed.empty());
  Beat(1, /*used=*/700);
  EXPECT_EQ(node_->host.proposed.size(), 1u);
}

TEST_F(StewardDisksTest, ANewLeaderWaitsForSizesButNotForLong) {
  Start(/*self=*/1);
  Drain();
  Beat(24, /*used=*/790);
  EXPECT_EQ(placement_controller_->LatestReport(), nullptr);
  EXPECT_TRUE(node_->host.proposed.empty());
  Beat(1, /*used=*/790);
  EXPECT_EQ(node_->host.proposed.size(), 2u);
}

TEST_F(StewardDisksTest, WhoLeadsAgainSoonStillKnowsTheSizes) {
  Start(/*self=*/1);
  TellSizes();
  Drain();
  Beat(1, /*used=*/790);
  node_->host.leaders[kMetaGroup] = NodeId(2);
  Beat(2, /*used=*/790);
  node_->host.leaders[kMetaGroup] = NodeId(1);
  Beat(30, /*used=*/790);
  EXPECT_TRUE(node_->host.proposed.empty());
}

TEST_F(StewardDisksTest, WhatHasJustArrivedKeepsItsRoomUntilItIsMeasured) {
  Start(/*self=*/1);
  TellSizes();
  kv::v1::PartitionPlacement& moved = *state_.mutable_keyspaces(0)->mutable_partitions(0);
  moved.add_coming()->set_node_id(1);
  moved.mutable_coming(0)->set_incarnation(22);
  Drain();
  Beat(1, /*used=*/700);
  internal::v1::MembershipSettled settled;
  settled.set_group_id(10);
  placement_controller_->FinishMove(settled);
  *moved.mutable_replicas() = moved.coming();
  moved.clear_coming();
  node_->Publish(state_);
  Beat(2, /*used=*/700);
  ASSERT_EQ(node_->host.proposed.size(), 1u);
  EXPECT_TRUE(node_->host.proposed[0].has_finish_move());
}

}  // namespace
}  // namespace quorate
