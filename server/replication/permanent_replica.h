// Replicas that a node has by itself and not by a placement.
#ifndef SERVER_REPLICATION_PERMANENT_REPLICA_H_
#define SERVER_REPLICATION_PERMANENT_REPLICA_H_

#include <cstdint>

#include "raft/types.h"

namespace quorate {

// They have the same number whenever the node needs them, where every other replica's is given once
// and never again. So what they hold stays when they are stopped, and they go on from there.
inline constexpr ReplicaId kFirstPermanentReplica{uint64_t{1} << 62};

[[nodiscard]] constexpr bool IsPermanent(ReplicaId replica) {
  return replica.value() >= kFirstPermanentReplica.value();
}

}  // namespace quorate

#endif  // SERVER_REPLICATION_PERMANENT_REPLICA_H_
