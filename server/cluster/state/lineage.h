// Pure functions that track the ancestry of cluster states and decide which a node may adopt.
//
// A node deletes the replicas that its state does not list, so a higher epoch is not enough: a meta
// group whose disk was rolled back reuses epochs for different content. Each state therefore
// records its descent as a list of stretches. A stretch is a run of epochs proposed by one boot of
// one node. See docs/decisions/0014-states-have-a-descent.md.
#ifndef SERVER_CLUSTER_STATE_LINEAGE_H_
#define SERVER_CLUSTER_STATE_LINEAGE_H_

#include <cstdint>

#include "absl/status/status.h"
#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"

namespace quorate {

// A state keeps only its latest stretches, about 20 KB.
inline constexpr int kStretchesMax = 1024;
// A recovery skips this many incarnations, more than are ever allocated between two recoveries.
inline constexpr uint64_t kIncarnationsLeap = 10'000'000'000;

[[nodiscard]] internal::v1::StateMark MarkOf(const internal::v1::ClusterState& state);

// Returns true if the marked state is neither `state` nor its ancestor, which includes any later
// state. Returns false if the mark is older than all retained stretches, since nothing is known.
[[nodiscard]] bool IsOutsideDescent(const internal::v1::StateMark& mark,
                                    const internal::v1::ClusterState& state);

// Appends it, unless it is the last one already.
void AddStretch(const internal::v1::Stretch& stretch, internal::v1::ClusterState* state);

// Checks whether node `self` may replace `held` with `offered`, which has a higher epoch. It may if
// `offered` descends from `held`, or comes from a recovery whose lost changes neither added nor
// removed a replica on this node. Otherwise returns FAILED_PRECONDITION with the reason.
[[nodiscard]] absl::Status MayFollow(const internal::v1::ClusterState& held,
                                     const internal::v1::ClusterState& offered, NodeId self);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_LINEAGE_H_
