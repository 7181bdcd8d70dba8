#include "server/replication/raft_groups/log_truncation.h"

#include <algorithm>

namespace quorate {

TruncationStep DecideTruncation(const LogFacts& facts, uint64_t keep_bytes, uint64_t hard_bytes) {
  const bool large = facts.bytes > keep_bytes + keep_bytes / 4;
  raft::LogIndex wanted = facts.last_by_age;
  if (large) {
    wanted = std::max(wanted, facts.last_by_size);
  }
  if (facts.followers_hold && facts.bytes <= hard_bytes) {
    wanted = std::min(wanted, *facts.followers_hold);
  }
  const bool holds_up_move = facts.moves && WouldBeSentWhole(facts.compacted, facts.bytes);
  if (holds_up_move) {
    wanted = std::max(wanted, raft::LogIndex(1));
  }
  TruncationStep step;
  step.flush = (large || holds_up_move) && wanted > facts.flushed;
  const raft::LogIndex last = std::min(wanted, facts.flushed);
  if (last > facts.compacted) {
    step.drop_to = last;
  }
  return step;
}

std::optional<raft::LogIndex> HeldByFollowers(const raft::RaftStatus& status, bool sends_snapshot) {
  std::optional<raft::LogIndex> held;
  for (const raft::FollowerProgress& follower : status.followers) {
    if (!follower.recently_active || (follower.awaits_snapshot && !sends_snapshot)) {
      continue;
    }
    // Keep the entries that follow the snapshot in flight.
    const raft::LogIndex match = follower.awaits_snapshot ? status.compacted_index : follower.match;
    held = std::min(held.value_or(match), match);
  }
  return held;
}

uint64_t BytesRetainedForFollowers(const LogFacts& facts, uint64_t keep_bytes) {
  return facts.sends_snapshot ? 0 : facts.bytes - std::min(facts.bytes, keep_bytes);
}

raft::LogIndex LogAges::Note(raft::LogIndex last, MonotonicTime now) {
  if (marks_.empty() || now - marks_.back().first >= spacing_) {
    marks_.emplace_back(now, last);
  }
  while (marks_.size() > 1 && now - marks_[1].first >= age_) {
    marks_.pop_front();
  }
  return now - marks_.front().first >= age_ ? marks_.front().second : raft::LogIndex();
}

}  // namespace quorate
