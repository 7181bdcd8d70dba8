// The values that RaftNode's methods return. Work for the driver is in ready.h.
#ifndef RAFT_ANSWERS_H_
#define RAFT_ANSWERS_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "raft/config.h"
#include "raft/types.h"

namespace quorate::raft {

// The log position of an accepted proposal. The proposal was committed if and only if the entry
// applied at `index` has this term.
struct ProposalPosition {
  Term term;
  LogIndex index;
};

// While a leader holds a lease, no other replica can have committed in a later term. Local reads
// are linearizable once an entry of the leader's own term is applied (heartbeat_rounds.h).
struct Lease {
  Term term;
  MonotonicTime expires;  // exclusive
};

struct FollowerProgress {
  ReplicaId replica;
  LogIndex match;
  LogIndex next;
  bool recently_active = false;
  size_t inflight_bytes = 0;
  // The leader cannot read the entries that this follower needs next, so it sends none.
  bool log_unavailable = false;
  // The follower needs compacted entries and is waiting for a snapshot.
  bool awaits_snapshot = false;
  // The follower may have lost entries in a power loss. It does not vote or count for commits.
  bool returning = false;
};

struct RaftStatus {
  Role role = Role::kFollower;
  HardState hard_state;
  // This replica may have lost acknowledged entries, so it neither votes nor leads until a leader
  // has caught it up (lives.h). A group whose majority is returning elects no leader.
  bool returning = false;
  ReplicaId leader;  // zero: unknown
  LogIndex compacted_index;
  LogIndex last_index;
  LogIndex persisted_index;
  LogIndex commit;
  LogIndex applied;
  bool committed_in_own_term = false;  // leaders only
  // Set if committed entries could not be read from LogStorage. The core then hands out no more
  // entries to apply, and the driver must take the replica out of service.
  absl::Status log_error;
  // The current configuration, committed or not, and the index of its entry or of the log's start.
  Configuration configuration;
  LogIndex configuration_index;
  ReplicaId transfer_target;                // leaders only; zero: no transfer under way
  std::vector<FollowerProgress> followers;  // leaders only
};

struct InflightAppends {
  ReplicaId follower;
  size_t bytes = 0;  // sent, and neither acknowledged nor presumed lost
  // The limit set by RaftNode::AllowAppends kept the leader from sending more.
  bool held_back = false;
};

// The result of RaftNode::InstallSnapshot.
enum class SnapshotOutcome : uint8_t {
  kIgnored,       // it is stale or invalid, or another snapshot is being installed
  kAlreadyInLog,  // the log already has its entries, so only the commit index advanced
  kInstalls,      // the next Ready says what to do with the data
};

}  // namespace quorate::raft

#endif  // RAFT_ANSWERS_H_
