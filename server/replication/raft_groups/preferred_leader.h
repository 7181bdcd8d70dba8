#ifndef SERVER_REPLICATION_RAFT_GROUPS_PREFERRED_LEADER_H_
#define SERVER_REPLICATION_RAFT_GROUPS_PREFERRED_LEADER_H_

#include <algorithm>
#include <optional>

#include "server/runtime/runtime.h"

namespace quorate {

// Decides when to return leadership to the preferred leader, the group's first member: once it has
// been fit to lead for a while. A damaged member hands leadership straight back, so the delay
// doubles after each return that did not last.
//
// LeadershipControl owns it and uses it on its thread.
class PreferredLeader {
 public:
  // `delay` is ReplicaHost::Options::leadership_return_delay.
  explicit PreferredLeader(Duration delay) : least_(delay) {}

  // Called on the leader; `fit` says whether the preferred leader could take over now. Returns true
  // if the transfer should start.
  [[nodiscard]] bool IsDue(bool fit, MonotonicTime now) {
    if (!fit) {
      Restart();
      return false;
    }
    if (!fit_since_) {
      fit_since_ = now;
      return false;
    }
    if (now - *fit_since_ < std::max(delay_, least_)) {
      return false;
    }
    const bool came_back = returned_ && now - *returned_ < 2 * delay_;
    delay_ = came_back ? std::min(2 * delay_, kDelayTimesMax * least_) : least_;
    returned_ = now;
    Restart();
    return true;
  }
  // Restarts the wait, for example because the preferred leader may have changed.
  void Restart() { fit_since_.reset(); }

 private:
  static constexpr int kDelayTimesMax = 60;

  const Duration least_;
  Duration delay_{0};
  std::optional<MonotonicTime> fit_since_;
  std::optional<MonotonicTime> returned_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_PREFERRED_LEADER_H_
