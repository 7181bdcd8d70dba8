#include "server/replication/raft_groups/log_compaction.h"

#include <algorithm>
#include <utility>

namespace quorate {

raft::LogIndex LogCompaction::Poll(const raft::RaftStatus& status, const Stored& stored,
                                   MonotonicTime now) {
  const LogFacts facts{.compacted = status.compacted_index,
                       .bytes = stored.log_bytes,
                       .last_by_size = stored.last_by_size,
                       .last_by_age = ages_.Note(status.applied, now),
                       .flushed = std::min(stored.flushed, status.applied),
                       .followers_hold = HeldByFollowers(status, stored.sends_snapshot),
                       .sends_snapshot = stored.sends_snapshot,
                       .moves = stored.moves};
  TruncationStep step = DecideTruncation(facts, keep_bytes_, bytes_max_ / 2);
  LogFacts own_facts = facts;
  own_facts.followers_hold.reset();
  const TruncationStep own_step = DecideTruncation(own_facts, keep_bytes_, 0);
  const uint64_t kept_for_others =
      step == own_step ? 0 : BytesRetainedForFollowers(facts, keep_bytes_);
  if (!others_->Keep(group_, kept_for_others)) {
    step = own_step;
  }
  flush_wanted_ |= step.flush;
  return step.drop_to;
}

void LogCompaction::Flush(TurnOutput* out) {
  if (!drop_to_.IsZero()) {
    out->appends.push_back({.group = group_, .drop_to = std::exchange(drop_to_, raft::LogIndex())});
  }
  out->flush_wanted |= std::exchange(flush_wanted_, false);
}

}  // namespace quorate
