#ifndef SERVER_REPLICATION_PERMANENT_REPLICA_H_
#define SERVER_REPLICATION_PERMANENT_REPLICA_H_

#include <cstdint>

#include "raft/types.h"

namespace quorate {

// A node creates permanent replicas itself, without a placement. Unlike others, they reuse their id
// each time they start. So their data is kept when they stop, and they resume from it.
inline constexpr ReplicaId kFirstPermanentReplica{uint64_t{1} << 62};

[[nodiscard]] constexpr bool IsPermanent(ReplicaId replica) {
  return replica.value() >= kFirstPermanentReplica.value();
}

}  // namespace quorate

#endif  // SERVER_REPLICATION_PERMANENT_REPLICA_H_
