#include "raft/next_ready.h"

#include <algorithm>

#include "raft/check.h"

namespace quorate::raft {

// The commit index alone is not worth a write: it is learned again after a crash.
bool NextReady::MustWrite(const HardState& held) const {
  return given_.term != held.term || given_.voted_for != held.voted_for ||
         given_.cured != held.cured;
}

// A truncation is always followed by the entries that replace the removed ones.
bool NextReady::MustSync(const std::vector<Entry>& entries) {
  if (!entries.empty() && std::exchange(log_was_cut_, false)) {
    return true;
  }
  return std::any_of(entries.begin(), entries.end(),
                     [](const Entry& entry) { return entry.kind == EntryKind::kConfig; });
}

bool NextReady::HasAny(const HardState& held, const UnstableLog& log) const {
  if (role_changed_ || outbox_.HasImmediate() || !reads_.empty() || !reads_refused_.empty() ||
      !snapshots_wanted_.empty()) {
    return true;
  }
  if (installing_token_) {
    return false;
  }
  return snapshot_ || !outbox_.empty() || log.HasNew() || MustWrite(held);
}

Ready NextReady::Take(const HardState& held, UnstableLog* log, bool disk_idle) {
  Ready ready;
  ready.persist_token = ++last_token_;
  ready.reads = std::exchange(reads_, {});
  ready.reads_refused = std::exchange(reads_refused_, {});
  ready.snapshots_wanted = std::exchange(snapshots_wanted_, {});
  ready.role_changed = std::exchange(role_changed_, false);
  if (installing_token_) {
    outbox_.MoveImmediate(&ready);
    return ready;
  }
  ready.snapshot = std::exchange(snapshot_, std::nullopt);
  if (ready.snapshot) {
    installing_token_ = ready.persist_token;
  }
  ready.entries = log->TakeNew();
  const bool must_write = MustWrite(held);
  const bool writes_log = ready.snapshot || !ready.entries.empty();
  ready.must_sync = must_write || ready.snapshot || MustSync(ready.entries);
  if (must_write || (writes_log && given_.commit != held.commit)) {
    ready.hard_state = held;
    given_ = held;
  }
  outbox_.MoveTo(&ready, disk_idle);
  return ready;
}

void NextReady::OnPersisted(uint64_t token) {
  QUORATE_CHECK(token <= last_token_);
  if (installing_token_ && token >= *installing_token_) {
    installing_token_.reset();
  }
}

}  // namespace quorate::raft
