// When leadership goes back to where it is wanted.
#ifndef SERVER_REPLICATION_RAFT_GROUPS_PREFERRED_LEADER_H_
#define SERVER_REPLICATION_RAFT_GROUPS_PREFERRED_LEADER_H_

#include <algorithm>
#include <optional>

#include "server/runtime/runtime.h"

namespace quorate {

// A leader gives its office to the group's first member once that has been fit to lead for a while.
// From a member that is damaged leadership comes straight back again, so each return that did not
// last makes the next one wait longer.
//
// Owned by LeadershipControl; same thread.
class PreferredLeader {
 public:
  // `delay`: ReplicaHost::Options::leadership_return_delay.
  explicit PreferredLeader(Duration delay) : least_(delay) {}

  // As of now this replica leads, and the first member could do so in its place, or not. True: it
  // shall be asked.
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
  // Another member may be the first one now.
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
