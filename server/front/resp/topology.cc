#include "server/front/resp/topology.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "common/address.h"
#include "common/encoding.h"
#include "common/random.h"

namespace quorate::resp {
namespace {

const kv::v1::PartitionPlacement& PlacementAt(const kv::v1::Keyspace& keyspace,
                                              uint32_t partition) {
  return std::cmp_less(partition, keyspace.partitions_size())
             ? keyspace.partitions(static_cast<int>(partition))
             : kv::v1::PartitionPlacement::default_instance();
}

NodeId KnownLeader(const Port& port, const kv::v1::Keyspace& keyspace, uint32_t partition) {
  const auto& leader_of = port.options().node.leader_of;
  return leader_of ? leader_of(GroupId(PlacementAt(keyspace, partition).group_id())) : NodeId();
}

bool IsLiveNode(const Port& port, uint64_t node_id) {
  return !port.options().node.is_alive || port.options().node.is_alive(NodeId(node_id));
}

}  // namespace

Topology::Topology(const Port& port, const ClusterView& view, const kv::v1::Keyspace& keyspace,
                   bool is_own)
    : port_(port), keyspace_(keyspace) {
  std::vector<const kv::v1::Node*> others;
  for (const internal::v1::NodeRecord& record : view.state().nodes()) {
    const kv::v1::Node& node = record.node();
    if (!node.resp_address().empty() && !node.removed() && IsLiveNode(port, node.node_id())) {
      (node.resp_keyspace() == keyspace.name() ? nodes_ : others).push_back(&node);
    }
  }
  // This client has named the keyspace as its user, and will do so at any port.
  if (nodes_.empty() && is_own && port.options().keyspace != keyspace.name()) {
    nodes_ = std::move(others);
  }
}

const kv::v1::Node* Topology::MasterOf(uint32_t partition) const {
  const NodeId leader = KnownLeader(port_, keyspace_, partition);
  const auto& replicas = PlacementAt(keyspace_, partition).replicas();
  // The first replica is the preferred leader. The hash spreads the rest, and changes little.
  const auto rank = [&](const kv::v1::Node* node) {
    const auto replica = std::find_if(replicas.begin(), replicas.end(), [node](const auto& each) {
      return each.node_id() == node->node_id();
    });
    return std::tuple(NodeId(node->node_id()) != leader, replica - replicas.begin(),
                      MixSeed(partition, node->node_id()));
  };
  return nodes_.empty() ? nullptr : std::ranges::min(nodes_, {}, rank);
}

bool Topology::IsDown(uint32_t partition) const {
  const auto& replicas = PlacementAt(keyspace_, partition).replicas();
  const auto is_live = [this](const auto& replica) { return IsLiveNode(port_, replica.node_id()); };
  return KnownLeader(port_, keyspace_, partition).IsZero() &&
         2 * std::count_if(replicas.begin(), replicas.end(), is_live) <= replicas.size();
}

const kv::v1::Node* MasterOf(const Port& port, const ClusterView& view,
                             const kv::v1::Keyspace& keyspace, uint32_t partition) {
  return Topology(port, view, keyspace).MasterOf(partition);
}

const kv::v1::Node* RedirectOf(const Port& port, const ClusterView& view,
                               const kv::v1::Keyspace& keyspace, uint32_t partition) {
  const NodeId leader = KnownLeader(port, keyspace, partition);
  const kv::v1::Node* const master =
      leader == view.self() ? nullptr : MasterOf(port, view, keyspace, partition);
  return master != nullptr && NodeId(master->node_id()) == leader ? master : nullptr;
}

// Redis puts no brackets around an IPv6 address.
std::string EndpointOf(const kv::v1::Node& node) {
  const HostAndPort address = HostAndPortOf(node.resp_address());
  return fmt::format("{}:{}", address.host, address.port);
}

std::string RedisIdOf(const ClusterView& view, uint64_t node_id) {
  return fmt::format("{:08x}{:0>32}", node_id, ToHex(view.state().cluster_id()));
}

}  // namespace quorate::resp
