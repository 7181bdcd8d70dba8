#ifndef RAFT_APPLY_QUEUE_H_
#define RAFT_APPLY_QUEUE_H_

#include <deque>
#include <vector>

#include "raft/types.h"

namespace quorate::raft {

// Tracks the committed entries that were handed to the state machine. Each is handed out once, in
// order, and none while `unapplied_bytes_max` bytes are waiting to be applied.
// Invariant: applied <= handed_out. Owned by RaftCore; same thread.
class ApplyQueue {
 public:
  ApplyQueue(LogIndex applied, size_t unapplied_bytes_max)
      : handed_out_(applied), applied_(applied), unapplied_bytes_max_(unapplied_bytes_max) {}

  [[nodiscard]] LogIndex handed_out() const { return handed_out_; }
  [[nodiscard]] LogIndex applied() const { return applied_; }
  [[nodiscard]] bool Full() const { return unapplied_bytes_ >= unapplied_bytes_max_; }

  // `entries` must follow handed_out() without a gap.
  void HandOut(const std::vector<Entry>& entries);
  // Advances applied() to `index`, but not past handed_out().
  void Applied(LogIndex index);
  // Skips to a snapshot at `index`, above handed_out(). Applied reports its completion as usual.
  void Reset(LogIndex index);

 private:
  struct Batch {
    LogIndex last_index;
    size_t bytes;
  };

  LogIndex handed_out_;
  LogIndex applied_;
  const size_t unapplied_bytes_max_;
  size_t unapplied_bytes_ = 0;
  std::deque<Batch> batches_;
};

}  // namespace quorate::raft

#endif  // RAFT_APPLY_QUEUE_H_
