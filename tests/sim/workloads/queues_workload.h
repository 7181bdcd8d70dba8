// Job queues in a Redis cluster keyspace, which is also a cache of the keys that have a ttl. Each
// operation has a verb and a number, which chooses the queue:
//
//   push         one MULTI adds a job to a journal, a list and a stream, and publishes it
//   spread       one pipeline appends to a list in each slot
//   pop, read    BLMOVE from the list, and XREADGROUP with BLOCK from the stream
//   count        LLEN of the journal, which must include all acknowledged pushes
//   scratch      makes a list with pages, renames it, and leaves it to expiry or eviction
//   subscribe    replaces a node's subscriber if that has been closed
//   repartition  only in a run that repartitions
#ifndef TESTS_SIM_WORKLOADS_QUEUES_WORKLOAD_H_
#define TESTS_SIM_WORKLOADS_QUEUES_WORKLOAD_H_

#include <memory>
#include <vector>

#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

[[nodiscard]] std::vector<Operation> DrawQueues(const WorkloadMix& mix, SeededRandom random);
absl::Status PrepareQueues(const WorkloadContext& context, kvctl::ClusterLink& link);
[[nodiscard]] std::unique_ptr<Workload> MakeQueuesWorkload(const WorkloadContext& context);

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_QUEUES_WORKLOAD_H_
