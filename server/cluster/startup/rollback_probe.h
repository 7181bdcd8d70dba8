#ifndef SERVER_CLUSTER_STARTUP_ROLLBACK_PROBE_H_
#define SERVER_CLUSTER_STARTUP_ROLLBACK_PROBE_H_

#include <set>

#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/cluster/local_member.h"
#include "server/cluster/peers/address_book.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/cluster/state/cluster_view.h"
#include "server/replication/replica_host.h"

namespace quorate {

// Detects a disk rollback by asking peers how far this node's log had got before it restarted.
// Local replicas wait for enough replies (server/replication/rollback_check.h), so each peer is
// asked until it replies. Owned by Membership; control loop only.
class RollbackProbe {
 public:
  // These must outlive this object.
  struct Parts {
    const LocalMember* own;
    PeerMessenger* messenger;
    const AddressBook* addresses;
    ReplicaHost* host;
  };

  explicit RollbackProbe(const Parts& parts) : parts_(parts) {}

  // Asks the peers that have not replied yet.
  void Ask(const ClusterView& view) const;
  // `view` may be null.
  void OnRequest(const internal::v1::Envelope& envelope, const ClusterView* view) const;
  void OnAnswer(const internal::v1::Envelope& envelope);

 private:
  void AskNode(NodeId node_id) const;

  const Parts parts_;
  std::set<NodeId> answered_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STARTUP_ROLLBACK_PROBE_H_
