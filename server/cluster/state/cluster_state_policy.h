// The cluster state machine: changes of a keyspace's policy while it serves.
//
// A change is three facts in the state, each of which nodes see and act upon (policy_changer.h):
//
//   begun         `change` says from what to what; in force is, knob by knob, the stricter of both.
//                 What is written or read by the policy as it was is refused by whoever has heard.
//   catching up   all replicas have heard, so nobody goes by the old policy any more. What was
//                 written under it is brought to all owners. Raft keyspaces have nothing to catch
//                 up with: that each node has stored this much is what the next fact rests on.
//   through       the new policy is in force. Nothing is promised that does not hold.
//
// Each raises the policy's epoch, which names the step. Going back to what it was ends a change at
// once: the old policy's promises have held all along. Only the ttl needs another change, since
// neither of two ttls is the stricter one.
#ifndef SERVER_CLUSTER_STATE_CLUSTER_STATE_POLICY_H_
#define SERVER_CLUSTER_STATE_CLUSTER_STATE_POLICY_H_

#include <set>

#include "absl/status/status.h"
#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"

namespace quorate {

// Parts of ApplyClusterCommand, with its contract. ABORTED: the policy's epoch is another one.
[[nodiscard]] absl::Status ApplyAlterKeyspace(internal::v1::ClusterState* state,
                                              const internal::v1::AlterKeyspace& alter);
[[nodiscard]] absl::Status ApplyAdvanceAlter(internal::v1::ClusterState* state,
                                             const internal::v1::AdvanceAlter& advance);
[[nodiscard]] absl::Status ApplyBeginPurge(internal::v1::ClusterState* state,
                                           const internal::v1::BeginPurge& purge);

// The open change only raises the purge floor. Changes of the policy take its place.
[[nodiscard]] inline bool IsPurge(const kv::v1::Keyspace& keyspace) {
  return keyspace.change().purge_floor() != 0;
}

// The nodes that must be through with a step before the next one: all that hold a replica. To leave
// `sloppy` every node counts, since any may hold hints. Nobody waits for nodes that were removed.
// Without a change: of one that would begin now.
[[nodiscard]] std::set<NodeId> NodesOfChange(const internal::v1::ClusterState& state,
                                             const kv::v1::Keyspace& keyspace);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_CLUSTER_STATE_POLICY_H_
