// Policies that are changed knob by knob.
#include <optional>

#include "quorate/cluster.h"

namespace quorate::client {
namespace {

template <class T>
void Turn(const std::optional<T>& to, T* knob) {
  if (to) {
    *knob = *to;
  }
}

}  // namespace

Policy Altered(const Policy& policy, const PolicyKnobs& knobs) {
  Policy altered = policy;
  Turn(knobs.replication, &altered.replication);
  Turn(knobs.replicas, &altered.replicas);
  Turn(knobs.partitions, &altered.partitions);
  Turn(knobs.routing, &altered.routing);
  Turn(knobs.read, &altered.read);
  Turn(knobs.durability, &altered.durability);
  Turn(knobs.value_bytes_max, &altered.value_bytes_max);
  Turn(knobs.lease, &altered.lease);
  Turn(knobs.read_quorum, &altered.read_quorum);
  Turn(knobs.write_quorum, &altered.write_quorum);
  Turn(knobs.atomic, &altered.atomic);
  // The bound goes with the mode that it was for; one that is asked for now is set behind this.
  if (altered.read != ReadMode::kBounded) {
    altered.staleness_bound_ms = 0;
  }
  Turn(knobs.staleness_bound_ms, &altered.staleness_bound_ms);
  Turn(knobs.on_partition, &altered.on_partition);
  Turn(knobs.conflict, &altered.conflict);
  if (knobs.ttl) {
    altered.ttl = knobs.ttl;
  }
  if (knobs.changes) {
    altered.changes = knobs.changes;
  }
  return altered;
}

}  // namespace quorate::client
