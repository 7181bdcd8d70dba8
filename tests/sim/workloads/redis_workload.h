// The `redis` workload: pipelines, transactions and scripts through the Redis port of each node, on
// few keys with short ttls. They must be strictly serializable (checkers/redis.h), and be served
// beside a tolerated fault.
//
// An operation's client is the node that it asks. Its words are a group of keys, and then pipelines
// as in checkers/redis_request.h:
//
//   g7 SET a 5 NX PX 30 ; EVAL INCR a , GET b
//   g7 WATCH a ; GET a | EXEC INCR a
#ifndef TESTS_SIM_WORKLOADS_REDIS_WORKLOAD_H_
#define TESTS_SIM_WORKLOADS_REDIS_WORKLOAD_H_

#include <memory>
#include <vector>

#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

inline constexpr char kRedisKeyspace[] = "redis";

[[nodiscard]] std::vector<Operation> DrawRedis(const WorkloadMix& mix, SeededRandom random);
absl::Status PrepareRedis(const WorkloadContext& context, kvctl::ClusterLink& link);
[[nodiscard]] std::unique_ptr<Workload> MakeRedisWorkload(const WorkloadContext& context);

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_REDIS_WORKLOAD_H_
