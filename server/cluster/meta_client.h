#ifndef SERVER_CLUSTER_META_CLIENT_H_
#define SERVER_CLUSTER_META_CLIENT_H_

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/cluster/membership_options.h"
#include "server/cluster/node_readiness.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/cluster/peers/peer_states.h"
#include "server/cluster/state/cluster_view.h"
#include "server/replication/replica_host.h"

namespace quorate {

// Tracks the meta group's leader, sends it reports, and proposes cluster state changes. Most nodes
// have no meta replica and learn the leader from heartbeats. That is only a hint, so callers must
// repeat a report until the cluster state reflects it.
//
// All changes are proposed through this class. It stamps them with their origin (state/lineage.h)
// and rejects those that would fork the state's history.
//
// Owned by the node. Thread-safe.
class MetaClient {
 public:
  // These must outlive this object.
  struct Parts {
    const Clock* clock;
    ReplicaHost* host;
    PeerMessenger* messenger;
    const PublishedView* view;
  };

  MetaClient(const Parts& parts, const MembershipTiming& timing)
      : host_(parts.host),
        messenger_(parts.messenger),
        view_(parts.view),
        peers_(parts.clock, timing.dead_after) {}

  // `stored` is the state that the node loaded from disk.
  void Start(const ClusterView& stored) { peers_.AwaitNodesOf(stored); }

  // Returns the presumed leader, or zero if it is unknown.
  [[nodiscard]] NodeId leader() const;
  // Consults only the local meta replica, not heartbeats.
  [[nodiscard]] bool IsLedHere() const;
  // Sends to the leader. Does nothing if the leader is unknown or is this node.
  void SendToLeader(internal::v1::Envelope envelope) const;

  // Records a peer's state and leader hint. `refusal` is why we rejected that state, if we did.
  void OnHeartbeat(const internal::v1::Envelope& envelope, absl::Status refusal = {});

  // Fails if the command must wait until older nodes are upgraded (state/upgrade_rule.h).
  [[nodiscard]] absl::Status CheckUpgradeAllows(const ClusterView& view,
                                                const internal::v1::ClusterCommand& command) const;
  // Has the contract of ReplicaHost::ProposeCluster.
  void Propose(internal::v1::ClusterCommand command, MonotonicTime deadline,
               absl::AnyInvocable<void(absl::Status)> done) const;
  // Returns whether this node leads, hears from a majority of voters, and may propose changes.
  [[nodiscard]] bool CanChange() const;
  // Counts the meta group's voters, including this node if it is one.
  [[nodiscard]] bool HearsMajority(const ClusterView& view) const;
  // Returns whether the last decided proposal of this process showed the meta group to be at least
  // as new as this node's state. A proposal that changes nothing shows that too.
  [[nodiscard]] bool IsProven() const { return proof_ == Proof::kSound; }
  // Reports that this node or its meta group diverged from the cluster. Only an operator can fix
  // it.
  [[nodiscard]] std::optional<NodeReadiness::Cause> Divergence() const;

  [[nodiscard]] bool HasDiverged(NodeId node) const;
  [[nodiscard]] const PeerStates& peers() const { return peers_; }
  // Returns the nonzero id that marks this process's proposals.
  [[nodiscard]] uint64_t origin() const;

 private:
  enum class Proof : uint8_t { kNone, kSound, kWentBack };

  [[nodiscard]] bool IsFirstHand(const internal::v1::Envelope& heartbeat) const;
  // Returns why proposals are blocked, or an empty string.
  [[nodiscard]] std::string WhyBlocked(const ClusterView& view) const;

  ReplicaHost* const host_;
  PeerMessenger* const messenger_;
  const PublishedView* const view_;
  PeerStates peers_;
  std::atomic<NodeId> heard_{};
  mutable std::atomic<Proof> proof_ = Proof::kNone;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_META_CLIENT_H_
