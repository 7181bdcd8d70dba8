#ifndef SERVER_CLUSTER_PEERS_PEER_ROUTES_H_
#define SERVER_CLUSTER_PEERS_PEER_ROUTES_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "common/mutex.h"
#include "raft/types.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Finds a third node through which to reach a peer whose direct link is cut
// (docs/decisions/0030-relay-around-a-cut-link.md). Each heartbeat names the nodes that its sender
// hears directly. Each direction is judged by itself, by the report of its receiver. It is only a
// hint: a message may take any way, or be lost.
//
// The node owns it. Thread-safe.
class PeerRoutes {
 public:
  // A link counts as cut after `silence` without a direct heartbeat. Zero turns relays off.
  PeerRoutes(const Clock* clock, Duration silence) : clock_(clock), silence_(silence) {}

  void OnHeartbeat(NodeId self, NodeId from, bool is_direct, std::set<NodeId> hears);
  // Call it before each round of heartbeats. It drops the routes that rest on old reports, and
  // returns the nodes that this one hears directly. While a detour works, a link that was cut is
  // left out until its heartbeats come on time, which they seldom do if it loses many packets.
  [[nodiscard]] std::vector<NodeId> Renew(NodeId self);

  // Returns the node through which to send, or zero to send directly.
  [[nodiscard]] NodeId RelayTo(NodeId peer) const;
  // The same for the second copy of a heartbeat, which also tries the nodes that hear a silent
  // peer. Otherwise the two ends of a link that is cut both ways would never get a report.
  [[nodiscard]] NodeId HeartbeatRelayTo(NodeId self, NodeId peer) const;
  // As RelayTo, but zero until the route has lasted. Each start of a node makes one for a moment.
  [[nodiscard]] NodeId LastingRelayTo(NodeId peer) const;
  // Returns the bytes to add to this round's heartbeat. A link with a wrong MTU passes heartbeats
  // but no data, so some fill a packet. That stalls their connection too, and from then on all do.
  [[nodiscard]] size_t PaddingFor(NodeId self, NodeId peer) const;
  // Returns whether the peers hear each other but not this node, as after its disk was rolled back.
  [[nodiscard]] bool IsUnheard(NodeId self) const;
  // Returns whether this node has not heard any peer recently.
  [[nodiscard]] bool IsIsolated() const;

 private:
  struct Peer {
    std::optional<MonotonicTime> heard_directly{};
    MonotonicTime on_time_since{};  // no direct heartbeat was late after this
    MonotonicTime heard_relayed{};
    bool was_cut = false;
    MonotonicTime reported{};
    std::set<NodeId> hears{};
    NodeId relay{};
    MonotonicTime relayed_since{};
  };

  [[nodiscard]] bool IsRecent(MonotonicTime then, MonotonicTime now) const {
    return now - then <= silence_;
  }
  // Returns whether the latest report of `listener` is recent and names `speaker`.
  [[nodiscard]] bool Hears(NodeId listener, NodeId speaker, MonotonicTime now) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ChooseRelay(NodeId self, Peer* peer, MonotonicTime now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Clock* const clock_;
  const Duration silence_;
  // The number of peers with a relay, so that sending takes no lock while all links are whole.
  std::atomic<size_t> relayed_ = 0;
  mutable Mutex mutex_;
  // The address book's limit on node ids bounds this map.
  std::map<NodeId, Peer> peers_ ABSL_GUARDED_BY(mutex_);
  uint64_t rounds_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_PEERS_PEER_ROUTES_H_
