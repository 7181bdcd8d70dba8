// The `cache` workload: writes of all kinds to a cache that is too small for them, while its budget
// and its partitions change. Keys without a ttl must stay, and CheckCache must pass in the end.
//
// An operation is a verb and a number, from which its keys and values are drawn.
#ifndef TESTS_SIM_WORKLOADS_CACHE_WORKLOAD_H_
#define TESTS_SIM_WORKLOADS_CACHE_WORKLOAD_H_

#include <memory>
#include <string>
#include <vector>

#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

[[nodiscard]] std::vector<Operation> DrawCache(const WorkloadMix& mix, SeededRandom random);
absl::Status PrepareCache(const WorkloadContext& context, kvctl::ClusterLink& link);
[[nodiscard]] std::unique_ptr<Workload> MakeCacheWorkload(const WorkloadContext& context);

// Checks that each running replica has counted just what a scan finds, and is within its share.
absl::Status CheckCache(kvctl::ClusterLink& link, SimCluster* cluster, const std::string& name);

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_CACHE_WORKLOAD_H_
