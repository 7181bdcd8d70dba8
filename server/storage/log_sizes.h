#ifndef SERVER_STORAGE_LOG_SIZES_H_
#define SERVER_STORAGE_LOG_SIZES_H_

#include <cstdint>
#include <deque>

#include "raft/types.h"

namespace quorate {

// Tracks the size of a group's log by index. It keeps one number for each run of 64 KiB of entries.
// Truncation within a run uses the run's average entry size. Whole runs are exact, so the error
// does not accumulate.
class LogSizes {
 public:
  // Indexes grow from call to call.
  void Append(raft::LogIndex index, uint64_t bytes);
  // Forgets entries from `first` on, or up to `last`.
  void CutFrom(raft::LogIndex first);
  void DropTo(raft::LogIndex last);
  void Clear();

  [[nodiscard]] uint64_t total() const {
    return runs_.empty() ? 0
                         : runs_.back().end_offset - runs_.front().end_offset + runs_.front().bytes;
  }
  [[nodiscard]] uint64_t BytesAfter(raft::LogIndex index) const;
  // Returns the index to truncate up to in order to keep about `bytes`, or zero.
  [[nodiscard]] raft::LogIndex LastBefore(uint64_t bytes) const;
  // Returns the last index of a read of `bytes` from `first`, which must be in the log. The result
  // is at least `first`. It is exact for large entries, and at most one run too far otherwise.
  [[nodiscard]] raft::LogIndex LastThatFits(raft::LogIndex first, uint64_t bytes) const;

 private:
  struct Run {
    raft::LogIndex first;
    raft::LogIndex last;
    uint64_t bytes = 0;
    uint64_t end_offset = 0;  // that of the run before, plus `bytes`

    [[nodiscard]] uint64_t count() const { return last.value() - first.value() + 1; }
    // Estimates the size of `entries` of the run's entries.
    [[nodiscard]] uint64_t Share(uint64_t entries) const;
  };

  std::deque<Run> runs_;  // ascending
};

}  // namespace quorate

#endif  // SERVER_STORAGE_LOG_SIZES_H_
