// The change history that a replica stores for the keyspace setting `changes`.
#ifndef SERVER_REPLICATION_APPLYING_CHANGE_HISTORY_H_
#define SERVER_REPLICATION_APPLYING_CHANGE_HISTORY_H_

#include <cstdint>

#include "internal/v1/command.pb.h"
#include "raft/types.h"
#include "server/storage/apply_batch.h"

namespace quorate {

// Old changes are dropped in this many steps during the time for which they are kept.
inline constexpr uint64_t kMarksInKeepTime = 8;

struct HistoryPoint {
  uint64_t stamp = 0;
  uint64_t age_us = 0;
};

// One log entry that was applied.
struct HistoryStep {
  ReplicaId replica;
  uint64_t keep_ms = 0;                          // 0: off
  HistoryPoint before{};                         // the partition's state before the entry
  const internal::v1::ChangeRow* row = nullptr;  // null: it changed no key
};

// Stores the entry's row and drops rows older than `keep_ms` of group time. Range deletions slow
// reads down, so drops are at least `keep_ms` / 8 and 10 s apart. `meta` must be as of this entry
// and go into the same batch, so that the store and its snapshots always hold all the rows that
// `meta->history()` promises.
void KeepChanges(const HistoryStep& step, internal::v1::ReplicaMeta* meta, ApplyBatch* batch);
// Keeps the history from ageing by a stop, in which nobody could read it. `counted_us` is the group
// time that the entry would have had without the stop. Call it before KeepChanges.
void SkipStop(uint64_t counted_us, HistoryPoint* before, internal::v1::ReplicaMeta* meta);

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_CHANGE_HISTORY_H_
