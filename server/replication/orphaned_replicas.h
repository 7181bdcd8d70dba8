#ifndef SERVER_REPLICATION_ORPHANED_REPLICAS_H_
#define SERVER_REPLICATION_ORPHANED_REPLICAS_H_

#include <set>

#include "raft/types.h"
#include "server/replication/replica_spec.h"

namespace quorate {

// The replicas that a node's specs mention. Any other stored replica is an orphan and can be
// deleted, unless it comes from a newer cluster state, which the node once knew and has not yet
// received again.
class ReferencedReplicas {
 public:
  // All ids below `known_before` were assigned by the specs' cluster state or an earlier one. If it
  // is zero, only the highest id in the specs serves as that limit.
  explicit ReferencedReplicas(ReplicaId known_before) : known_before_(known_before) {}

  void Add(const ReplicaSpec& spec);
  // Returns false for id zero and for permanent replicas.
  [[nodiscard]] bool IsOrphan(ReplicaId stored) const;

 private:
  ReplicaId known_before_;
  std::set<ReplicaId> named_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_ORPHANED_REPLICAS_H_
