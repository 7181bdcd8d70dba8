// The changes that a replica keeps in its store, for the knob `changes`.
#ifndef SERVER_REPLICATION_APPLYING_CHANGE_HISTORY_H_
#define SERVER_REPLICATION_APPLYING_CHANGE_HISTORY_H_

#include <cstdint>

#include "internal/v1/command.pb.h"
#include "raft/types.h"
#include "server/storage/apply_batch.h"

namespace quorate {

struct HistoryPoint {
  uint64_t stamp = 0;
  uint64_t age_us = 0;
};

// One log entry that was applied.
struct HistoryStep {
  ReplicaId replica;
  uint64_t keep_ms = 0;                          // 0: off
  HistoryPoint before{};                         // where the partition was
  const internal::v1::ChangeRow* row = nullptr;  // null: it changed no key
};

// Stores the entry's row, and drops what is older than `keep_ms` of the group's time: at most each
// eighth of that, and each 10 s, since range deletions slow reads down. `meta` is as of the entry,
// and goes into the same batch: so at any moment, and in any snapshot, the store has all rows that
// its `history` promises.
void KeepChanges(const HistoryStep& step, internal::v1::ReplicaMeta* meta, ApplyBatch* batch);

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_CHANGE_HISTORY_H_
