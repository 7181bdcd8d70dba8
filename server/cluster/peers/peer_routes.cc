#include "server/cluster/peers/peer_routes.h"

#include <algorithm>
#include <utility>

namespace quorate {
namespace {

// Both are in percent of the silence that counts as a cut. By default, a gap of 0.63 s between two
// heartbeats is late, as after one retransmission timeout of TCP, and 5.6 s without one mend a
// link.
constexpr int kLateAfterPercent = 45;
constexpr int kMendedAfterPercent = 400;

}  // namespace

void PeerRoutes::OnHeartbeat(NodeId self, NodeId from, bool is_direct, std::set<NodeId> hears) {
  if (silence_ == Duration::zero()) {
    return;
  }
  const MonotonicTime now = clock_->Now();
  const MutexLock lock(&mutex_);
  Peer& peer = peers_[from];
  const Duration gap = now - peer.heard_directly.value_or(now);
  if (is_direct) {
    peer.heard_directly = now;
    peer.on_time_since = gap > silence_ * kLateAfterPercent / 100 ? now : peer.on_time_since;
  } else {
    // Silence alone proves nothing about the link: either node may have been paused.
    peer.heard_relayed = now;
    peer.was_cut = peer.was_cut || gap > silence_;
  }
  peer.reported = now;
  peer.hears = std::move(hears);
  ChooseRelay(self, &peer, now);
}

std::vector<NodeId> PeerRoutes::Renew(NodeId self) {
  const MonotonicTime now = clock_->Now();
  std::vector<NodeId> heard;
  const MutexLock lock(&mutex_);
  ++rounds_;
  for (auto& [node, peer] : peers_) {
    ChooseRelay(self, &peer, now);
    if (!peer.heard_directly || !IsRecent(*peer.heard_directly, now)) {
      continue;
    }
    peer.was_cut = peer.was_cut && IsRecent(peer.heard_relayed, now) &&
                   *peer.heard_directly - peer.on_time_since < silence_ * kMendedAfterPercent / 100;
    if (!peer.was_cut) {
      heard.push_back(node);
    }
  }
  return heard;
}

bool PeerRoutes::Hears(NodeId listener, NodeId speaker, MonotonicTime now) const {
  const auto found = peers_.find(listener);
  return found != peers_.end() && IsRecent(found->second.reported, now) &&
         found->second.hears.contains(speaker);
}

void PeerRoutes::ChooseRelay(NodeId self, Peer* peer, MonotonicTime now) {
  const auto can_relay = [&](NodeId third) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return peer->hears.contains(third) && Hears(third, self, now);
  };
  NodeId relay;
  if (IsRecent(peer->reported, now) && !peer->hears.contains(self)) {
    // Keep the current relay, so that messages keep their order.
    const auto other = std::ranges::find_if(peer->hears, can_relay);
    relay = can_relay(peer->relay) ? peer->relay : other != peer->hears.end() ? *other : NodeId();
  }
  if (relay.IsZero() != peer->relay.IsZero()) {
    relay.IsZero() ? --relayed_ : ++relayed_;
    peer->relayed_since = now;
  }
  peer->relay = relay;
}

NodeId PeerRoutes::RelayTo(NodeId peer) const {
  if (relayed_.load(std::memory_order_relaxed) == 0) {
    return {};
  }
  const MutexLock lock(&mutex_);
  const auto found = peers_.find(peer);
  return found == peers_.end() ? NodeId() : found->second.relay;
}

NodeId PeerRoutes::HeartbeatRelayTo(NodeId self, NodeId peer) const {
  const MonotonicTime now = clock_->Now();
  const MutexLock lock(&mutex_);
  if (const auto found = peers_.find(peer);
      found != peers_.end() && IsRecent(found->second.reported, now)) {
    return found->second.relay;
  }
  std::vector<NodeId> thirds;
  for (const auto& [third, unused] : peers_) {
    if (Hears(third, self, now) && Hears(third, peer, now)) {
      thirds.push_back(third);
    }
  }
  // Try the relays in turn: a link that works in one direction may fail in the other.
  return thirds.empty() ? NodeId() : thirds[rounds_ % thirds.size()];
}

NodeId PeerRoutes::LastingRelayTo(NodeId peer) const {
  const MonotonicTime now = clock_->Now();
  const MutexLock lock(&mutex_);
  const auto found = peers_.find(peer);
  return found == peers_.end() || IsRecent(found->second.relayed_since, now) ? NodeId()
                                                                             : found->second.relay;
}

bool PeerRoutes::IsUnheard(NodeId self) const {
  const MonotonicTime now = clock_->Now();
  const MutexLock lock(&mutex_);
  bool is_missed = false;
  for (const auto& [node, peer] : peers_) {
    if (Hears(node, self, now)) {
      return false;
    }
    is_missed |= IsRecent(peer.reported, now) && !peer.hears.empty();
  }
  return is_missed;
}

bool PeerRoutes::IsIsolated() const {
  const MonotonicTime now = clock_->Now();
  const MutexLock lock(&mutex_);
  return silence_ != Duration::zero() && std::ranges::none_of(peers_, [&](const auto& each) {
           return IsRecent(each.second.reported, now);
         });
}

size_t PeerRoutes::PaddingFor(NodeId self, NodeId peer) const {
  constexpr size_t kEthernetMtuBytes = 1500;
  constexpr uint64_t kEthernetEveryRounds = 8;
  constexpr size_t kJumboMtuBytes = 9216;
  constexpr uint64_t kJumboEveryRounds = 64;
  if (silence_ == Duration::zero()) {
    return 0;
  }
  const MonotonicTime now = clock_->Now();
  const MutexLock lock(&mutex_);
  // A node that is dead, or hears nobody, cannot be reached through another.
  const auto found = peers_.find(peer);
  const bool is_missed = found != peers_.end() && IsRecent(found->second.reported, now) &&
                         !found->second.hears.empty() && !found->second.hears.contains(self);
  if (rounds_ % kJumboEveryRounds == 0 || is_missed) {
    return kJumboMtuBytes;
  }
  return rounds_ % kEthernetEveryRounds == 0 ? kEthernetMtuBytes : 0;
}

}  // namespace quorate
