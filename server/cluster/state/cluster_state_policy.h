// The cluster state machine's commands for changing a keyspace's policy online.
//
// A change has three phases, which nodes observe and act on (policy_changer.h):
//
//   begun        `change` holds both policies, and the stricter value of each setting applies.
//                Nodes that have seen this reject reads and writes under the old policy.
//   catching up  All replicas have seen it, so the old policy is out of use. Data written under
//                it is copied to all owners. Raft keyspaces have nothing to copy, but the last
//                phase relies on every node having persisted this one.
//   complete     The new policy applies, and all its guarantees hold.
//
// Each phase increments the policy epoch, which identifies it. Reverting to the old policy ends a
// change at once, because its guarantees have held throughout. Only the ttl needs another change,
// since neither of two ttls is stricter.
#ifndef SERVER_CLUSTER_STATE_CLUSTER_STATE_POLICY_H_
#define SERVER_CLUSTER_STATE_CLUSTER_STATE_POLICY_H_

#include <set>

#include "absl/status/status.h"
#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"

namespace quorate {

// These have the contract of ApplyClusterCommand. ABORTED means that the policy epoch differs.
[[nodiscard]] absl::Status ApplyAlterKeyspace(internal::v1::ClusterState* state,
                                              const internal::v1::AlterKeyspace& alter);
[[nodiscard]] absl::Status ApplyResizeKeyspace(internal::v1::ClusterState* state,
                                               const internal::v1::ResizeKeyspace& resize);
[[nodiscard]] absl::Status ApplyAdvanceAlter(internal::v1::ClusterState* state,
                                             const internal::v1::AdvanceAlter& advance);
[[nodiscard]] absl::Status ApplyBeginPurge(internal::v1::ClusterState* state,
                                           const internal::v1::BeginPurge& purge);

void ApplyTurnLeasesOff(internal::v1::ClusterState* state, const internal::v1::TurnLeasesOff& turn);

// Returns whether any policy of the keyspace, or of its change or copy, has an unchosen lease.
[[nodiscard]] bool AwaitsLeaseOff(const kv::v1::Keyspace& keyspace);

// Returns whether the open change only raises the purge floor. A policy change supersedes it.
[[nodiscard]] inline bool IsPurge(const kv::v1::Keyspace& keyspace) {
  return keyspace.change().purge_floor() != 0;
}

// Returns the nodes that must finish each phase: those with a replica, or all nodes if the old
// policy is `sloppy`, since any may hold hints. Removed nodes are excluded. If no change is open,
// the result is for one that would begin now.
[[nodiscard]] std::set<NodeId> NodesOfChange(const internal::v1::ClusterState& state,
                                             const kv::v1::Keyspace& keyspace);

// The refusal of another change while the keyspace is being copied.
[[nodiscard]] absl::Status CopyUnderWay(const kv::v1::Keyspace& keyspace);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_CLUSTER_STATE_POLICY_H_
