// Pure functions that validate a membership change. RaftCore itself checks that it is the leader
// and that no other change is in progress.
#ifndef RAFT_MEMBERSHIP_RULES_H_
#define RAFT_MEMBERSHIP_RULES_H_

#include <cstdint>

#include "absl/status/status.h"
#include "raft/config.h"
#include "raft/replication.h"
#include "raft/types.h"

namespace quorate::raft {

struct MembershipChange {
  const Configuration& from;  // the current configuration, which is committed
  const Configuration& to;    // has passed CheckTarget
};

// The leader's view of the current members.
struct MembersView {
  const Replication& replication;
  LogIndex last_index;        // of the leader's log
  MonotonicTime alive_since;  // a member that responded after this time counts as alive
};

// Returns kInvalidArgument if `target` is malformed or joint.
[[nodiscard]] absl::Status CheckTarget(const Configuration& target);
// Checks the epoch and the readiness of the voters; RaftNode::ProposeConfiguration lists the
// errors. `lag_max` is RaftConfig::promotion_lag_entries_max.
[[nodiscard]] absl::Status CheckMembershipChange(const MembershipChange& change,
                                                 const MembersView& seen, uint64_t lag_max);

}  // namespace quorate::raft

#endif  // RAFT_MEMBERSHIP_RULES_H_
