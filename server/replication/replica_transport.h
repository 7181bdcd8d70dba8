#ifndef SERVER_REPLICATION_REPLICA_TRANSPORT_H_
#define SERVER_REPLICATION_REPLICA_TRANSPORT_H_

#include <vector>

#include "internal/v1/peer.pb.h"
#include "raft/types.h"

namespace quorate {

// Sends messages to replicas on other nodes. It is called on any loop and must not block. It may
// drop messages, since replicas resend them.
class ReplicaTransport {
 public:
  virtual ~ReplicaTransport() = default;
  // A worker calls this once per turn and peer node, or several times if the messages do not fit in
  // one envelope.
  virtual void SendRaft(NodeId node_id, std::vector<internal::v1::RaftMessage> messages) = 0;
  virtual void SendSnapshot(NodeId node_id, internal::v1::SnapshotMessage message) = 0;
  // Any thread may call this.
  virtual void SendBarrier(NodeId node_id, internal::v1::BarrierMessage message) = 0;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_REPLICA_TRANSPORT_H_
