#include "server/quorum/placed_owners.h"

#include <memory>

#include "common/testing/manual_loops.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace quorate::testing {
namespace {

using std::chrono::seconds;
using ::testing::UnorderedElementsAre;

constexpr uint64_t kPlacedGroup = 5;
constexpr NodeId kCoordinator{4};

// Node 4 coordinates for a partition of nodes 1 to 3. It has heard of nodes 5 and 6, too.
class PlacedOwnersTest : public ::testing::Test {
 protected:
  PlacedOwnersTest() {
    Place(/*epoch=*/1);
    partition_.self = kCoordinator;
    partition_.group = kPlacedGroup;
    partition_.placement_epoch = 1;
    for (uint64_t node = 1; node <= 6; ++node) {
      if (NodeId(node) != kCoordinator) {
        liveness_.Heard(NodeId(node), /*epoch=*/1, /*ready=*/true);
      }
    }
  }

  void Place(uint64_t epoch) {
    internal::v1::ClusterState state;
    state.set_epoch(epoch);
    kv::v1::Keyspace& keyspace = *state.add_keyspaces();
    keyspace.mutable_policy()->set_replication(kv::v1::REPLICATION_QUORUM);
    keyspace.mutable_policy()->set_replicas(3);
    kv::v1::PartitionPlacement& placement = *keyspace.add_partitions();
    placement.set_group_id(kPlacedGroup);
    placement.set_epoch(epoch);
    for (uint64_t node = 1; node <= 6; ++node) {
      state.add_nodes()->mutable_node()->set_node_id(node);
      if (NodeId(node) < kCoordinator) {
        placement.add_replicas()->set_node_id(node);
        placement.mutable_replicas()->rbegin()->set_incarnation(100 + node);
      }
    }
    view_.Set(std::make_shared<ClusterView>(state, kCoordinator));
  }

  ManualScheduler time_;
  PublishedView view_;
  Liveness liveness_{&time_, seconds(3)};
  PlacedOwners owners_{/*exchange=*/nullptr, &view_, &liveness_};
  QuorumPartition partition_;
};

TEST_F(PlacedOwnersTest, WhoIsSilentStandsInForNobodyButTheCoordinatorItself) {
  for (uint64_t node = 1; node < kCoordinator.value(); ++node) {
    partition_.owners.push_back({.replica = ReplicaId(100 + node), .node = NodeId(node)});
  }
  EXPECT_THAT(owners_.StandIns(partition_), UnorderedElementsAre(NodeId(4), NodeId(5), NodeId(6)));
  time_.RunFor(seconds(5));
  liveness_.Heard(NodeId(6), /*epoch=*/1, /*ready=*/true);
  EXPECT_TRUE(owners_.SeemsAlive(NodeId(6)));
  EXPECT_FALSE(owners_.SeemsAlive(NodeId(5)));
  EXPECT_THAT(owners_.StandIns(partition_), UnorderedElementsAre(NodeId(4), NodeId(6)));
}

TEST_F(PlacedOwnersTest, OnlyALaterPlacementRenewsAPartition) {
  EXPECT_FALSE(owners_.Renewed(partition_));
  Place(/*epoch=*/2);
  const auto renewed = owners_.Renewed(partition_);
  ASSERT_TRUE(renewed);
  EXPECT_EQ(renewed->placement_epoch, 2u);
  EXPECT_EQ(renewed->owners.size(), 3u);
}

}  // namespace
}  // namespace quorate::testing
