#ifndef RAFT_RAFT_LOG_H_
#define RAFT_RAFT_LOG_H_

#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "raft/log_storage.h"
#include "raft/types.h"
#include "raft/unstable_log.h"

namespace quorate::raft {

// A replica's whole log: the durable part in LogStorage and the tail in UnstableLog.
// Invariants: compacted_index() <= commit() <= last_index(), and committed entries never change.
// Storage is read only in (compacted_index(), unstable().base()], so it may drop compacted entries
// at any time. Owned by RaftCore; same thread.
class RaftLog {
 public:
  // `commit` is clamped to the log, because after a crash the hard state may be ahead of it.
  RaftLog(const LogStorage* storage, LogIndex commit);

  [[nodiscard]] LogIndex compacted_index() const { return compacted_index_; }
  [[nodiscard]] LogIndex last_index() const { return unstable_.last_index(); }
  [[nodiscard]] Term last_term() const { return unstable_.last_term(); }
  [[nodiscard]] LogIndex commit() const { return commit_; }

  // Returns LogStorage::ConfigEntries. Call it only at startup.
  [[nodiscard]] std::vector<Entry> StoredConfigurations() const {
    return storage_->ConfigEntries();
  }
  // Returns kOutOfRange if the entry is compacted or past the end, and kDataLoss if unreadable.
  [[nodiscard]] absl::StatusOr<Term> TermAt(LogIndex index) const;
  // Returns false also if the term cannot be read.
  [[nodiscard]] bool Matches(LogIndex index, Term term) const;
  // Entries [first, last], at most bytes_max but at least one. `first` must be within the log.
  [[nodiscard]] absl::StatusOr<std::vector<Entry>> Entries(LogIndex first, LogIndex last,
                                                           size_t bytes_max) const;
  // Returns true if the other log is at least as up to date as this one (Raft paper, 5.4.1).
  [[nodiscard]] bool IsUpToDate(LogIndex other_last, Term other_last_term) const;

  // Terms never decrease along a log, so these two are binary searches.
  // The first index in (commit, upper] whose term is at least `term`, which must be TermAt(upper).
  [[nodiscard]] LogIndex FirstIndexOfTerm(Term term, LogIndex upper) const;
  // The last index in [compacted_index, upper] whose term is at most `term`, or compacted_index.
  [[nodiscard]] LogIndex LastIndexUpToTerm(Term term, LogIndex upper) const;

  void Append(Entry entry) { unstable_.Append(std::move(entry)); }
  // Removes the entries after `previous`, which must not be below commit().
  void CutAfter(LogIndex previous, Term previous_term);
  // Advances the commit index, but not past the end of the log. Returns true if it moved.
  bool CommitTo(LogIndex index);
  // Discards the entries up to `index`, which must be committed and durable, and keeps its term.
  // Returns false and changes nothing if it is already compacted or its term cannot be read.
  bool CompactTo(LogIndex index);
  // Empties the log and restarts it after a snapshot's `index`, which must be above commit().
  void Reset(LogIndex index, Term term);

  [[nodiscard]] UnstableLog& unstable() { return unstable_; }
  [[nodiscard]] const UnstableLog& unstable() const { return unstable_; }

 private:
  const LogStorage* const storage_;
  LogIndex compacted_index_;
  Term compacted_term_;
  UnstableLog unstable_;
  LogIndex commit_;
};

}  // namespace quorate::raft

#endif  // RAFT_RAFT_LOG_H_
