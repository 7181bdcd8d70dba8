#include "server/replication/orphaned_replicas.h"

#include <iterator>

#include "server/replication/permanent_replica.h"

namespace quorate {

void ReferencedReplicas::Add(const ReplicaSpec& spec) {
  named_.insert(spec.self);
  named_.insert(spec.recovered_from);
  for (const auto& [member, node] : spec.members) {
    if (member != spec.discarded) {
      named_.insert(member);
    }
  }
}

bool ReferencedReplicas::IsOrphan(ReplicaId stored) const {
  if (stored.IsZero() || IsPermanent(stored) || named_.contains(stored)) {
    return false;
  }
  const auto lasting = named_.lower_bound(kFirstPermanentReplica);
  const bool before_latest = lasting != named_.begin() && stored < *std::prev(lasting);
  return before_latest || stored < known_before_;
}

}  // namespace quorate
