#ifndef RAFT_REPLICATION_H_
#define RAFT_REPLICATION_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "raft/answers.h"
#include "raft/config.h"
#include "raft/message.h"
#include "raft/progress.h"
#include "raft/raft_log.h"
#include "raft/types.h"

namespace quorate::raft {

// The leader's side of log replication: it keeps a Progress for each follower and builds their
// appends. It is empty unless this replica leads. Owned by RaftCore; same thread.
//
// The commit index sent to followers is capped at the leader's *applied* index. A follower exposes
// what it applies, to follower reads and to reads confirmed while it led, and a lease read returns
// what the leader has applied. If a follower were ahead, a read there could see a write that a
// later lease read misses. Commit indexes from earlier leaders are below this leader's first entry,
// which it must apply to get a lease. A snapshot covers only what its sender has applied.
class Replication {
 public:
  // The fields that every append carries besides its entries.
  struct AppendHeader {
    LogIndex commit;  // at most what the leader has applied
    uint64_t round = 0;
  };

  explicit Replication(const RaftConfig& config) : config_(config) {}

  // Starts tracking all other members, and probes each after `last`.
  void Start(const Configuration& configuration, LogIndex last, MonotonicTime now);
  // Switches to a new configuration. New members are probed after `last`; others keep their state.
  void SetMembers(const Configuration& configuration, LogIndex last, MonotonicTime now);
  void Stop() { followers_.clear(); }

  // Returns null for a non-member.
  [[nodiscard]] Progress* Find(ReplicaId replica);
  [[nodiscard]] const Progress* Find(ReplicaId replica) const;
  [[nodiscard]] std::map<ReplicaId, Progress>& followers() { return followers_; }
  [[nodiscard]] const std::map<ReplicaId, Progress>& followers() const { return followers_; }
  // These implement RaftNode::AllowAppends, RaftNode::UnderWay and RaftStatus::followers. A
  // follower is recently active if it responded after `alive_since`.
  void AllowAppends(ReplicaId follower, size_t bytes);
  [[nodiscard]] std::vector<InflightAppends> UnderWay() const;
  [[nodiscard]] std::vector<FollowerProgress> Describe(MonotonicTime alive_since) const;

  // Treats every follower as having responded at `now`. Call it when the group wakes.
  void MarkAllHeard(MonotonicTime now);

  // Notes that there may be appends to send. They are built when the next Ready is taken, which
  // batches all entries proposed until then.
  void WantFlush() { flush_wanted_ = true; }
  // Like WantFlush, but sends a new commit index even if there are no entries to carry it
  // (RaftConfig::commit_rides_along).
  void WantCommitSent() { commit_due_ = flush_wanted_ = true; }
  [[nodiscard]] bool flush_wanted() const { return flush_wanted_; }
  void Flushed() { commit_due_ = flush_wanted_ = false; }

  // Returns the next append for `follower` and records it as sent. Returns nothing if there is
  // nothing to send, the window is full, or the log is unreadable (Progress::log_unavailable). The
  // append has no entries if the follower's allowance is used up (Progress::held_back).
  std::optional<AppendRequest> NextAppend(Progress* follower, const RaftLog& log,
                                          const AppendHeader& header);
  // Returns true if a follower that can take an append has not yet been sent `commit`.
  [[nodiscard]] bool OwesCommit(LogIndex commit) const;
  // Returns an empty append that probes the follower's log, even if the window is full. The
  // follower must not be waiting for a snapshot.
  std::optional<AppendRequest> Probe(Progress* follower, const RaftLog& log,
                                     const AppendHeader& header);

  // Returns the index to try next, skipping a term at a time (Raft paper, end of section 5.3).
  [[nodiscard]] static LogIndex NextAfterRejection(const AppendResponse& response,
                                                   const RaftLog& log);

  // Returns the highest index that a quorum has on disk. The leader counts with `persisted` if it
  // is a voter. Returning followers do not count.
  [[nodiscard]] LogIndex QuorumMatch(const Configuration& configuration, LogIndex persisted) const;
  // Returns the newest round that a quorum has acknowledged. The leader counts with `newest`.
  [[nodiscard]] uint64_t QuorumRound(const Configuration& configuration, uint64_t newest) const;
  // Returns the latest time since which a quorum has responded.
  [[nodiscard]] MonotonicTime QuorumHeard(const Configuration& configuration,
                                          MonotonicTime now) const;
  // Returns true if all followers match `last`, responded after `alive_since`, and none is
  // returning.
  [[nodiscard]] bool IsIdle(LogIndex last, MonotonicTime alive_since) const;
  // Returns the lowest round in which a follower went quiet, or zero if one is awake.
  [[nodiscard]] uint64_t QuietRound() const;

 private:
  const RaftConfig& config_;
  std::map<ReplicaId, Progress> followers_;
  bool flush_wanted_ = false;
  bool commit_due_ = false;  // the next flush sends the commit index, even without entries
};

}  // namespace quorate::raft

#endif  // RAFT_REPLICATION_H_
