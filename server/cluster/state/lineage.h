// Which cluster states come from which, and which of them a node may take. Pure functions.
//
// A node deletes the replicas that its state does not name, so a higher epoch is not enough: a meta
// group whose disk went back in time counts the same epochs again, with another content. Each state
// therefore lists who made its changes, a stretch for each life of a node that proposed some.
// docs/decisions/0014-states-have-a-descent.md
#ifndef SERVER_CLUSTER_STATE_LINEAGE_H_
#define SERVER_CLUSTER_STATE_LINEAGE_H_

#include <cstdint>

#include "absl/status/status.h"
#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"

namespace quorate {

// A state keeps its last ones: some 20 KB.
inline constexpr int kStretchesMax = 1024;
// A recovery leaves out so many incarnations: more than a line ever gives.
inline constexpr uint64_t kIncarnationsLeap = 10'000'000'000;

[[nodiscard]] internal::v1::StateMark MarkOf(const internal::v1::ClusterState& state);

// The marked state is neither `state` nor one that it comes from; a later one is not. Of one from
// before all stretches that are kept nothing is known, and the answer is no.
[[nodiscard]] bool IsOutsideDescent(const internal::v1::StateMark& mark,
                                    const internal::v1::ClusterState& state);

// Appends it, unless it is the last one already.
void AddStretch(const internal::v1::Stretch& stretch, internal::v1::ClusterState* state);

// Whether node `self`, which holds one state, may take another one of a higher epoch. It may if
// that comes from the one held. It may also follow a recovery that lost some of the changes that it
// holds, if these gave it no replica and took none from it. FAILED_PRECONDITION says why not.
[[nodiscard]] absl::Status MayFollow(const internal::v1::ClusterState& held,
                                     const internal::v1::ClusterState& offered, NodeId self);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_LINEAGE_H_
