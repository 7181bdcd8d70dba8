// Reads the keys and kept changes of one replica for a backup or a copy
// (docs/internals/backups.md).
#ifndef SERVER_JOBS_BACKUP_REPLICA_RECORDS_H_
#define SERVER_JOBS_BACKUP_REPLICA_RECORDS_H_

#include "absl/status/statusor.h"
#include "internal/v1/peer.pb.h"
#include "kv/v1/errors.pb.h"
#include "server/storage/data_store.h"

namespace quorate {

// The errors with which a replica refuses. Another may have what it lacks.
inline constexpr kv::v1::Reason kReplicaIsBehind = kv::v1::REASON_TOO_STALE;
inline constexpr kv::v1::Reason kReplicaKeepsNoChanges = kv::v1::REASON_NOT_AVAILABLE_YET;

// Returns the changes after the request's cursor and, if there is room, the next keys. Blocks on
// the disk. It needs no leader, since all that a replica has applied is committed.
//
// A page of keys is never older than the cursor, and every later change of those keys follows it.
// So all pages in order give the exact state at any stamp that is not below that of the last keys.
[[nodiscard]] absl::StatusOr<kv::v1::RecordPage> ReadReplicaRecords(
    const DataStore& data, const internal::v1::ReplicaRecordsRequest& request);

}  // namespace quorate

#endif  // SERVER_JOBS_BACKUP_REPLICA_RECORDS_H_
