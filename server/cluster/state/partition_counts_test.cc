#include "server/cluster/state/partition_counts.h"

#include "gtest/gtest.h"

namespace quorate {
namespace {

TEST(PartitionCountsTest, OnlyReplicasOnLiveNodesCount) {
  internal::v1::ClusterState state;
  for (uint64_t node = 1; node <= 5; ++node) {
    state.add_nodes()->mutable_node()->set_node_id(node);
  }
  state.mutable_nodes(4)->mutable_node()->set_removed(true);
  kv::v1::Keyspace* keyspace = state.add_keyspaces();
  keyspace->mutable_policy()->set_replicas(2);
  const auto add = [keyspace](uint64_t a, uint64_t b) {
    kv::v1::PartitionPlacement* placement = keyspace->add_partitions();
    placement->add_replicas()->set_node_id(a);
    placement->add_replicas()->set_node_id(b);
  };
  add(1, 2);
  add(1, 3);
  add(2, 5);
  add(3, 5);
  const PartitionsByHealth counts =
      CountPartitions(state, [](NodeId node) { return node != NodeId(3); });
  EXPECT_EQ(counts.whole, 1u);
  EXPECT_EQ(counts.short_of_some, 2u);
  EXPECT_EQ(counts.without_any, 1u) << "a removed node may run on";
}

}  // namespace
}  // namespace quorate
