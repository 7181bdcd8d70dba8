// The parts of leader election that are no messages: the randomised timer, the promise not to vote,
// and the tally of votes.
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

// When to campaign (Raft paper, section 5.2), and until when not to help others to (thesis, 4.2.3
// and 6.4.1): who hears from a leader promises it election_timeout_min without a rival. Leases rest
// on that promise, so it is kept by this replica's own clock, whatever terms go by meanwhile.
// Promises go by the full time, the timer by that for waits.
// Owned by RaftCore; same thread.
class Election {
 public:
  // `promised_before`: an earlier life may have made a promise that is forgotten now.
  Election(const RaftConfig& config, bool promised_before, const WaitClock& clock);

  // A message of the present leader arrived.
  void HeardLeader(const WaitClock& clock);
  // The leader is asked to show itself, and helped until then like one that was heard. No lease
  // rests on that: RestartShortly ends it.
  void AwaitLeader(const WaitClock& clock);
  // It has not yet.
  [[nodiscard]] bool awaits_leader() const { return awaits_leader_; }
  // Draws a new time-out, counted from now.
  void RestartTimer(const WaitClock& clock);
  // The same where about a time-out of silence has passed already: in place of timeout_min a leader
  // that lives after all gets `grace` to show itself. Rivals draw from `spread`.
  void RestartShortly(const WaitClock& clock, Duration grace, Duration spread);
  // As RestartTimer for a vote that was just given: its way over a disk of this pace is not held
  // against the candidate.
  void AwaitVotes(const WaitClock& clock, const DiskLatency& pace);
  // Another replica is about to campaign: it gets the time that its own vote needs on such a disk,
  // during which nothing is heard of it. Once for each time-out of this replica's, so that one that
  // only ever announces its campaigns holds nobody up.
  void GiveWay(const WaitClock& clock, const DiskLatency& pace);

  [[nodiscard]] bool TimedOut(const WaitClock& clock) const {
    return clock.for_waits() >= deadline_;
  }
  [[nodiscard]] bool PromiseHolds(const WaitClock& clock) const {
    return clock.now() < promise_until_ || (awaits_leader_ && clock.now() < awaits_until_);
  }

  // Starts a count without any votes in it.
  void StartTally() {
    votes_.clear();
    awaits_leader_ = false;
  }
  // The first answer of a voter counts.
  void Record(ReplicaId voter, bool granted);
  [[nodiscard]] VoteResult Result(const Configuration& configuration) const;

 private:
  [[nodiscard]] Duration Draw(Duration below);

  const Duration timeout_min_;
  const Duration timeout_max_;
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
