// The commands that copy a keyspace into new partitions (docs/internals/repartitioning.md), and
// what follows from them. All functions are pure.
#ifndef SERVER_CLUSTER_STATE_CLUSTER_STATE_COPY_H_
#define SERVER_CLUSTER_STATE_CLUSTER_STATE_COPY_H_

#include <cstdint>

#include "absl/status/status.h"
#include "internal/v1/cluster_state.pb.h"

namespace quorate {

// One copy multiplies or divides the number of partitions by at most this.
inline constexpr uint32_t kPartitionsFactorMax = 16;
// Former raft partitions are kept at least this long, so that watches can read them to the end.
inline constexpr uint64_t kFormerKeepMsMin = 600'000;

// Returns the step, with what it expects of the keyspace as it is now.
[[nodiscard]] internal::v1::ClusterCommand CopyStepOf(internal::v1::CopyStep::Kind kind,
                                                      const kv::v1::Keyspace& keyspace);
// A part of ApplyClusterCommand, with its contract.
[[nodiscard]] absl::Status ApplyCopyStep(internal::v1::ClusterState* state,
                                         const internal::v1::CopyStep& step);

// Checks that the keyspace can be copied to the complete policy `to`.
[[nodiscard]] absl::Status CheckCopy(const kv::v1::Keyspace& keyspace,
                                     const kv::v1::KeyspacePolicy& to);
// Returns whether the target must be replaced: a partition was recovered and may have lost writes,
// a node of the target was removed, or one of its owners has moved, and a move would bring back
// keys that a load removed.
[[nodiscard]] bool MustCopyAgain(const internal::v1::ClusterState& state,
                                 const kv::v1::Keyspace& keyspace, const kv::v1::Keyspace& target);
// Returns the keyspace or the hidden one that has its partitions of that generation, or null.
[[nodiscard]] const kv::v1::Keyspace* FindGeneration(const internal::v1::ClusterState& state,
                                                     const kv::v1::Keyspace& keyspace,
                                                     uint32_t generation);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_CLUSTER_STATE_COPY_H_
