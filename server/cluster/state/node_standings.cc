#include "server/cluster/state/node_standings.h"

#include <algorithm>

namespace quorate {
namespace {

const NodeSight& Unseen() {
  static const NodeSight unseen;
  return unseen;
}

}  // namespace

NodeStandings::NodeStandings(const internal::v1::ClusterState& state, const NodeSights& sights) {
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    const NodeId node(record.node().node_id());
    const auto sight = sights.find(node);
    nodes_[node] = {.sight = sight == sights.end() ? &Unseen() : &sight->second,
                    .drained = record.node().drained() || record.node().removed(),
                    .removed = record.node().removed()};
  }
}

std::optional<uint64_t> NodeStandings::BytesOf(const kv::v1::ReplicaRef& replica) const {
  const ReplicaBytes* const sizes = SightOf(replica).sizes.get();
  if (sizes == nullptr) {
    return std::nullopt;
  }
  const auto found = sizes->find(replica.incarnation());
  return found == sizes->end() ? std::nullopt : std::optional(found->second);
}

size_t NodeStandings::CountFreeFor(
    const google::protobuf::RepeatedPtrField<kv::v1::ReplicaRef>& replicas) const {
  const auto is_free = [&replicas](const auto& node) {
    return node.second.sight->alive && !node.second.drained &&
           std::none_of(replicas.begin(), replicas.end(), [&node](const auto& replica) {
             return replica.node_id() == node.first.value();
           });
  };
  return static_cast<size_t>(std::count_if(nodes_.begin(), nodes_.end(), is_free));
}

const NodeStandings::Standing& NodeStandings::Of(NodeId node) const {
  static const Standing unknown{.sight = &Unseen()};
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? unknown : found->second;
}

}  // namespace quorate
