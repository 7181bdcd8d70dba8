// Heartbeats, and the cluster states that they bring to light.
#ifndef SERVER_CLUSTER_GOSSIP_CLUSTER_STATE_GOSSIP_H_
#define SERVER_CLUSTER_GOSSIP_CLUSTER_STATE_GOSSIP_H_

#include <cstdint>
#include <set>
#include <string>

#include "internal/v1/peer.pb.h"
#include "server/cluster/gossip/authorized_writes.h"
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

// Each heartbeat says how new its sender's state is; whoever hears of a newer one pulls it from
// there. So a state that reaches one node reaches all, whichever messages are lost. What travels
// are the changes that the asker lacks, and the whole state only where these are more, or do not
// fit.
//
// Owned by Membership; control loop only. `view`, null before there is a state, is what this node
// goes by.
class ClusterStateGossip {
 public:
  // All outlive it.
  struct Parts {
    const LocalMember* own;
    PeerMessenger* messenger;
    const AddressBook* addresses;
    const ReplicaHost* host;
    const MetaClient* meta;
    const Readiness* readiness;
    Liveness* liveness;
    StatePublisher* keeper;
    AuthorizedWrites* authorized_writes = nullptr;  // null: which access holds is not told
  };

  ClusterStateGossip(const Runtime& runtime, const Parts& parts, const MembershipTiming& timing)
      : clock_(runtime.clock), heartbeat_interval_(timing.heartbeat_interval), parts_(parts) {}

  // One to each node of `view`, and one to each address that is none of theirs.
  void SendHeartbeats(const ClusterView* view, std::set<std::string> addresses) const;
  void OnHeartbeat(const internal::v1::Envelope& envelope, const ClusterView* view);

  void PullFrom(const internal::v1::Envelope& sender, const ClusterView* view) const;
  // For a node without a state.
  void PullFromAll(const std::set<std::string>& addresses) const;
  void OnPullRequest(const internal::v1::Envelope& envelope, const ClusterView* view) const;
  void OnPullResponse(const internal::v1::Envelope& envelope) const;

 private:
  static constexpr Duration kTryAgainAfter = std::chrono::seconds(30);

  // Of all that tell of the same news one is asked, and when a heartbeat's time has passed without
  // an answer somebody else: the whole state may be large, and that one out of reach.
  [[nodiscard]] bool IsAskedFor(const internal::v1::Envelope& heartbeat, const ClusterView* view);

  const Clock* const clock_;
  const Duration heartbeat_interval_;
  const Parts parts_;
  struct {
    uint64_t known = 0;  // of the last question
    uint64_t epoch = 0;  // that whoever was asked has
    bool for_all = false;
    uint64_t node = 0;
    MonotonicTime at;
  } asked_;
  MonotonicTime next_try_{};  // for a state that was refused
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_GOSSIP_CLUSTER_STATE_GOSSIP_H_
