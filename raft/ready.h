// The work that the core hands to its driver. The order is the contract:
//
//   1. `messages` may be sent at once, before anything here is on disk.
//   2. `entries` and `hard_state` are appended to the log in the order of the Readys.
//   3. When they, and those of every earlier Ready, are durable, the driver calls
//      RaftNode::OnPersisted(persist_token); only then may `messages_after_persist` be sent.
//   4. `committed_entries` are applied in order; they are durable here already (the core hands out
//      nothing above its own persisted index). The driver reports RaftNode::OnApplied.
//   5. `reads` may be served once the state machine has applied their index.
//
// A Ready that needs no disk (NeedsPersist() is false) can have messages_after_persist only if an
// earlier Ready is still on its way to the disk; the driver treats both cases alike: hand the
// messages to the log writer behind what is queued there.
#ifndef RAFT_READY_H_
#define RAFT_READY_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "raft/config.h"
#include "raft/message.h"
#include "raft/types.h"

namespace quorate::raft {

// A read registered by ReadIndex(context) may be served at `index` or later.
struct ReadState {
  uint64_t context = 0;
  LogIndex index;
};

struct Ready {
  std::vector<Message> messages;

  // The snapshot that InstallSnapshot accepted. The driver must durably replace the state machine's
  // data, then reset the log to start after the snapshot, then write `entries` and `hard_state`.
  // When all that is durable, it calls OnApplied and OnPersisted. Until then, no other Ready has
  // writes or committed entries.
  std::optional<SnapshotMeta> snapshot;

  std::optional<HardState> hard_state;
  // The entries to append. If the stored log already has the first one's index, the driver first
  // removes that entry and all after it.
  std::vector<Entry> entries;
  // Set if the write needs an fsync: it has a term, vote, cure, snapshot or configuration, or
  // overwrites entries. The fsync must cover all earlier writes too. Otherwise the driver may
  // report entries in the page cache as durable, if it raises HardState::life after a power loss.
  bool must_sync = false;
  std::vector<Message> messages_after_persist;
  // Grows with each Ready of one RaftNode; never reused, so a late report of an overwritten append
  // cannot be mistaken for the newer one.
  uint64_t persist_token = 0;

  std::vector<Entry> committed_entries;

  std::vector<ReadState> reads;
  // The followers that need a snapshot. Each is listed once, until ReportSnapshot. A role change
  // cancels all snapshot transfers.
  std::vector<ReplicaId> snapshots_wanted;

  // The contexts of reads that failed because this replica is not, or is no longer, the leader.
  std::vector<uint64_t> reads_refused;

  // Set when role, term, known leader or membership changed since the last Ready, or when a lease
  // must end.
  bool role_changed = false;

  [[nodiscard]] bool NeedsPersist() const {
    return snapshot.has_value() || hard_state.has_value() || !entries.empty();
  }
};

}  // namespace quorate::raft

#endif  // RAFT_READY_H_
