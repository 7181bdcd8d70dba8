// Finds out whether a raft partition has lost its majority, and which replica to recover it from.
#ifndef TOOLS_KVCTL_ADMIN_PARTITION_SURVIVOR_H_
#define TOOLS_KVCTL_ADMIN_PARTITION_SURVIVOR_H_

#include <cstdint>
#include <span>
#include <vector>

#include "quorate/client.h"
#include "tools/kvctl/admin/replica_statuses.h"

namespace quorate::kvctl {

// `status` is null if the node did not answer, or reported another incarnation.
struct Contender {
  client::ReplicaRef ref;
  const client::ReplicaStatus* status = nullptr;
};

// The result points into `answers`.
std::vector<Contender> ContendersOf(const client::Partition& partition,
                                    const ReplicaStatuses& answers);

// The node has restarted, and holds the replica back until its peers rule out a disk rollback.
bool IsHeld(const Contender& contender);
bool Leads(const Contender& contender);
// Returns whether the replicas that answer can elect a leader.
bool HasMajority(const client::Partition& partition, const std::vector<Contender>& contenders);

// Prefers the most up-to-date log, then a replica that lost no writes. The target of an unfinished
// move may be incomplete, so it is chosen only if it votes or `from` names it. May return null.
const Contender* BestOf(const client::Partition& partition,
                        const std::vector<Contender>& contenders, uint64_t from);

// Like AskReplicas. An idle leader never notices that its followers are gone, and would block
// recovery for ever. So if one of `partitions` has such a leader, this makes it answer or step
// down.
ReplicaStatuses AskReplicasAwake(ClusterLink& link, const std::vector<client::Node>& nodes,
                                 const client::KeyspaceInfo& keyspace,
                                 std::span<const client::Partition> partitions);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_PARTITION_SURVIVOR_H_
