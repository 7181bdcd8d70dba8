// Which cluster states the other nodes hold, as their heartbeats tell.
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

// Nothing on a disk tells that it went back in time, or that its cluster has been recovered without
// it: only what others hold does. Owned by MetaClient. Any thread.
class PeerStates {
 public:
  // Of a peer's state to this node's.
  enum class Kinship : uint8_t {
    kOurs,   // the same, or one that it comes from
    kAhead,  // of a higher epoch, and not looked at yet
    kOther,  // of another history: neither node takes the other's
  };
  struct Peer {
    Kinship kinship = Kinship::kOurs;
    uint64_t line = 0;
    // Its version knows descents, or it has no state.
    bool tells_descent = true;
    // When it said that it leads a meta group that can make changes, if it did so last.
    std::optional<MonotonicTime> led{};
    // Why this node did not take its state; OK: it has not refused it.
    absl::Status refusal{};
  };

  PeerStates(const Clock* clock, Duration dead_after)
      : clock_(clock), dead_after_(dead_after), started_(clock->Now()) {}

  // The node starts with this state from its disk.
  void AwaitNodesOf(const ClusterView& stored);
  void OnHeartbeat(const internal::v1::Envelope& envelope, absl::Status refusal);

  // Each node of the stored state was heard, or has had the time for it.
  [[nodiscard]] bool HaveSpoken() const;
  // The same of any node, known here or not.
  [[nodiscard]] bool HadTimeToSpeak() const { return HadTimeSince(started_); }
  [[nodiscard]] bool HadTimeSince(MonotonicTime since) const {
    return clock_->Now() - since > dead_after_;
  }
  // Those that were heard lately.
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

  [[nodiscard]] std::optional<Peer> Judge(const Heard& heard, const ClusterView& view) const;

  const Clock* const clock_;
  const Duration dead_after_;
  const MonotonicTime started_;
  mutable Mutex mutex_;
  // No more than the address book admits.
  std::map<NodeId, Heard> heard_ ABSL_GUARDED_BY(mutex_);
  std::set<NodeId> awaited_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_PEERS_PEER_STATES_H_
