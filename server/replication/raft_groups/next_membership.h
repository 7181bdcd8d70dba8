#ifndef SERVER_REPLICATION_RAFT_GROUPS_NEXT_MEMBERSHIP_H_
#define SERVER_REPLICATION_RAFT_GROUPS_NEXT_MEMBERSHIP_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "raft/config.h"

namespace quorate {

// Returns the next configuration to propose on the way to the voters `target`, which must be sorted
// and not empty. New members join as learners, then replace the leaving voters in one joint change.
// Raft rejects that change until they have caught up, so it is returned repeatedly. Other learners
// are removed, except the sorted `read_replicas`, for which nothing waits. If a sole voter's move
// is cancelled, the joint change is reverted, unless Raft finds it too late.
//
// Returns nullopt if another change is in progress, `now` is newer than `epoch`, or the target is
// reached.
[[nodiscard]] std::optional<raft::Configuration> NextMembership(
    const raft::Configuration& now, const std::vector<ReplicaId>& target, uint64_t epoch,
    const std::vector<ReplicaId>& read_replicas = {});

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_NEXT_MEMBERSHIP_H_
