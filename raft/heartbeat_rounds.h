#ifndef RAFT_HEARTBEAT_ROUNDS_H_
#define RAFT_HEARTBEAT_ROUNDS_H_

#include <cstdint>
#include <deque>
#include <optional>

#include "raft/config.h"
#include "raft/types.h"

namespace quorate::raft {

// Numbers a leader's heartbeat rounds and derives its lease from them. A round that a majority
// acknowledged proves that this replica was the leader when the round was *sent*, however late the
// responses arrive (Raft thesis, section 6.4.1).
//
// Each voter of that majority then votes for no other replica for election_timeout_min by its own
// clock. That clock may run faster than ours by clock_drift_max, so the lease ends at
// sent + election_timeout_min / (1 + clock_drift_max).
// Owned by RaftCore; same thread.
class HeartbeatRounds {
 public:
  explicit HeartbeatRounds(const RaftConfig& config);

  // Discards all rounds when leadership changes. Round numbers keep increasing, so a late response
  // from an earlier term cannot confirm a new round.
  void Reset();
  // Opens a round that is about to be sent.
  uint64_t Open(MonotonicTime now);
  // Records that a majority acknowledged `round`. confirmed() never decreases.
  void Confirm(uint64_t round);

  [[nodiscard]] uint64_t newest() const { return newest_; }
  [[nodiscard]] uint64_t confirmed() const { return confirmed_; }
  [[nodiscard]] MonotonicTime newest_sent() const { return newest_sent_; }
  // Returns when the lease ends. It is empty until a round of this term is confirmed, and for the
  // rest of the term after ForbidLease.
  [[nodiscard]] std::optional<MonotonicTime> LeaseEnd() const;
  // Drops the lease until another round is confirmed. Call it when the voters change.
  void ForgetLease() { confirmed_sent_.reset(); }
  // Drops the lease until a round opened after this call is confirmed. Call it when send times are
  // unreliable: the clock has missed time, or may do so unnoticed while the group is quiet.
  void InvalidateLease();
  // Call this before sending TimeoutNow. However late that arrives, it overrides all vote promises.
  void ForbidLease() { lease_forbidden_ = true; }
  // Overrides RaftConfig::lease_enabled.
  void EnableLease(bool enabled) { lease_enabled_ = enabled; }

 private:
  struct Round {
    uint64_t number;
    MonotonicTime sent;
  };

  const Duration lease_length_;
  bool lease_enabled_;
  uint64_t newest_ = 0;
  MonotonicTime newest_sent_;
  uint64_t confirmed_ = 0;
  std::optional<MonotonicTime> confirmed_sent_;
  bool lease_forbidden_ = false;
  // The unconfirmed rounds. They are bounded, because a leader without confirmations steps down
  // after election_timeout_min, and reads open a round only when their last one is confirmed.
  std::deque<Round> open_;
};

}  // namespace quorate::raft

#endif  // RAFT_HEARTBEAT_ROUNDS_H_
