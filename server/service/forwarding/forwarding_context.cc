#include "server/service/forwarding/forwarding_context.h"

#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include "common/routing_key.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

// While a move is under way, either side may lead.
std::vector<NodeId> WithIncoming(std::vector<NodeId> nodes,
                                 const kv::v1::PartitionPlacement& placement) {
  for (const kv::v1::ReplicaRef& replica : placement.coming()) {
    if (std::ranges::count(nodes, NodeId(replica.node_id())) == 0) {
      nodes.emplace_back(replica.node_id());
    }
  }
  return nodes;
}

// Nothing is forwarded during an upgrade by a full stop. A node of an older release would serve the
// request, and its answer would be refused.
absl::StatusOr<std::shared_ptr<const ClusterView>> ViewToForwardBy(const PublishedView& published) {
  ASSIGN_OR_RETURN(auto view, published.ForRouting());
  RETURN_IF_ERROR(published.CheckUpgraded(*view));
  return view;
}

}  // namespace

std::optional<Destination> ForwardingContext::Find(std::string_view keyspace,
                                                   std::string_view key) const {
  auto view = ViewToForwardBy(*parts_.view);
  if (!view.ok()) {
    return std::nullopt;
  }
  const kv::v1::Keyspace* found = (*view)->keyspace(keyspace);
  if (found == nullptr || IsQuorum(*found)) {
    return std::nullopt;
  }
  const uint32_t partition =
      PartitionOfKey(key, RoutingRuleOf(*found), found->policy().partitions());
  return Destination{.view = *std::move(view),
                     .keyspace = found,
                     .placement = &found->partitions(static_cast<int>(partition))};
}

std::optional<Destination> ForwardingContext::Find(GroupId group) const {
  auto view = ViewToForwardBy(*parts_.view);
  const GroupPlace place = view.ok() ? (*view)->group(group.value()) : GroupPlace();
  if (place.keyspace == nullptr) {
    return std::nullopt;
  }
  return Destination{
      .view = *std::move(view), .keyspace = place.keyspace, .placement = place.placement};
}

LeaderSearch::Step ForwardingContext::Next(const Destination& destination, LeaderSearch* search,
                                           bool any_replica) {
  std::atomic<uint64_t>& named = leader_hints_[destination.group().value() % kLeaderHints];
  if (const NodeId leader = LeaderNamedIn(search->refusal()); !leader.IsZero()) {
    named.store(leader.value(), std::memory_order_relaxed);
  }
  std::vector<NodeId> nodes = NodesThatServe(*destination.placement, any_replica);
  // Incoming replicas stay last for a read, since they may be far behind.
  const size_t current = nodes.size();
  nodes = WithIncoming(std::move(nodes), *destination.placement);
  const auto preferred = std::span(nodes).first(any_replica ? current : nodes.size());
  std::ranges::rotate(preferred,
                      std::ranges::find(preferred, NodeId(named.load(std::memory_order_relaxed))));
  if (any_replica) {
    parts_.round_trips->SortNearestFirst(preferred);
  }
  return search->Next(
      nodes, [this](NodeId node) { return parts_.client->Reaches(node); }, parts_.clock->Now());
}

absl::Status ForwardingContext::NotFound(const Destination& destination,
                                         const LeaderSearch& search) const {
  std::string silent;
  const kv::v1::PartitionPlacement& placement = *destination.placement;
  for (const NodeId node :
       WithIncoming(NodesThatServe(placement, /*weak_read=*/false), placement)) {
    if (!parts_.client->Reaches(node)) {
      silent += fmt::format("; node {} is out of reach", node.value());
    }
  }
  kv::v1::ErrorDetail detail = DetailOf(search.refusal()).value_or(kv::v1::ErrorDetail());
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  // No node was reachable, or the last one has not learned of the keyspace yet.
  if (search.refusal().ok() || detail.reason() == kv::v1::REASON_KEYSPACE_NOT_FOUND) {
    detail.set_reason(kv::v1::REASON_NO_LEADER);
  }
  std::string last;
  if (detail.reason() == kv::v1::REASON_NOT_LEADER && detail.leader().node_id() != 0) {
    last =
        fmt::format("; a follower names node {} as its leader, which may be out of date; try again",
                    detail.leader().node_id());
  } else if (!search.refusal().ok()) {
    last = "; last error: " + std::string(search.refusal().message());
  }
  return MakeError(detail,
                   fmt::format("node {} found no node that serves partition {} of {}{}{}",
                               destination.view->self().value(), destination.placement->partition(),
                               destination.keyspace->name(), silent, last));
}

absl::Status ForwardingContext::Aborted() const {
  const auto view = parts_.view->ForRouting();
  return view.ok()
             ? MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE,
                         "the keyspace was dropped, or the request cancelled, during forwarding")
             : view.status();
}

}  // namespace quorate
