#ifndef RAFT_LOG_STORAGE_H_
#define RAFT_LOG_STORAGE_H_

#include <vector>

#include "absl/status/statusor.h"
#include "raft/config.h"
#include "raft/types.h"

namespace quorate::raft {

// The core's read-only view of the durable log; writes go through Ready. The server's log store and
// an in-memory log for tests implement it. It is called only on the group's worker. It must show
// everything reported through RaftNode::OnPersisted, and may show later appends, which the core
// does not ask for.
class LogStorage {
 public:
  virtual ~LogStorage() = default;

  // Returns the hard state at startup, which is all zero for a new replica.
  [[nodiscard]] virtual HardState InitialHardState() const = 0;
  // Return the index and term before the first stored entry: the snapshot's, or (0, 0).
  [[nodiscard]] virtual LogIndex CompactedIndex() const = 0;
  [[nodiscard]] virtual Term CompactedTerm() const = 0;
  // Returns the membership at CompactedIndex(): the group's initial one or the snapshot's. It has
  // no voters if the replica is joining and has not yet heard from a leader.
  [[nodiscard]] virtual Configuration CompactedConfiguration() const = 0;
  // Index of the last durable entry, CompactedIndex() when there is none. Read at start-up only.
  [[nodiscard]] virtual LogIndex LastIndex() const = 0;

  // All stored entries of kind kConfig, in order. Read at start-up only.
  [[nodiscard]] virtual std::vector<Entry> ConfigEntries() const = 0;

  // Returns kOutOfRange if the entry is compacted or past the end, and kDataLoss if unreadable.
  [[nodiscard]] virtual absl::StatusOr<Term> TermAt(LogIndex index) const = 0;
  // Returns entries [first, last], limited to bytes_max but at least one. Fails like TermAt.
  [[nodiscard]] virtual absl::StatusOr<std::vector<Entry>> Entries(LogIndex first, LogIndex last,
                                                                   size_t bytes_max) const = 0;
};

}  // namespace quorate::raft

#endif  // RAFT_LOG_STORAGE_H_
