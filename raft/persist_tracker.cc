#include "raft/persist_tracker.h"

#include <algorithm>

#include "raft/check.h"

namespace quorate::raft {

void PersistTracker::Add(const Ready& ready, MonotonicTime now) {
  QUORATE_CHECK(pending_.empty() || pending_.back().token < ready.persist_token);
  LogIndex last;
  if (ready.snapshot) {
    last = ready.snapshot->index;
  }
  if (!ready.entries.empty()) {
    last = ready.entries.back().index;
  }
  pending_.push_back({ready.persist_token, now, ready.hard_state, last});
}

void PersistTracker::CutAfter(LogIndex previous) {
  persisted_ = std::min(persisted_, previous);
  for (PendingWrite& ready : pending_) {
    ready.last_index = std::min(ready.last_index, previous);
  }
}

void PersistTracker::Reset() { CutAfter(LogIndex()); }

void PersistTracker::Complete(uint64_t token, MonotonicTime now) {
  while (!pending_.empty() && pending_.front().token <= token) {
    const PendingWrite& done = pending_.front();
    if (done.hard_state) {
      durable_ = *done.hard_state;
    }
    persisted_ = std::max(persisted_, done.last_index);
    latency_.Took(now - done.since, now);
    pending_.pop_front();
  }
}

bool PersistTracker::IsStuck(Duration usual, MonotonicTime now) const {
  return !pending_.empty() && now - pending_.front().since >= latency_.StuckTimeout(usual, now);
}

}  // namespace quorate::raft
