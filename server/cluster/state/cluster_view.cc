#include "server/cluster/state/cluster_view.h"

#include <algorithm>
#include <utility>

#include "common/status_macros.h"
#include "proto/error_detail.h"
#include "server/cluster/state/access.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"
#include "server/cluster/state/upgrade_rule.h"

namespace quorate {

ClusterView::ClusterView(std::shared_ptr<const SharedState> shared, NodeId self)
    : state_(std::move(shared)),
      access_(std::make_unique<const kv::v1::Access>(AccessOf(state()))),
      self_(self),
      feature_level_(FeatureLevelIn(state())) {
  for (const internal::v1::NodeRecord& node : state().nodes()) {
    nodes_[NodeId(node.node().node_id())] = &node;
  }
  for (const kv::v1::Keyspace& keyspace : state().keyspaces()) {
    if (!IsHidden(keyspace)) {
      keyspaces_[keyspace.name()] = &keyspace;
    }
  }
}

ClusterView::~ClusterView() = default;

const internal::v1::NodeRecord* ClusterView::node(NodeId node_id) const {
  const auto found = nodes_.find(node_id);
  return found == nodes_.end() ? nullptr : found->second;
}

const kv::v1::Keyspace* ClusterView::keyspace(std::string_view name) const {
  const auto found = keyspaces_.find(name);
  return found == keyspaces_.end() ? nullptr : found->second;
}

bool ClusterView::HasOwner(uint64_t group_id, uint64_t owner, uint64_t placement_epoch) const {
  const kv::v1::PartitionPlacement* placement = group(group_id).placement;
  if (placement == nullptr || placement_epoch < placement->epoch()) {
    return false;
  }
  const auto is_asked = [&](const kv::v1::ReplicaRef& replica) {
    return replica.incarnation() == owner && NodeId(replica.node_id()) == self_;
  };
  return std::any_of(placement->replicas().begin(), placement->replicas().end(), is_asked) ||
         std::any_of(placement->coming().begin(), placement->coming().end(), is_asked);
}

absl::Status PublishedView::CheckRunning() const {
  if (stopping_) {
    return MakeError(kv::v1::REASON_SHUTTING_DOWN, kv::v1::OUTCOME_NOT_DONE,
                     "the node is stopping");
  }
  if (view_ == nullptr) {
    return MakeError(kv::v1::REASON_NOT_INITIALISED, kv::v1::OUTCOME_NOT_DONE,
                     "the node belongs to no cluster yet, or is just joining one: run `kvctl init` "
                     "once, at one node");
  }
  return absl::OkStatus();
}

absl::Status PublishedView::CheckUpgraded(const ClusterView& view) const {
  return view.feature_level() >= required_level_ ? absl::OkStatus()
                                                 : AwaitsUpgrade(view.state(), required_level_);
}

absl::StatusOr<std::shared_ptr<const ClusterView>> PublishedView::Served() const {
  ASSIGN_OR_RETURN(auto view, Current());
  RETURN_IF_ERROR(CheckUpgraded(*view));
  return view;
}

absl::StatusOr<std::shared_ptr<const ClusterView>> PublishedView::Current() const {
  const MutexLock lock(&mutex_);
  RETURN_IF_ERROR(CheckRunning());
  if (unstored_ != nullptr) {
    return MakeError(kv::v1::REASON_STORE_POISONED, kv::v1::OUTCOME_NOT_DONE,
                     "the node's store has failed, and its cluster state is out of date: ask "
                     "another node");
  }
  return view_;
}

absl::StatusOr<std::shared_ptr<const ClusterView>> PublishedView::ForRouting() const {
  const MutexLock lock(&mutex_);
  RETURN_IF_ERROR(CheckRunning());
  return unstored_ != nullptr ? unstored_ : view_;
}

bool TakesHints(const ClusterView* view, uint64_t group, uint64_t placement_epoch) {
  if (view == nullptr) {
    return false;
  }
  const ClusterView::Group found = view->group(group);
  return found.placement != nullptr && IsSloppy(found.keyspace->policy()) &&
         AllowsRegion(found.keyspace->policy(),
                      RegionOfNode(view->state(), view->self().value())) &&
         placement_epoch >= found.placement->epoch();
}

}  // namespace quorate
