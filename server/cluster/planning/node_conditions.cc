#include "server/cluster/planning/node_conditions.h"

#include <algorithm>

#include "proto/regions.h"

namespace quorate {
namespace {

const NodeObservation& Unseen() {
  static const NodeObservation unseen;
  return unseen;
}

}  // namespace

NodeConditions::NodeConditions(const internal::v1::ClusterState& state,
                               const NodeObservations& observed)
    : state_(state) {
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    const NodeId node(record.node().node_id());
    const auto seen = observed.find(node);
    const NodeObservation& observation = seen == observed.end() ? Unseen() : seen->second;
    nodes_[node] = {
        .seen = &observation,
        .drained = record.node().drained() || record.node().removed() || observation.replaced,
        .removed = record.node().removed(),
        .region = RegionOfZone(record.node().zone())};
  }
}

std::optional<uint64_t> NodeConditions::BytesOf(const kv::v1::ReplicaRef& replica) const {
  const ReplicaBytes* const sizes = ObservationOf(replica).sizes.get();
  if (sizes == nullptr) {
    return std::nullopt;
  }
  const auto found = sizes->find(replica.incarnation());
  return found == sizes->end() ? std::nullopt : std::optional(found->second);
}

uint64_t NodeConditions::BytesOf(const kv::v1::PartitionPlacement& placement) const {
  uint64_t bytes = 0;
  for (const auto* replicas : {&placement.replicas(), &placement.coming()}) {
    for (const kv::v1::ReplicaRef& replica : *replicas) {
      const auto& arrived = ObservationOf(replica).arrived;
      const auto lately = arrived.find(replica.incarnation());
      bytes = std::max(
          {bytes, BytesOf(replica).value_or(0), lately == arrived.end() ? 0 : lately->second});
    }
  }
  return bytes;
}

bool NodeConditions::IsInRegions(NodeId node, const kv::v1::KeyspacePolicy& policy) const {
  return AllowsRegion(policy, RegionOf(node));
}

std::set<NodeId> NodeConditions::FreeFor(
    const kv::v1::KeyspacePolicy& policy,
    const google::protobuf::RepeatedPtrField<kv::v1::ReplicaRef>& replicas) const {
  std::set<NodeId> free;
  for (const auto& [node, condition] : nodes_) {
    if (condition.seen->IsAvailable() && !condition.drained && IsInRegions(node, policy)) {
      free.insert(node);
    }
  }
  for (const kv::v1::ReplicaRef& replica : replicas) {
    free.erase(NodeId(replica.node_id()));
  }
  return free;
}

bool NodeConditions::HasMajority(const kv::v1::PartitionPlacement& placement,
                                 bool (NodeConditions::*test)(const kv::v1::ReplicaRef&)
                                     const) const {
  const auto passes = [&](const kv::v1::ReplicaRef& replica) { return (this->*test)(replica); };
  return 2 * std::ranges::count_if(placement.replicas(), passes) > placement.replicas_size();
}

const NodeConditions::Condition& NodeConditions::Of(NodeId node) const {
  static const Condition unknown{.seen = &Unseen()};
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? unknown : found->second;
}

}  // namespace quorate
