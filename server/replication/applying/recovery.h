// Loads a replica from the log store and the data store.
#ifndef SERVER_REPLICATION_APPLYING_RECOVERY_H_
#define SERVER_REPLICATION_APPLYING_RECOVERY_H_

#include <memory>

#include "absl/status/statusor.h"
#include "server/replication/applying/replica_state.h"
#include "server/replication/host_context.h"
#include "server/storage/group_log.h"

namespace quorate {

struct RecoveredReplica {
  std::shared_ptr<GroupLog> log;
  std::shared_ptr<ReplicaState> state;
};

// Loads the log, applied index and deduplication table, or creates the replica if nothing is
// stored. It runs on the apply loop and blocks on the disk. The data store has no WAL and may lag
// the log; later entries are reapplied once they are known to be committed. An earlier
// incarnation's log and data are destroyed. For the meta group, it also restores the
// ClusterApplier.
//
// An error means that this replica cannot start. The node keeps running.
[[nodiscard]] absl::StatusOr<RecoveredReplica> RecoverReplica(HostContext& context,
                                                              const ReplicaSpec& spec);

// Returns kDataLoss if the log was truncated beyond the applied index.
[[nodiscard]] absl::Status CheckNoGap(raft::LogIndex applied, const GroupLog& log);

// Reloads the replica's state after a snapshot was installed, on the apply loop. An error means
// that the store does not hold what was installed.
[[nodiscard]] absl::Status ReloadState(HostContext& context, ReplicaState* state);

// Shows other threads the replica's unfinished transactions. The store must have them already.
void PublishTransactions(HostContext& context, ReplicaState& state);
// Shows other threads the size and the age of a deduplication table.
void PublishRequests(const DeduplicationTable& table, GroupStats* stats);

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_RECOVERY_H_
