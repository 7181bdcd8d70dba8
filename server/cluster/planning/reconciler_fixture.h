// A cluster state, how its nodes look, and what groups do about their moves: for tests of what the
// reconciler makes of it.
#ifndef SERVER_CLUSTER_PLANNING_RECONCILER_FIXTURE_H_
#define SERVER_CLUSTER_PLANNING_RECONCILER_FIXTURE_H_

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "fmt/format.h"
#include "gtest/gtest.h"
#include "server/cluster/planning/reconciler.h"
#include "server/cluster/planning/step_list.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {

class ReconcilerTest : public ::testing::Test {
 protected:
  using ClusterCommand = internal::v1::ClusterCommand;
  using PartitionPlacement = kv::v1::PartitionPlacement;

  // `nodes` nodes, all alive, and a keyspace of `partitions` partitions on nodes 1 to 3.
  void Begin(uint64_t nodes, uint32_t partitions = 0) {
    for (uint64_t id = 1; id <= nodes; ++id) {
      AddNode(id);
    }
    if (partitions > 0) {
      AddKeyspace("orders", std::vector<Nodes>(partitions, {1, 2, 3}));
    }
  }

  using Nodes = std::vector<uint64_t>;

  void AddNode(uint64_t id, const std::string& zone = "") {
    ClusterCommand command;
    internal::v1::NodeRecord* record = id == 1 ? command.mutable_init()->mutable_first_node()
                                               : command.mutable_upsert_node()->mutable_node();
    record->set_disk_id(std::string(kIdBytes, static_cast<char>('a' + id)));
    record->mutable_node()->set_peer_address(fmt::format("node-{}:1", id));
    record->mutable_node()->set_weight(1);
    record->mutable_node()->set_zone(zone);
    if (id == 1) {
      command.mutable_init()->set_cluster_id(std::string(kIdBytes, 'C'));
      command.mutable_init()->set_meta_incarnation(1);
    }
    Apply(command);
    Sight(id) = {.alive = true, .reported = true};
  }
  // On these nodes.
  void AddKeyspace(const std::string& name, const std::vector<Nodes>& partitions) {
    ClusterCommand command;
    command.mutable_create_keyspace()->set_planned_epoch(state_.epoch());
    kv::v1::Keyspace* keyspace = command.mutable_create_keyspace()->mutable_keyspace();
    keyspace->set_name(name);
    keyspace->mutable_policy()->set_partitions(static_cast<uint32_t>(partitions.size()));
    keyspace->mutable_policy()->set_replicas(static_cast<uint32_t>(partitions.front().size()));
    for (const Nodes& nodes : partitions) {
      PartitionPlacement* partition = keyspace->add_partitions();
      for (const uint64_t node : nodes) {
        partition->add_replicas()->set_node_id(node);
      }
    }
    Apply(command);
  }

  NodeObservation& Sight(uint64_t node_id) { return sights_[NodeId(node_id)]; }
  void Lose(uint64_t node_id) { Sight(node_id) = {.gone = true}; }
  void Apply(const ClusterCommand& command) {
    const absl::Status status = ApplyClusterCommand(&state_, command);
    ASSERT_TRUE(status.ok()) << status << command.DebugString();
  }
  void Drain(uint64_t node_id, bool remove = false) {
    ClusterCommand command;
    command.mutable_set_node_state()->set_node_id(node_id);
    command.mutable_set_node_state()->set_drained(true);
    command.mutable_set_node_state()->set_removed(remove);
    Apply(command);
  }
  // What the group's leader and its node do.
  void Finish(uint64_t group_id) {
    const PartitionPlacement placement = PlacementOf(state_, group_id).value();
    ClusterCommand command;
    command.mutable_finish_move()->set_group_id(group_id);
    command.mutable_finish_move()->set_placement_epoch(placement.epoch());
    std::vector<uint64_t> voters;
    for (const kv::v1::ReplicaRef& replica : placement.coming()) {
      voters.push_back(replica.incarnation());
    }
    std::sort(voters.begin(), voters.end());
    command.mutable_finish_move()->mutable_voters()->Add(voters.begin(), voters.end());
    Apply(command);
  }
  // The partition goes on from that one of its replicas. Returns its group.
  uint64_t Recover(size_t partition, int replica) {
    const PartitionPlacement before = Partitions()[partition];
    ClusterCommand command;
    command.mutable_recover_partition()->set_group_id(before.group_id());
    command.mutable_recover_partition()->set_survivor(before.replicas(replica).incarnation());
    command.mutable_recover_partition()->set_placement_epoch(before.epoch());
    Apply(command);
    return before.group_id();
  }
  std::vector<ClusterCommand> Step() {
    std::vector<ClusterCommand> steps = NextSteps(state_, sights_);
    for (const ClusterCommand& step : steps) {
      Apply(step);
    }
    return steps;
  }
  // Steps and moves until nothing is left to do.
  void Run() {
    for (int round = 0; round < 1000; ++round) {
      const bool stepped = !Step().empty();
      std::vector<uint64_t> open;
      if (state_.meta_coming_size() > 0) {
        open.push_back(0);
      }
      for (const PartitionPlacement& placement : Partitions()) {
        if (placement.coming_size() > 0) {
          open.push_back(placement.group_id());
        }
      }
      for (const uint64_t group : open) {
        Finish(group);
      }
      if (!stepped && open.empty()) {
        return;
      }
    }
    ADD_FAILURE() << "the reconciler does not come to rest";
  }

  [[nodiscard]] std::vector<PartitionPlacement> Partitions() const {
    std::vector<PartitionPlacement> all;
    for (const kv::v1::Keyspace& keyspace : state_.keyspaces()) {
      all.insert(all.end(), keyspace.partitions().begin(), keyspace.partitions().end());
    }
    return all;
  }
  [[nodiscard]] size_t HeldBy(uint64_t node_id) const {
    size_t held = 0;
    for (const PartitionPlacement& placement : Partitions()) {
      held += ReplicaOn(NodeId(node_id), placement.replicas()) == nullptr ? 0 : 1;
    }
    return held;
  }
  [[nodiscard]] Nodes MetaNodes() const {
    Nodes nodes;
    for (const kv::v1::ReplicaRef& voter : state_.meta_replicas()) {
      nodes.push_back(voter.node_id());
    }
    return nodes;
  }

  internal::v1::ClusterState state_;
  NodeObservations sights_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_PLANNING_RECONCILER_FIXTURE_H_
