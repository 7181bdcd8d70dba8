#include "server/cluster/peers/peer_states.h"

#include <utility>

#include "server/cluster/state/lineage.h"

namespace quorate {

void PeerStates::AwaitNodesOf(const ClusterView& stored) {
  const MutexLock lock(&mutex_);
  for (const internal::v1::NodeRecord& record : stored.state().nodes()) {
    if (const NodeId node(record.node().node_id());
        node != stored.self() && !record.node().removed()) {
      awaited_.insert(node);
    }
  }
}

void PeerStates::OnHeartbeat(const internal::v1::Envelope& envelope, absl::Status refusal) {
  const internal::v1::NodeHeartbeat& heartbeat = envelope.heartbeat();
  const NodeId node(envelope.from_node());
  const MutexLock lock(&mutex_);
  awaited_.erase(node);
  heard_[node] = {.at = clock_->Now(),
                  .epoch = heartbeat.epoch(),
                  .mark = heartbeat.has_mark() ? std::optional(heartbeat.mark()) : std::nullopt,
                  .leads = heartbeat.leads_meta(),
                  .refusal = std::move(refusal)};
}

bool PeerStates::HeardAllOrTimedOut() const {
  const MutexLock lock(&mutex_);
  return awaited_.empty() || IsStartupWaitOver();
}

// Compares with the current view: a peer is no longer ahead once we have adopted its state.
std::optional<PeerStates::Peer> PeerStates::Classify(const Heard& heard,
                                                     const ClusterView& view) const {
  if (clock_->Now() - heard.at > dead_after_) {
    return std::nullopt;
  }
  Peer peer{.line = heard.mark ? heard.mark->line() : 0,
            .led = heard.leads ? std::optional(heard.at) : std::nullopt};
  if (heard.epoch > view.epoch()) {
    peer.refusal = heard.refusal;
    peer.relation = heard.refusal.ok() ? Relation::kAhead : Relation::kOther;
  } else if (heard.mark && IsOutsideDescent(*heard.mark, view.state())) {
    peer.relation = Relation::kOther;
  }
  return peer;
}

std::map<NodeId, PeerStates::Peer> PeerStates::All(const ClusterView& view) const {
  std::map<NodeId, Peer> peers;
  const MutexLock lock(&mutex_);
  for (const auto& [node, heard] : heard_) {
    if (auto peer = Classify(heard, view)) {
      peers.emplace(node, *std::move(peer));
    }
  }
  return peers;
}

std::optional<PeerStates::Peer> PeerStates::Of(NodeId node, const ClusterView& view) const {
  const MutexLock lock(&mutex_);
  const auto found = heard_.find(node);
  return found == heard_.end() ? std::nullopt : Classify(found->second, view);
}

}  // namespace quorate
