// Decides when a dropped keyspace cannot be kept for its whole time. Keeping it must not make
// anything fail that would work if it had been erased.
#ifndef SERVER_CLUSTER_PLANNING_EARLY_PURGE_H_
#define SERVER_CLUSTER_PLANNING_EARLY_PURGE_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "server/cluster/planning/node_conditions.h"
#include "server/cluster/state/cluster_view.h"

namespace quorate {

struct EarlyPurge {
  const kv::v1::Keyspace* keyspace = nullptr;  // points into the view
  std::string why;
  // It is in the way only as long as some silent node stays away.
  bool rests_on_silence = false;
};

// Returns the oldest kept keyspace that is in the way of a drain, a filling disk or its name's
// storage quota. `stored_bytes` gives the size that counts for the quota, by keyspace id. Pure.
[[nodiscard]] std::optional<EarlyPurge> NextEarlyPurge(
    const ClusterView& view, const NodeObservations& observed,
    absl::FunctionRef<uint64_t(uint64_t keyspace_id)> stored_bytes);

}  // namespace quorate

#endif  // SERVER_CLUSTER_PLANNING_EARLY_PURGE_H_
