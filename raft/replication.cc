#include "raft/replication.h"

#include <algorithm>
#include <utility>

#include "raft/quorum.h"

namespace quorate::raft {
namespace {

// The follower may have more than the leader knows, for example if a snapshot's acknowledgement was
// lost. So probe at the start of the log before sending a snapshot.
void SkipCompacted(Progress* follower, const RaftLog& log) {
  if (follower->next() <= log.compacted_index()) {
    follower->SkipTo(log.compacted_index().Next());
  }
}

}  // namespace

void Replication::Start(const Configuration& configuration, LogIndex last, MonotonicTime now) {
  followers_.clear();
  SetMembers(configuration, last, now);
}

void Replication::SetMembers(const Configuration& configuration, LogIndex last, MonotonicTime now) {
  std::erase_if(followers_,
                [&](const auto& entry) { return !IsMember(configuration, entry.first); });
  for (ReplicaId member : Members(configuration)) {
    if (member != config_.self) {
      followers_.emplace(member, Progress(config_, last.Next(), now));
    }
  }
}

Progress* Replication::Find(ReplicaId replica) {
  const auto found = followers_.find(replica);
  return found == followers_.end() ? nullptr : &found->second;
}

const Progress* Replication::Find(ReplicaId replica) const {
  const auto found = followers_.find(replica);
  return found == followers_.end() ? nullptr : &found->second;
}

void Replication::AllowAppends(ReplicaId follower, size_t bytes) {
  Progress* const progress = Find(follower);
  if (progress == nullptr) {
    return;
  }
  progress->Allow(bytes);
  if (progress->held_back() && bytes > 0) {
    WantFlush();
  }
}

std::vector<InflightAppends> Replication::UnderWay() const {
  std::vector<InflightAppends> under_way;
  for (const auto& [replica, progress] : followers_) {
    under_way.push_back({.follower = replica,
                         .bytes = progress.inflights().bytes(),
                         .held_back = progress.held_back()});
  }
  return under_way;
}

std::vector<FollowerProgress> Replication::Describe(MonotonicTime alive_since) const {
  std::vector<FollowerProgress> followers;
  for (const auto& [replica, progress] : followers_) {
    followers.push_back({.replica = replica,
                         .match = progress.match(),
                         .next = progress.next(),
                         .recently_active = progress.last_heard() > alive_since,
                         .inflight_bytes = progress.inflights().bytes(),
                         .log_unavailable = progress.log_unavailable(),
                         .awaits_snapshot = progress.state() == Progress::State::kSnapshot,
                         .returning = progress.returning()});
  }
  return followers;
}

void Replication::MarkAllHeard(MonotonicTime now) {
  for (auto& [replica, progress] : followers_) {
    progress.Heard(0, now);
  }
}

std::optional<AppendRequest> Replication::NextAppend(Progress* follower, const RaftLog& log,
                                                     const AppendHeader& header) {
  follower->HoldBack(false);
  if (!follower->CanSend()) {
    return std::nullopt;
  }
  SkipCompacted(follower, log);
  const bool probing = follower->state() == Progress::State::kProbe;
  const LogIndex last = log.unstable().last_unheld();
  const bool has_more = follower->next() <= last;
  const bool behind = has_more && follower->allowance() > 0;
  follower->HoldBack(has_more && !behind);
  const bool commit_alone = commit_due_ || !config_.commit_rides_along;
  const bool owes_commit = commit_alone && follower->commit_sent() < header.commit;
  if (!behind && !probing && !owes_commit) {
    return std::nullopt;
  }
  if (!behind) {
    return Probe(follower, log, header);
  }

  const LogIndex previous = follower->next().Previous();
  const absl::StatusOr<Term> previous_term = log.TermAt(previous);
  const size_t bytes_max = std::min(
      {config_.append_bytes_max, follower->inflights().bytes_left(), follower->allowance()});
  absl::StatusOr<std::vector<Entry>> entries = log.Entries(follower->next(), last, bytes_max);
  if (!previous_term.ok() || !entries.ok()) {
    follower->MarkLogUnavailable();
    return std::nullopt;
  }
  size_t bytes = 0;
  for (const Entry& entry : *entries) {
    bytes += entry.ByteSize();
  }
  follower->Sent(entries->back().index, bytes, header.commit);
  return AppendRequest{previous, *previous_term, *std::move(entries), header.commit, header.round};
}

bool Replication::OwesCommit(LogIndex commit) const {
  return std::any_of(followers_.begin(), followers_.end(), [&](const auto& entry) {
    return entry.second.commit_sent() < commit && entry.second.CanSend();
  });
}

std::optional<AppendRequest> Replication::Probe(Progress* follower, const RaftLog& log,
                                                const AppendHeader& header) {
  SkipCompacted(follower, log);
  const LogIndex previous = follower->next().Previous();
  const absl::StatusOr<Term> previous_term = log.TermAt(previous);
  if (!previous_term.ok()) {
    follower->MarkLogUnavailable();
    return std::nullopt;
  }
  follower->Sent(previous, 0, header.commit);
  return AppendRequest{previous, *previous_term, {}, header.commit, header.round};
}

LogIndex Replication::NextAfterRejection(const AppendResponse& response, const RaftLog& log) {
  // Nothing at or above the rejected index can be the next one to agree on.
  const LogIndex hint = std::clamp(response.conflict_index, LogIndex(1),
                                   std::max(response.rejected_index, LogIndex(1)));
  if (response.conflict_term.IsZero()) {
    return hint;
  }
  const LogIndex last =
      log.LastIndexUpToTerm(response.conflict_term, LogIndex(response.rejected_index.value() - 1));
  // If the leader has the conflicting term too, the logs agree at most up to its last entry of that
  // term. Otherwise skip that whole term on the follower, and all later terms on the leader.
  if (log.Matches(last, response.conflict_term)) {
    return last.Next();
  }
  return std::min(hint, last.Next());
}

LogIndex Replication::QuorumMatch(const Configuration& configuration, LogIndex persisted) const {
  return LogIndex(ReachedByQuorum(configuration, [&](ReplicaId voter) -> uint64_t {
    if (voter == config_.self) {
      return persisted.value();
    }
    const Progress* progress = Find(voter);
    return progress == nullptr || progress->returning() ? 0 : progress->match().value();
  }));
}

uint64_t Replication::QuorumRound(const Configuration& configuration, uint64_t newest) const {
  return ReachedByQuorum(configuration, [&](ReplicaId voter) -> uint64_t {
    if (voter == config_.self) {
      return newest;
    }
    const Progress* progress = Find(voter);
    return progress == nullptr ? 0 : progress->confirmed_round();
  });
}

MonotonicTime Replication::QuorumHeard(const Configuration& configuration,
                                       MonotonicTime now) const {
  const auto since_start = [](MonotonicTime time) {
    return static_cast<uint64_t>(std::max<int64_t>(time.time_since_epoch().count(), 0));
  };
  const uint64_t heard = ReachedByQuorum(configuration, [&](ReplicaId voter) -> uint64_t {
    if (voter == config_.self) {
      return since_start(now);
    }
    const Progress* progress = Find(voter);
    return progress == nullptr ? 0 : since_start(progress->last_heard());
  });
  return MonotonicTime(Duration(static_cast<int64_t>(heard)));
}

bool Replication::IsIdle(LogIndex last, MonotonicTime alive_since) const {
  return std::all_of(followers_.begin(), followers_.end(), [&](const auto& entry) {
    const Progress& progress = entry.second;
    return progress.match() == last && !progress.returning() && progress.last_heard() > alive_since;
  });
}

uint64_t Replication::QuietRound() const {
  uint64_t oldest = UINT64_MAX;
  for (const auto& [replica, progress] : followers_) {
    oldest = std::min(oldest, progress.quiet_round());
  }
  return oldest;
}

}  // namespace quorate::raft
