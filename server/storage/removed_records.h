// Rids the stores' files of the records of destroyed replicas and logs. Destroying only hides them.
#ifndef SERVER_STORAGE_REMOVED_RECORDS_H_
#define SERVER_STORAGE_REMOVED_RECORDS_H_

#include <cstdint>
#include <set>

#include "absl/status/status.h"
#include "raft/types.h"

namespace quorate {

class DataStore;
class DiskSpace;
class LogStore;

// Returns whether the group's stored log may have an entry up to that index.
[[nodiscard]] bool HasEntriesThrough(const LogStore& log, GroupId group, raft::LogIndex last);

// Where replicas that stay may hold data of other keyspaces.
struct SharedRecords {
  ReplicaId first_replica;           // in any record of this replica and the later ones
  std::set<ReplicaId> answers_in{};  // in the deduplication tables of these
};

// Returns a mark that follows all removals from the data store so far.
[[nodiscard]] uint64_t MarkRemovals(const DataStore& data);

// Rewrites the data files that hold records of replicas destroyed before `mark`, the data store's
// MANIFEST, and the whole log store, whose write-ahead and blob files mix all groups. It also
// compacts the shared records, so that the deleted ones go. Blocks on the disk. After any error it
// may be called again. It fails before doing anything while a snapshot from before `mark` is open.
absl::Status EraseRemovedRecords(uint64_t mark, const SharedRecords& shared, DataStore* data,
                                 const LogStore& log, DiskSpace* space);

}  // namespace quorate

#endif  // SERVER_STORAGE_REMOVED_RECORDS_H_
