#ifndef SERVER_REPLICATION_RAFT_GROUPS_GROUP_DISTANCE_H_
#define SERVER_REPLICATION_RAFT_GROUPS_GROUP_DISTANCE_H_

#include <algorithm>
#include <chrono>

#include "raft/raft_node.h"
#include "server/replication/lease_view.h"
#include "server/replication/replica_host.h"
#include "server/runtime/round_trips.h"

namespace quorate {

// Adapts a replica to the distance of the others. It keeps the lease of a leader whose majority is
// far away, since a read that wakes a quiet group waits for that majority.
//
// The Group owns it and uses it on its thread.
class GroupDistance {
 public:
  static constexpr Duration kDistantFrom = std::chrono::milliseconds(10);
  static constexpr Duration kAwakeAfterRead = std::chrono::minutes(10);

  // Call it about once a second while the group is awake.
  void Tick(const ReplicaSpec& spec, const RoundTrips& trips, LeaseSlot* lease,
            raft::RaftNode* node, MonotonicTime now) {
    Duration longest{};
    size_t distant = 0;
    for (const auto& [replica, member] : spec.members) {
      const Duration round_trip = trips.To(member);
      longest = std::max(longest, round_trip);
      distant += round_trip >= kDistantFrom ? 1 : 0;
    }
    node->SetRoundTrip(longest);
    if (lease->TakeWanted()) {
      awake_until_ = now + kAwakeAfterRead;
    }
    if (now < awake_until_ && distant > 0 && 2 * distant >= spec.members.size() &&
        spec.lease_enabled && node->role() == raft::Role::kLeader) {
      node->Wake(now);
    }
  }

 private:
  MonotonicTime awake_until_ = MonotonicTime::min();
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_GROUP_DISTANCE_H_
