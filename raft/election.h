#ifndef RAFT_ELECTION_H_
#define RAFT_ELECTION_H_

#include <cstdint>
#include <map>
#include <optional>

#include "raft/config.h"
#include "raft/disk_latency.h"
#include "raft/quorum.h"
#include "raft/random.h"
#include "raft/types.h"
#include "raft/wait_clock.h"

namespace quorate::raft {

// Holds the randomized election timer (Raft paper, section 5.2), the vote tally and the vote
// promise: a replica that hears from a leader votes for no other for election_timeout_min (thesis,
// 4.2.3 and 6.4.1). Leases depend on the promise, so it holds across term changes. The promise uses
// WaitClock::now and the timer WaitClock::for_waits. Owned by RaftCore; same thread.
class Election {
 public:
  // `promised_before` says that the replica may have made a promise before it restarted.
  Election(const RaftConfig& config, bool promised_before, const WaitClock& clock);

  // Renews the promise and restarts the timer on a message from the current leader.
  void HeardLeader(const WaitClock& clock);
  // Withholds votes, as HeardLeader does, while a woken follower waits to hear from its leader. No
  // lease depends on this, so RestartShortly may end it early.
  void AwaitLeader(const WaitClock& clock);
  [[nodiscard]] bool awaits_leader() const { return awaits_leader_; }
  // Draws a new timeout, counted from now.
  void RestartTimer(const WaitClock& clock);
  // Sets the timer to `grace` plus a random part of `spread`, for when about a timeout has already
  // passed. `grace` lets a live leader respond, and `spread` keeps candidates apart.
  void RestartShortly(const WaitClock& clock, Duration grace, Duration spread);
  // Restarts the timer after a vote, adding the time that the disk needs to persist votes. The
  // random part grows with the round trip, or distant candidates would split the vote again.
  void AwaitVotes(const WaitClock& clock, const DiskLatency& latency);
  // Delays the timer so that another candidate has time to persist its own vote. This works once
  // per timeout, so a replica that only ever sends pre-votes cannot block elections.
  void GiveWay(const WaitClock& clock, const DiskLatency& latency);

  [[nodiscard]] bool TimedOut(const WaitClock& clock) const {
    return clock.for_waits() >= deadline_;
  }
  [[nodiscard]] bool PromiseHolds(const WaitClock& clock) const {
    return clock.now() < promise_until_ || (awaits_leader_ && clock.now() < awaits_until_);
  }

  void SetRoundTrip(Duration round_trip) { round_trip_ = round_trip; }
  [[nodiscard]] Duration round_trip() const { return round_trip_; }

  void StartTally() {
    votes_.clear();
    awaits_leader_ = false;
  }
  // Records a vote. Only a voter's first response counts.
  void Record(ReplicaId voter, bool granted);
  [[nodiscard]] VoteResult Result(const Configuration& configuration) const;

 private:
  [[nodiscard]] Duration Draw(Duration below);

  const Duration timeout_min_;
  const Duration timeout_max_;
  Duration round_trip_{0};
  Random random_;
  MonotonicTime deadline_;
  bool gave_way_ = false;
  MonotonicTime promise_until_;
  bool awaits_leader_ = false;
  MonotonicTime awaits_until_;
  std::map<ReplicaId, bool> votes_;
};

}  // namespace quorate::raft

#endif  // RAFT_ELECTION_H_
