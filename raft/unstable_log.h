#ifndef RAFT_UNSTABLE_LOG_H_
#define RAFT_UNSTABLE_LOG_H_

#include <deque>
#include <optional>
#include <vector>

#include "raft/types.h"

namespace quorate::raft {

// The in-memory tail of the log, (base, last] without gaps. It holds entries until they are durable
// and handed out to be applied, so the usual path never reads the disk. Everything up to `base` is
// durable in LogStorage. Owned by RaftLog; same thread.
class UnstableLog {
 public:
  UnstableLog(LogIndex base, Term base_term) : base_(base), base_term_(base_term), given_(base) {}

  [[nodiscard]] LogIndex base() const { return base_; }
  [[nodiscard]] size_t bytes() const { return bytes_; }
  [[nodiscard]] LogIndex last_index() const { return LogIndex(base_.value() + entries_.size()); }
  [[nodiscard]] Term last_term() const {
    return entries_.empty() ? base_term_ : entries_.back().term;
  }
  // Returns nothing unless `index` is in [base, last].
  [[nodiscard]] std::optional<Term> TermAt(LogIndex index) const;
  // `index` must be in (base, last].
  [[nodiscard]] const Entry& At(LogIndex index) const;

  // `entry` must be the next one.
  void Append(Entry entry);
  // Removes the entries after `previous`, which may be below base(). Removed entries stay in
  // LogStorage until the next Ready is durable, but are never read again.
  void CutAfter(LogIndex previous, Term previous_term);
  // Frees the entries up to `index`, which must be durable.
  void Release(LogIndex index);

  // Keeps the entries from `first` on from being written or sent. They must all be new.
  void HoldFrom(std::optional<LogIndex> first) { held_from_ = first; }
  [[nodiscard]] LogIndex last_unheld() const {
    return held_from_ ? held_from_->Previous() : last_index();
  }

  // An entry is new until TakeNew has returned it for a Ready.
  [[nodiscard]] bool HasNew() const { return given_ < last_unheld(); }
  std::vector<Entry> TakeNew();

 private:
  LogIndex base_;
  Term base_term_;
  std::deque<Entry> entries_;
  size_t bytes_ = 0;  // of entries_
  // The last entry of the current log that TakeNew has returned. base_ <= given_ <= last_index().
  LogIndex given_;
  std::optional<LogIndex> held_from_;
};

}  // namespace quorate::raft

#endif  // RAFT_UNSTABLE_LOG_H_
