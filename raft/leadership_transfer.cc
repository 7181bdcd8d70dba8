#include "raft/leadership_transfer.h"

namespace quorate::raft {

ReplicaId FindSuccessor(const std::vector<ReplicaId>& voters, const Replication& replication,
                        MonotonicTime alive_since) {
  ReplicaId best;
  LogIndex best_match;
  for (ReplicaId voter : voters) {
    const Progress* progress = replication.Find(voter);
    if (progress == nullptr || progress->log_unavailable() || progress->returning() ||
        progress->state() == Progress::State::kSnapshot || progress->last_heard() <= alive_since) {
      continue;
    }
    if (best.IsZero() || progress->match() > best_match) {
      best = voter;
      best_match = progress->match();
    }
  }
  return best;
}

}  // namespace quorate::raft
