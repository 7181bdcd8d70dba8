// Evidence of damage to a node's replicas.
#ifndef SERVER_REPLICATION_REPLICA_HEALTH_H_
#define SERVER_REPLICATION_REPLICA_HEALTH_H_

#include <cstdint>

#include "raft/types.h"

namespace quorate {

// A replica whose log or data is corrupt or partly missing.
struct DamagedReplica {
  ReplicaId replica;
  // If true, the replica is out of service. Otherwise only some value is unreadable.
  bool silent = false;

  friend bool operator==(const DamagedReplica&, const DamagedReplica&) = default;
};

// What a peer remembers about this node from before its current start.
struct PeerMemory {
  NodeId node{};  // the peer
  // The highest log batch that this node reported as durable, or 0 if the peer saw none.
  uint64_t batch = 0;
  // An id above those of all replicas that existed then.
  ReplicaId first_unused;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_REPLICA_HEALTH_H_
