// After a start the others are asked what they remember of this node's earlier lives.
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

// The replicas here are held until enough have answered (server/replication/rollback_check.h), so
// each node is asked until it has. Owned by Membership; control loop only.
class RollbackProbe {
 public:
  // All outlive it.
  struct Parts {
    const LocalMember* own;
    PeerMessenger* messenger;
    const AddressBook* addresses;
    ReplicaHost* host;
  };

  explicit RollbackProbe(const Parts& parts) : parts_(parts) {}

  // Those who have not answered yet.
  void Ask(const ClusterView& view) const;
  // `view` may be null.
  void OnQuestion(const internal::v1::Envelope& envelope, const ClusterView* view) const;
  void OnAnswer(const internal::v1::Envelope& envelope);

 private:
  void AskNode(NodeId node_id) const;

  const Parts parts_;
  std::set<NodeId> answered_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STARTUP_ROLLBACK_PROBE_H_
