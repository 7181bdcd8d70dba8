// A cluster state whose meta group is lost goes on from one node's copy. Pure functions.
//
// No group agrees to that. The node makes the first state of a new line by itself, and stores it as
// it stores any. That state gives it a new, empty replica as the meta group's only voter, and the
// first entry of that one's log, BeginLine, holds the state. A crash in between loses nothing: the
// state tells that its line is still to begin.
#ifndef SERVER_CLUSTER_STATE_STATE_RECOVERY_H_
#define SERVER_CLUSTER_STATE_STATE_RECOVERY_H_

#include <cstdint>

#include "absl/status/statusor.h"
#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"

namespace quorate {

struct StateRecovery {
  NodeId voter;
  // Above that of the state, and of any other that is known of.
  uint64_t line = 0;
  // The voter's: see Stretch.origin.
  uint64_t origin = 0;
};

// The old line may have gone on unseen, or go on yet. So all that counts up (epochs, ids, eras)
// leaps ahead: nothing is given twice, and whoever compares epochs finds the new line newer. All
// nodes have to know descents from then on. OUT_OF_RANGE: there are no numbers left.
[[nodiscard]] absl::StatusOr<internal::v1::ClusterState> FirstOfLine(
    internal::v1::ClusterState state, const StateRecovery& wanted);

// The state is the first of a new line, and its meta group does not have it yet.
[[nodiscard]] bool IsLineToBegin(const internal::v1::ClusterState& state);

// Part of ApplyClusterCommand. Does nothing where there is a state.
[[nodiscard]] absl::Status ApplyBeginLine(internal::v1::ClusterState* state,
                                          const internal::v1::BeginLine& begin);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_STATE_RECOVERY_H_
