#ifndef SERVER_STORAGE_SPACE_RECLAIMER_H_
#define SERVER_STORAGE_SPACE_RECLAIMER_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/periodic_task.h"
#include "raft/types.h"
#include "server/runtime/runtime.h"
#include "server/storage/disk_space.h"

namespace rocksdb {
class DB;
}  // namespace rocksdb

namespace quorate {

class DataStore;
class LogStore;

// Reclaims the disk space of deleted values and truncated logs. RocksDB flushes and compacts only
// under writes, so an idle store would keep deleted data forever, and its unflushed memtables would
// prevent log truncation. Once a minute, this class:
//  - flushes data that has been in memory for minutes;
//  - compacts replicas that have deleted a fifth of their keys or half of their bytes;
//  - compacts a log store that is nearly idle and consists mostly of truncated entries.
// Tombstones slow down scans, and a queue leaves thousands. So every second it also compacts
// replicas that have deleted a fifth of their keys and at least kTombstonesMany. Other compactions
// must gain kGainMin. It works at most a tenth of the time. While the disk is short of space, it
// does all of this every second, for smaller gains, and up to half of the time. It then also
// compacts the changes that are no longer kept. While a Redis queue drains, it hardly rests.
//
// Owned by the node. It must outlive its loop, which it blocks during a compaction.
class SpaceReclaimer {
 public:
  static constexpr Duration kFullPollInterval = std::chrono::minutes(1);
  static constexpr Duration kPollInterval = std::chrono::seconds(1);
  static constexpr uint64_t kTombstonesMany = 16'384;
  static constexpr uint64_t kGainMin = uint64_t{4} << 20;

  // All of these must outlive the reclaimer.
  struct Parts {
    const Clock* clock;
    Executor* loop;
    DataStore* data;
    const LogStore* log;
    DiskSpace* space;
  };

  explicit SpaceReclaimer(Parts parts);

  // Cancels the running compaction and starts no more. Any thread.
  void Stop() {
    stopped_ = true;
    parts_.space->Stop();
  }

 private:
  struct Deletions {
    uint64_t values = 0;
    // `values` when `gain` was estimated. The estimate is repeated after a quarter more deletions.
    uint64_t estimated_at = 0;
    bool estimated_urgently = false;
    uint64_t sequence = 0;  // the store's at that time; an older snapshot still holds the values
    uint64_t gain = 0;
  };
  // A key range to compact. Empty bounds mean the whole store.
  struct Span {
    std::string begin{};
    std::string end{};
    uint64_t bytes = 0;
    uint64_t gain = 0;
  };

  PeriodicTask::NextRun Poll();
  void FlushOldData();
  // Finds ranges with deletions from before this process started, which only the files reveal.
  [[nodiscard]] std::vector<Span> InheritedSpans() const;
  void CompactInherited();
  // Appends `span`. Neighbours share files, so they merge if that frees a fifth of the joint range.
  void AddSpan(Span span, std::vector<Span>* spans) const;
  // If `thorough`, it also considers replicas with fewer than kTombstonesMany deletions.
  void CompactReplicas(bool thorough);
  // Estimates the bytes that compacting the replica would free, or 0 if too small a share.
  [[nodiscard]] uint64_t GainOf(ReplicaId replica, Deletions* deletions) const;
  [[nodiscard]] uint64_t GainMin() const;
  void CompactDroppedChanges();
  void CompactLog();
  bool Compact(rocksdb::DB* db, const Span& span);

  const Parts parts_;
  std::atomic<bool> stopped_{false};
  PeriodicTask poller_;
  MonotonicTime next_full_poll_;
  MonotonicTime drains_until_{};  // a Redis queue counts as draining until then
  std::map<ReplicaId, Deletions> deletions_;
  std::optional<std::vector<Span>> inherited_;  // still to compact; unset until the first search
  bool is_urgent_ = false;    // in this poll, space is short and no compaction of data has failed
  bool lacked_room_ = false;  // for the last compaction of data
  int polls_unflushed_ = 0;
  uint64_t memory_bytes_ = 0;   // the data store's memtable size at the last full poll
  uint64_t log_sequence_ = 0;   // the log store's sequence number at the last full poll
  uint64_t data_sequence_ = 0;  // the data store's
  uint64_t log_excess_ = 0;     // the log store's overhead that the last compaction left
};

}  // namespace quorate

#endif  // SERVER_STORAGE_SPACE_RECLAIMER_H_
