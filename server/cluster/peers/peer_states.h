#ifndef SERVER_CLUSTER_PEERS_PEER_STATES_H_
#define SERVER_CLUSTER_PEERS_PEER_STATES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "absl/status/status.h"
#include "common/mutex.h"
#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/cluster/state/cluster_view.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Tracks which cluster state each peer holds, according to its heartbeats. This is the only way for
// a node to learn that its disk was rolled back, or that the cluster was recovered without it.
// Owned by MetaClient. Thread-safe.
class PeerStates {
 public:
  // How a peer's state relates to ours.
  enum class Relation : uint8_t {
    kOurs,   // the same state, or an ancestor of it
    kAhead,  // a higher epoch that we have not examined yet
    kOther,  // diverged: neither node accepts the other's state
  };
  struct Peer {
    Relation relation = Relation::kOurs;
    uint64_t line = 0;
    // The time of its last heartbeat, if that claimed to lead a working meta group.
    std::optional<MonotonicTime> led{};
    // Why this node rejected the peer's state, or OK.
    absl::Status refusal{};
  };

  PeerStates(const Clock* clock, Duration dead_after)
      : clock_(clock), dead_after_(dead_after), started_(clock->Now()) {}

  // `stored` is the state that the node loaded from disk.
  void AwaitNodesOf(const ClusterView& stored);
  void OnHeartbeat(const internal::v1::Envelope& envelope, absl::Status refusal);

  // Returns whether every node in the stored state has sent a heartbeat or timed out.
  [[nodiscard]] bool HeardAllOrTimedOut() const;
  // Returns whether any live node, even an unknown one, has had time to send a heartbeat.
  [[nodiscard]] bool IsStartupWaitOver() const { return HadTimeSince(started_); }
  [[nodiscard]] bool HadTimeSince(MonotonicTime since) const {
    return clock_->Now() - since > dead_after_;
  }
  // These return only peers with a recent heartbeat.
  [[nodiscard]] std::map<NodeId, Peer> All(const ClusterView& view) const;
  [[nodiscard]] std::optional<Peer> Of(NodeId node, const ClusterView& view) const;

 private:
  struct Heard {
    MonotonicTime at;
    uint64_t epoch = 0;
    std::optional<internal::v1::StateMark> mark;
    bool leads = false;
    absl::Status refusal;
  };

  [[nodiscard]] std::optional<Peer> Classify(const Heard& heard, const ClusterView& view) const;

  const Clock* const clock_;
  const Duration dead_after_;
  const MonotonicTime started_;
  mutable Mutex mutex_;
  // The address book's limit on node ids bounds this map.
  std::map<NodeId, Heard> heard_ ABSL_GUARDED_BY(mutex_);
  std::set<NodeId> awaited_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_PEERS_PEER_STATES_H_
