#ifndef SERVER_CLUSTER_GOSSIP_CLUSTER_STATE_GOSSIP_H_
#define SERVER_CLUSTER_GOSSIP_CLUSTER_STATE_GOSSIP_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "internal/v1/peer.pb.h"
#include "server/cluster/gossip/authorized_writes.h"
#include "server/cluster/gossip/redis_leader_gossip.h"
#include "server/cluster/local_member.h"
#include "server/cluster/membership_options.h"
#include "server/cluster/meta_client.h"
#include "server/cluster/peers/address_book.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/cluster/readiness.h"
#include "server/cluster/state/cluster_view.h"
#include "server/cluster/state/state_publisher.h"
#include "server/replication/replica_host.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Sends node heartbeats and spreads the cluster state. Each heartbeat carries its sender's epoch,
// and a node that sees a newer one pulls from that sender. A state that reaches one node therefore
// reaches all, despite lost messages. A pull returns deltas, or the full state if the deltas are
// larger or do not apply.
//
// Owned by Membership; control loop only. `view` is this node's current view, or null if it has
// none.
class ClusterStateGossip {
 public:
  // These must outlive this object.
  struct Parts {
    const LocalMember* own;
    PeerMessenger* messenger;
    const AddressBook* addresses;
    const ReplicaHost* host;
    const MetaClient* meta;
    const Readiness* readiness;
    Liveness* liveness;
    StatePublisher* publisher;
    AuthorizedWrites* authorized_writes = nullptr;   // if null, no access epoch is reported
    const internal::v1::LoadReport* load = nullptr;  // if null, none is reported
    RedisLeaderGossip* redis_leaders = nullptr;      // if null, none are reported
  };

  ClusterStateGossip(const Runtime& runtime, const Parts& parts, const MembershipTiming& timing)
      : clock_(runtime.clock), heartbeat_interval_(timing.heartbeat_interval), parts_(parts) {}

  // Sends a heartbeat to each node in `view` and to each remaining address.
  void SendHeartbeats(const ClusterView* view, std::set<std::string> addresses);
  void OnHeartbeat(const internal::v1::Envelope& envelope, const ClusterView* view);

  void PullFrom(const internal::v1::Envelope& sender, const ClusterView* view) const;
  // Used by a node that has no cluster state yet.
  void PullFromAll(const std::set<std::string>& addresses) const;
  void OnPullRequest(const internal::v1::Envelope& envelope, const ClusterView* view) const;
  void OnPullResponse(const internal::v1::Envelope& envelope) const;

 private:
  static constexpr Duration kTryAgainAfter = std::chrono::seconds(30);

  // Returns true if this epoch is already being pulled, or else records a new pull. The state may
  // be large, so one peer is asked at a time, and another after a heartbeat interval without a
  // reply.
  [[nodiscard]] bool IsAlreadyPulling(const internal::v1::Envelope& heartbeat,
                                      const ClusterView* view);

  // Fills in the fields that differ between receivers, and sends the heartbeat.
  void SendHeartbeat(NodeId node_id, internal::v1::Envelope envelope);
  void MeasureRoundTrip(NodeId sender, const internal::v1::NodeHeartbeat& heartbeat);
  [[nodiscard]] uint64_t NowUs() const;

  const Clock* const clock_;
  const Duration heartbeat_interval_;
  const Parts parts_;
  struct {
    uint64_t known = 0;  // our epoch at the last pull
    uint64_t epoch = 0;  // the epoch of the peer that was asked
    bool for_all = false;
    uint64_t node = 0;
    MonotonicTime at;
  } asked_;
  // A peer's `sent_us` minus this node's time, modulo 2^64, until the next heartbeat echoes it.
  std::map<NodeId, uint64_t> echo_offsets_us_;
  MonotonicTime next_try_{};  // when to pull a rejected state again
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_GOSSIP_CLUSTER_STATE_GOSSIP_H_
