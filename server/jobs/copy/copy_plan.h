// Decides whether a keyspace should get new partitions, and plans them.
#ifndef SERVER_JOBS_COPY_COPY_PLAN_H_
#define SERVER_JOBS_COPY_COPY_PLAN_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "kv/v1/admin.pb.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/planning/node_conditions.h"
#include "server/cluster/state/cluster_view.h"

namespace quorate {

// Returns the size of one replica of each partition, on disk.
[[nodiscard]] uint64_t DiskBytesOf(const kv::v1::Keyspace& keyspace, const NodeConditions& nodes);

// Fails unless the planned keyspace `target` of a copy, restore or clone fits on its nodes once it
// has `bytes`. The others that are running count at their final size.
[[nodiscard]] absl::Status CheckCopyFits(const ClusterView& view, const NodeObservations& observed,
                                         uint64_t bytes, const kv::v1::Keyspace& target);

// Returns the complete policy that the request asks for.
[[nodiscard]] absl::StatusOr<kv::v1::KeyspacePolicy> PolicyAfterCopy(
    kv::v1::KeyspacePolicy policy, const kv::v1::RepartitionKeyspaceRequest& request,
    uint32_t feature_level);

// Returns the command that begins a copy to the complete policy `to`, or begins it again. Fails if
// one copy cannot reach that policy, or a node lacks the disk space.
[[nodiscard]] absl::StatusOr<internal::v1::ClusterCommand> PlanCopy(
    const ClusterView& view, const Liveness& liveness, const NodeObservations& observed,
    MonotonicTime now, const kv::v1::Keyspace& keyspace, const kv::v1::KeyspacePolicy& to);

// Doubles `partitions` until each has at most `bytes_each` of `bytes`, as far as one copy can go.
[[nodiscard]] uint32_t PartitionsFor(uint64_t bytes, uint64_t bytes_each, uint32_t partitions);

// Returns a sentence for each keyspace that has outgrown its partitions.
[[nodiscard]] std::vector<std::string> PartitionAdvice(const internal::v1::ClusterState& state,
                                                       const NodeObservations& observed);

}  // namespace quorate

#endif  // SERVER_JOBS_COPY_COPY_PLAN_H_
