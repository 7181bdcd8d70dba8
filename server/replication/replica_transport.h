// How the replicas of a node reach those of others.
#ifndef SERVER_REPLICATION_REPLICA_TRANSPORT_H_
#define SERVER_REPLICATION_REPLICA_TRANSPORT_H_

#include <vector>

#include "internal/v1/peer.pb.h"
#include "raft/types.h"

namespace quorate {

// Any loop. It must not block, and may drop what it is given: replicas say again what was not
// heard.
class ReplicaTransport {
 public:
  virtual ~ReplicaTransport() = default;
  // Called once a worker's turn for each peer node with all its messages, or a few times where they
  // are too many for one envelope.
  virtual void SendRaft(NodeId node_id, std::vector<internal::v1::RaftMessage> messages) = 0;
  // Part of a snapshot.
  virtual void SendSnapshot(NodeId node_id, internal::v1::SnapshotMessage message) = 0;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_REPLICA_TRANSPORT_H_
