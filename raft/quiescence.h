// Quiescence: an idle group stops sending heartbeats ("goes quiet") until it is needed again.
//
// An idle leader offers quiescence in its heartbeats. A follower whose log ends where the leader's
// does goes quiet and says so in its response. The leader goes quiet once all followers have
// accepted the current offer. It sends heartbeats until then, so lost messages are harmless.
//
// Safety is unaffected, because a quiet replica merely stops its timers. For liveness:
//   - A quiet leader wakes on any message that is not part of this handshake. If it was deposed,
//     the new leader keeps sending to it, because that leader cannot go quiet without its response.
//   - A follower that is awake alone campaigns after the usual timeout, and its pre-vote wakes the
//     others. So no single message has to arrive.
//   - A quiet follower of an active leader wakes on any heartbeat without an offer.
//   - A quiet follower whose leader is gone wakes when the driver calls SuspectLeader.
#ifndef RAFT_QUIESCENCE_H_
#define RAFT_QUIESCENCE_H_

#include <cstdint>
#include <utility>

#include "raft/types.h"

namespace quorate::raft {

// One replica's state in that handshake. Owned by RaftCore, which decides whether the group is
// idle; same thread.
class Quiescence {
 public:
  explicit Quiescence(Duration quiet_after) : quiet_after_(quiet_after) {}

  [[nodiscard]] bool quiet() const { return quiet_; }
  // Records activity and wakes the replica. Returns true if it was quiet.
  bool MarkActive(MonotonicTime now) {
    busy_at_ = now;
    offered_round_ = 0;
    return std::exchange(quiet_, false);
  }

  // ---- Followers. Goes quiet or wakes on a heartbeat, and returns quiet().
  bool Follow(bool offered_and_idle) {
    quiet_ = offered_and_idle && quiet_after_ > Duration(0);
    return quiet_;
  }

  // ---- Leaders.
  // Returns true if the group has been idle for `quiet_after`, unless that is zero.
  [[nodiscard]] bool IsDue(MonotonicTime now) const {
    return quiet_after_ > Duration(0) && now - busy_at_ >= quiet_after_;
  }
  // Returns true if `round`, which is about to be sent, should offer quiescence.
  bool Offer(bool idle, uint64_t round) {
    if (!idle) {
      offered_round_ = 0;
    } else if (offered_round_ == 0) {
      offered_round_ = round;
    }
    return offered_round_ != 0;
  }
  [[nodiscard]] bool IsOffered() const { return !quiet_ && offered_round_ != 0; }
  // Records that all followers went quiet in `round` or later. If that round belongs to the current
  // offer, the leader goes quiet too and the result is true.
  bool Agreed(uint64_t round) {
    if (!IsOffered() || round < offered_round_) {
      return false;
    }
    quiet_ = true;
    return true;
  }

 private:
  const Duration quiet_after_;
  bool quiet_ = false;
  MonotonicTime busy_at_;
  uint64_t offered_round_ = 0;  // the first round of the current offer; zero if there is none
};

}  // namespace quorate::raft

#endif  // RAFT_QUIESCENCE_H_
