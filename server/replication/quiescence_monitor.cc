#include "server/replication/quiescence_monitor.h"

#include <utility>
#include <vector>

namespace quorate {

bool QuiescenceMonitor::OnHeartbeat(NodeId node, uint64_t boot, const QuietDigest& led,
                                    MonotonicTime now) {
  Peer& peer = peers_[node];
  peer.last_heard = now;
  peer.silent = false;
  if (peer.boot != boot) {
    // Its replicas have forgotten what they led, and who leads them.
    if (peer.boot != 0) {
      host_->WakeQuietWith(node);
    }
    peer.boot = boot;
    peer.differed = false;
    return false;
  }
  const bool differs = led != host_->FollowedQuietly(node);
  const bool ask = differs && peer.differed;
  // Having asked, it gives the answer time: the next heartbeat alone does not make it ask again.
  peer.differed = differs && !ask;
  return ask;
}

void QuiescenceMonitor::Tick(MonotonicTime now) {
  for (const NodeId node : host_->QuietLeaders()) {
    // A node not heard from since this one started still gets the full timeout.
    const auto [peer, first] = peers_.try_emplace(node, Peer{.last_heard = now});
    if (now - peer->second.last_heard > silence_max_) {
      host_->SuspectLeadersOn(node);
    }
  }
  size_t silent = 0;
  std::vector<NodeId> fell_silent;
  for (auto& [node, peer] : peers_) {
    if (now - peer.last_heard > silence_max_) {
      ++silent;
      if (!std::exchange(peer.silent, true)) {
        fell_silent.push_back(node);
      }
    }
  }
  if (silent >= 2) {
    for (const NodeId node : fell_silent) {
      host_->WakeQuietWith(node);
    }
  }
}

}  // namespace quorate
