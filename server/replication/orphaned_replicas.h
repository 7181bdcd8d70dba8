// What a node's stores still hold of replicas that it has no more.
#ifndef SERVER_REPLICATION_ORPHANED_REPLICAS_H_
#define SERVER_REPLICATION_ORPHANED_REPLICAS_H_

#include <set>

#include "raft/types.h"
#include "server/replication/replica_spec.h"

namespace quorate {

// The replicas that a node's specs speak of. Of all others what is stored can go, unless it is of a
// later state of the cluster than the specs: one that the node knew, and has not heard of again.
class NamedReplicas {
 public:
  // Every replica before `known_before` was known to the cluster state that the specs are of, or to
  // an earlier one; zero: the latest that a spec speaks of must do.
  explicit NamedReplicas(ReplicaId known_before) : known_before_(known_before) {}

  void Add(const ReplicaSpec& spec);
  // Not zero, nor a lasting one, which stays for good.
  [[nodiscard]] bool IsLeftOver(ReplicaId stored) const;

 private:
  ReplicaId known_before_;
  std::set<ReplicaId> named_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_ORPHANED_REPLICAS_H_
