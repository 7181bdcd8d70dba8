// Who leads the meta group, and the way there.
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

// The cluster state is changed where its group is led, and most nodes have no replica of that
// group: they go by what heartbeats say. All of it is a hint, so whoever tells the leader something
// tells it again until the state shows it.
//
// All changes are proposed through it: it signs them (state/lineage.h), and holds them back where
// they would begin a second history.
//
// Owned by the node. Any thread.
class MetaClient {
 public:
  // All outlive it.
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

  // The node starts with this state from its disk.
  void Start(const ClusterView& stored) { peers_.AwaitNodesOf(stored); }

  // The leader's node as far as known here; zero: unknown.
  [[nodiscard]] NodeId leader() const;
  // By the group's own replica here, not by hearsay.
  [[nodiscard]] bool IsLedHere() const;
  // To the leader, if one is known and it is not this node.
  void Tell(internal::v1::Envelope envelope) const;

  // Another node says what it holds, and whom it takes for the leader. `refusal`: why this node did
  // not take that state.
  void OnHeartbeat(const internal::v1::Envelope& envelope, absl::Status refusal = {});

  // As ReplicaHost::ProposeCluster.
  void Propose(internal::v1::ClusterCommand command, MonotonicTime deadline,
               absl::AnyInvocable<void(absl::Status)> done) const;
  // This node leads, hears a majority of the voters, and nothing keeps it from making changes.
  [[nodiscard]] bool CanChange() const;
  // Of the meta group's voters, this node counted.
  [[nodiscard]] bool HearsMajority(const ClusterView& view) const;
  // The last change that was judged here, in this life, found the meta group no older than what
  // this node holds. One that changes nothing tells that, too.
  [[nodiscard]] bool IsProven() const { return proof_ == Proof::kSound; }
  // What only an operator mends: this node's state, or its meta group's, is not the cluster's.
  [[nodiscard]] std::optional<NodeReadiness::Cause> Estrangement() const;

  [[nodiscard]] bool IsOfOtherHistory(NodeId node) const;
  [[nodiscard]] const PeerStates& peers() const { return peers_; }
  // Of the changes that this life of the node proposes; not 0.
  [[nodiscard]] uint64_t origin() const;

 private:
  enum class Proof : uint8_t { kNone, kSound, kWentBack };

  [[nodiscard]] bool IsBelieved(const internal::v1::Envelope& heartbeat) const;
  // Why no change is proposed here now; empty: they are.
  [[nodiscard]] std::string HeldBackBy(const ClusterView& view) const;

  ReplicaHost* const host_;
  PeerMessenger* const messenger_;
  const PublishedView* const view_;
  PeerStates peers_;
  std::atomic<NodeId> heard_{};
  mutable std::atomic<Proof> proof_ = Proof::kNone;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_META_CLIENT_H_
