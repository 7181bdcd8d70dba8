// Decides when the former partitions of a repartitioned keyspace cannot be kept for their whole
// time. Only watches read them, so they must not make anything else fail. A dropped keyspace is
// never purged early, because nothing else has its data.
#ifndef SERVER_CLUSTER_PLANNING_EARLY_PURGE_H_
#define SERVER_CLUSTER_PLANNING_EARLY_PURGE_H_

#include <optional>
#include <string>

#include "server/cluster/planning/node_conditions.h"
#include "server/cluster/state/cluster_view.h"

namespace quorate {

struct EarlyPurge {
  const kv::v1::Keyspace* keyspace = nullptr;  // points into the view
  std::string why;
  // It is in the way only as long as some silent node stays away.
  bool rests_on_silence = false;
};

// Returns the oldest former partitions that are in the way of a drain or a filling disk, or have
// lost too many replicas. Pure.
[[nodiscard]] std::optional<EarlyPurge> NextEarlyPurge(const ClusterView& view,
                                                       const NodeObservations& observed);

}  // namespace quorate

#endif  // SERVER_CLUSTER_PLANNING_EARLY_PURGE_H_
