// Gives back the disk that deleted values and cut logs still take.
#ifndef SERVER_STORAGE_SPACE_RECLAIMER_H_
#define SERVER_STORAGE_SPACE_RECLAIMER_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "raft/types.h"
#include "server/runtime/runtime.h"

namespace rocksdb {
class DB;
}  // namespace rocksdb

namespace quorate {

class DataStore;
class LogStore;

// RocksDB compacts when more is written; where nothing is, what was deleted stays for ever, and
// what is in memory is never flushed, so no log can be cut. Once a minute this does what the writes
// that do not come would have done:
//  - flushes data that has been in memory for minutes;
//  - compacts replicas that have lost a fifth of their keys or half of their bytes;
//  - compacts a log store that is little written to and is mostly entries that were cut.
// A scan has to pass the tombstones of its range, and a queue leaves them by thousands. So it also
// looks each second for replicas that have lost a fifth of their keys and kTombstonesMany at least.
// It works a tenth of the time at most, otherwise never for less than kGainMin, and not where the
// volume has no room for what would be written: a store that runs full stops.
//
// Owned by the node, and outlives its loop, which it blocks for as long as a compaction takes.
class SpaceReclaimer {
 public:
  static constexpr Duration kLookEvery = std::chrono::minutes(1);
  static constexpr Duration kGlanceEvery = std::chrono::seconds(1);
  static constexpr uint64_t kTombstonesMany = 16'384;
  static constexpr uint64_t kGainMin = uint64_t{4} << 20;

  // All outlive it.
  struct Parts {
    const Clock* clock;
    Executor* loop;
    DataStore* data;
    const LogStore* log;
    const rocksdb::Env* env;  // Runtime's
    std::string folder;       // on the volume of both
  };

  explicit SpaceReclaimer(Parts parts);

  // Any thread. Breaks off what is under way; nothing more begins.
  void Stop() { stopped_ = true; }

 private:
  struct Loss {
    uint64_t values = 0;
    // It is judged again once it has lost a quarter more.
    uint64_t judged_at = 0;
    uint64_t gain = 0;
  };
  // Records that are compacted together. Without bounds: all.
  struct Span {
    std::string begin{};
    std::string end{};
    uint64_t bytes = 0;
    uint64_t gain = 0;
  };

  void Look();
  void FlushOldData();
  // What was removed before this process began shows in the files only.
  [[nodiscard]] std::vector<Span> InheritedSpans() const;
  void CompactInherited();
  // Behind the others. Neighbours share files, so they become one where a fifth of that is gained.
  void AddSpan(Span span, std::vector<Span>* spans) const;
  // `thorough`: also those with few tombstones.
  void CompactReplicas(bool thorough);
  // What compacting it would give back; 0: too little of it.
  [[nodiscard]] uint64_t GainOf(ReplicaId replica, Loss* loss) const;
  void CompactLog();
  bool Compact(rocksdb::DB* db, const Span& span);

  const Parts parts_;
  std::atomic<bool> stopped_{false};
  MonotonicTime next_thorough_look_;
  std::map<ReplicaId, Loss> losses_;
  std::optional<std::vector<Span>> inherited_;  // those that are left; unset: not looked for yet
  bool lacks_room_ = false;                     // and has said so
  int looks_unflushed_ = 0;
  uint64_t memory_bytes_ = 0;  // of the data store at the last look
  uint64_t log_sequence_ = 0;  // RocksDB's at the last look
  uint64_t log_excess_ = 0;    // of its files over its entries, that no compaction could remove
};

}  // namespace quorate

#endif  // SERVER_STORAGE_SPACE_RECLAIMER_H_
