// Looks at the records of a Redis keyspace. These functions run the simulation, so call them
// between events.
#ifndef TESTS_SIM_WORKLOADS_STORED_COLLECTIONS_H_
#define TESTS_SIM_WORKLOADS_STORED_COLLECTIONS_H_

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"
#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

struct StoredCollections {
  size_t live_pages = 0;
  size_t orphans = 0;   // the pages and owners that wait for the sweep
  size_t expiring = 0;  // users' keys with a ttl; that of a script outlasts the run
  size_t bytes = 0;     // of all keys and values
};

// Checks every tree at the leader, without waking a quiet group. kDataLoss: a tree is damaged.
absl::StatusOr<StoredCollections> AuditKeyspace(const WorkloadContext& context,
                                                const std::string& keyspace);
// Repeats that until all keys with a ttl and all orphans have gone, and fails if they stay.
absl::StatusOr<StoredCollections> AwaitSweep(const WorkloadContext& context,
                                             const std::string& keyspace);

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_STORED_COLLECTIONS_H_
