// Pure functions that restart the cluster state from one node's copy after the meta group is lost.
//
// This bypasses consensus. The node builds the first state of a new line (the history between two
// recoveries) and persists it as usual. That state makes a new, empty replica on this node the only
// meta voter, and its first log entry, BeginLine, carries the state. A crash in between loses
// nothing, because the stored state shows that BeginLine is still due.
#ifndef SERVER_CLUSTER_STATE_STATE_RECOVERY_H_
#define SERVER_CLUSTER_STATE_STATE_RECOVERY_H_

#include <cstdint>

#include "absl/status/statusor.h"
#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"

namespace quorate {

// More eras than a cluster can have assigned unseen.
inline constexpr uint32_t kErasLeap = 100'000;

struct StateRecovery {
  NodeId voter;
  // Must exceed the state's line and every other known line.
  uint64_t line = 0;
  // The voter's origin; see Stretch.origin.
  uint64_t origin = 0;
};

// Returns the new line's first state. The old line may have advanced unseen, or may yet, so all
// epochs, ids and eras jump ahead: none is reused, and the new line compares as newer. All nodes
// must support lineage.h from then on. Returns OUT_OF_RANGE if the numbers are exhausted.
[[nodiscard]] absl::StatusOr<internal::v1::ClusterState> FirstOfLine(
    internal::v1::ClusterState state, const StateRecovery& wanted);

// Returns whether this is the first state of a new line, which its meta group has yet to apply.
[[nodiscard]] bool IsLineToBegin(const internal::v1::ClusterState& state);

// Part of ApplyClusterCommand. Does nothing if a state already exists.
[[nodiscard]] absl::Status ApplyBeginLine(internal::v1::ClusterState* state,
                                          const internal::v1::BeginLine& begin);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_STATE_RECOVERY_H_
