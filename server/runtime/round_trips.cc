#include "server/runtime/round_trips.h"

namespace quorate {

const RoundTrips& RoundTrips::None() {
  static const auto* const none = new RoundTrips();
  return *none;
}

void RoundTrips::Record(NodeId node, Duration round_trip) {
  // Clock drift can make a short time negative.
  if (std::chrono::abs(round_trip) > kMax) {
    return;
  }
  const MutexLock lock(&mutex_);
  Peer& peer = peers_[node];
  peer.samples.push_back(std::max(round_trip, Duration::zero()) / kStep * kStep);
  if (peer.samples.size() > kSamples) {
    peer.samples.pop_front();
  }
  // A large rise that lasts is a longer path, and no noise.
  constexpr ptrdiff_t kLastingSamples = 6;
  constexpr Duration kLargeRise = 5 * kStep;
  const auto recent = peer.samples.end() - std::min(kLastingSamples, std::ssize(peer.samples));
  if (*std::min_element(recent, peer.samples.end()) >= peer.lowest + kLargeRise) {
    peer.samples.erase(peer.samples.begin(), recent);
  }
  peer.lowest = std::ranges::min(peer.samples);
}

void RoundTrips::Forget(NodeId node) {
  const MutexLock lock(&mutex_);
  peers_.erase(node);
}

Duration RoundTrips::LowestIn(const std::map<NodeId, Peer>& peers, NodeId node) {
  const auto found = peers.find(node);
  return found == peers.end() ? Duration::zero() : found->second.lowest;
}

Duration RoundTrips::To(NodeId node) const {
  const MutexLock lock(&mutex_);
  return LowestIn(peers_, node);
}

Duration RoundTrips::Longest() const {
  const MutexLock lock(&mutex_);
  Duration longest{};
  for (const auto& [node, peer] : peers_) {
    if (peer.samples.size() >= kSamples / 8) {
      longest = std::max(longest, peer.lowest);
    }
  }
  return longest;
}

}  // namespace quorate
