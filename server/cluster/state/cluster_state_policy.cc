#include "server/cluster/state/cluster_state_policy.h"

#include <algorithm>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/state/cluster_state_regions.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

using internal::v1::ClusterState;
using kv::v1::Keyspace;

absl::Status KeyspaceDropped() {
  return MakeError(kv::v1::REASON_KEYSPACE_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE,
                   "the keyspace was dropped");
}

absl::Status PlannedOnOtherPolicy(uint64_t planned, const Keyspace& keyspace) {
  return absl::AbortedError(fmt::format("planned on the policy's epoch {}, it is at {}", planned,
                                        keyspace.policy_epoch()));
}

void Raise(ClusterState* state, Keyspace* keyspace) {
  keyspace->set_policy_epoch(keyspace->policy_epoch() + 1);
  state->set_epoch(state->epoch() + 1);
}

// Makes owners reject requests that use the old placement, and thus the old policy. The step is two
// because it always was, and a replica that replays old entries must compute the same state.
void Fence(Keyspace* keyspace) {
  for (kv::v1::PartitionPlacement& placement : *keyspace->mutable_partitions()) {
    placement.set_epoch(placement.epoch() + 2);
  }
}

void End(const kv::v1::KeyspacePolicy& policy, Keyspace* keyspace) {
  // The interim policy was the stricter one, so it is safe to keep using it. The ttl is the
  // exception, since neither of two ttls is stricter.
  if (IsQuorum(*keyspace) && policy.ttl_ms() != keyspace->policy().ttl_ms()) {
    Fence(keyspace);
  }
  *keyspace->mutable_policy() = policy;  // may be part of the change
  keyspace->clear_change();
}

// Returns the keyspace's policy after `resize`, which may be invalid.
absl::StatusOr<kv::v1::KeyspacePolicy> Resized(kv::v1::KeyspacePolicy policy,
                                               const internal::v1::ResizeKeyspace& resize) {
  RETURN_IF_ERROR(ChangeRegions(resize.regions(), &policy));
  if (resize.replicas() != 0 || !resize.has_regions()) {
    policy.set_replicas(resize.replicas());
  }
  return policy;
}

// Returns whether the open change of a raft keyspace makes its reads fresher.
bool TightensReads(const Keyspace& keyspace) {
  const kv::v1::KeyspacePolicy& from = keyspace.change().from();
  return keyspace.has_change() && !IsQuorum(keyspace) &&
         (keyspace.policy().read() != from.read() ||
          keyspace.policy().staleness_bound_ms() < from.staleness_bound_ms());
}

}  // namespace

absl::Status CopyUnderWay(const Keyspace& keyspace) {
  return InvalidField("name",
                      fmt::format("{0} is being copied into new partitions: wait until that "
                                  "completes, or run `kvctl keyspace alter {0} --cancel`",
                                  keyspace.name()));
}

absl::Status ApplyAlterKeyspace(ClusterState* state, const internal::v1::AlterKeyspace& alter) {
  Keyspace* const keyspace = FindKeyspaceById(state, alter.keyspace_id());
  if (keyspace == nullptr) {
    return KeyspaceDropped();
  }
  ASSIGN_OR_RETURN(const auto policy, CompletePolicy(alter.policy()));
  const bool changing = keyspace->has_change() && !IsPurge(*keyspace);
  if (SamePolicy(changing ? keyspace->change().to() : keyspace->policy(), policy)) {
    return absl::OkStatus();
  }
  if (alter.policy_epoch() != keyspace->policy_epoch()) {
    return PlannedOnOtherPolicy(alter.policy_epoch(), *keyspace);
  }
  if (keyspace->copy().target_id() != 0) {
    return CopyUnderWay(*keyspace);
  }
  if (changing) {
    if (!SamePolicy(keyspace->change().from(), policy)) {
      return InvalidField("policy",
                          fmt::format("{} is being altered already: wait until that completes, or "
                                      "alter it back to its previous policy",
                                      keyspace->name()));
    }
    const uint64_t ttl_ms = keyspace->policy().ttl_ms();
    if (!alter.waits_for_ttl() || ttl_ms == policy.ttl_ms()) {
      End(policy, keyspace);
      Raise(state, keyspace);
      return absl::OkStatus();
    }
    // All but the ttl is back at once. Nodes give writes the abandoned ttl until they hear of this.
    kv::v1::KeyspacePolicy& in_force = *keyspace->mutable_policy();
    in_force = policy;
    ttl_ms == 0 ? in_force.clear_ttl_ms() : in_force.set_ttl_ms(ttl_ms);
  } else if (absl::Status status = CheckAlteration(keyspace->policy(), policy); !status.ok()) {
    return status;
  }
  keyspace->clear_change();  // cancels any purge; nothing depends on an unfinished one
  *keyspace->mutable_change()->mutable_from() = keyspace->policy();
  *keyspace->mutable_change()->mutable_to() = policy;
  *keyspace->mutable_policy() = StricterOf(keyspace->change().from(), policy);
  if (IsQuorum(*keyspace)) {
    Fence(keyspace);
  }
  Raise(state, keyspace);
  return absl::OkStatus();
}

absl::Status ApplyResizeKeyspace(ClusterState* state, const internal::v1::ResizeKeyspace& resize) {
  Keyspace* const keyspace = FindKeyspaceById(state, resize.keyspace_id());
  if (keyspace == nullptr) {
    return KeyspaceDropped();
  }
  const uint32_t before = keyspace->policy().replicas();
  ASSIGN_OR_RETURN(const kv::v1::KeyspacePolicy policy, Resized(keyspace->policy(), resize));
  if (resize.has_regions() && keyspace->copy().target_id() != 0) {
    return CopyUnderWay(*keyspace);  // it may lead to other regions than the keyspace has now
  }
  if (policy.replicas() == before && SamePolicy(policy, keyspace->policy())) {
    return absl::OkStatus();
  }
  if (resize.policy_epoch() != keyspace->policy_epoch()) {
    return PlannedOnOtherPolicy(resize.policy_epoch(), *keyspace);
  }
  if (IsQuorum(*keyspace)) {
    return MakeError(kv::v1::REASON_NEEDS_RAFT, kv::v1::OUTCOME_NOT_DONE,
                     fmt::format("{} has replication = quorum, so only a copy changes its replica "
                                 "count or regions (RepartitionKeyspace)",
                                 keyspace->name()));
  }
  if (keyspace->copy().target_id() != 0) {
    return CopyUnderWay(*keyspace);
  }
  if (keyspace->has_change()) {
    return InvalidField("replicas", fmt::format("{} is being altered: wait until that completes",
                                                keyspace->name()));
  }
  absl::Status status = CheckRegions(policy);
  status.Update(CheckRaftReplicas(policy.replicas()));
  status.Update(CheckRegionsHaveNodes(*state, policy, keyspace->policy()));
  if (policy.replicas() > before) {
    status.Update(CheckEnoughNodes(policy, UndrainedNodeCount(*state)));
  }
  if (!status.ok()) {
    return status;
  }
  if (keyspace->first_replicas() == 0) {
    keyspace->set_first_replicas(before);
  }
  *keyspace->mutable_policy() = policy;
  for (kv::v1::PartitionPlacement& placement : *keyspace->mutable_partitions()) {
    placement.set_epoch(placement.epoch() +
                        (SortByRegion(*state, policy.regions(), &placement) ? 1 : 0));
  }
  Raise(state, keyspace);
  return absl::OkStatus();
}

absl::Status ApplyAdvanceAlter(ClusterState* state, const internal::v1::AdvanceAlter& advance) {
  Keyspace* const keyspace = FindKeyspaceById(state, advance.keyspace_id());
  if (keyspace == nullptr || !keyspace->has_change() ||
      keyspace->policy_epoch() > advance.policy_epoch()) {
    return absl::OkStatus();  // a repeat, or nothing is left to advance
  }
  if (keyspace->policy_epoch() < advance.policy_epoch()) {
    return absl::AbortedError("planned on a policy that is not there yet");
  }
  if (!keyspace->change().catching_up()) {
    keyspace->mutable_change()->set_catching_up(true);
  } else if (IsPurge(*keyspace)) {
    keyspace->set_purge_floor(keyspace->change().purge_floor());
    keyspace->clear_change();
    Fence(keyspace);
  } else {
    End(keyspace->change().to(), keyspace);
  }
  Raise(state, keyspace);
  return absl::OkStatus();
}

absl::Status ApplyBeginPurge(ClusterState* state, const internal::v1::BeginPurge& purge) {
  Keyspace* const keyspace = FindKeyspaceById(state, purge.keyspace_id());
  if (keyspace == nullptr || !IsQuorum(*keyspace) || keyspace->has_change() ||
      keyspace->has_copy() || ParentIdOf(*keyspace) != 0 ||
      purge.floor() <= keyspace->purge_floor() ||
      purge.policy_epoch() != keyspace->policy_epoch()) {
    return absl::OkStatus();  // the purge is proposed again if tombstones remain
  }
  *keyspace->mutable_change()->mutable_from() = keyspace->policy();
  *keyspace->mutable_change()->mutable_to() = keyspace->policy();
  keyspace->mutable_change()->set_purge_floor(purge.floor());
  Fence(keyspace);
  Raise(state, keyspace);
  return absl::OkStatus();
}

bool AwaitsLeaseOff(const Keyspace& keyspace) {
  return HasUnchosenLease(keyspace.policy()) || HasUnchosenLease(keyspace.change().from()) ||
         HasUnchosenLease(keyspace.change().to()) || HasUnchosenLease(keyspace.copy().from()) ||
         HasUnchosenLease(keyspace.copy().to());
}

void ApplyTurnLeasesOff(ClusterState* state, const internal::v1::TurnLeasesOff& turn) {
  const auto turn_off = [](kv::v1::KeyspacePolicy* policy) {
    if (HasUnchosenLease(*policy)) {
      policy->set_lease(kv::v1::LEASE_USE_OFF);
    }
  };
  bool has_changed = false;
  for (const uint64_t id : turn.keyspace_ids()) {
    Keyspace* const keyspace = FindKeyspaceById(state, id);
    if (keyspace == nullptr || !AwaitsLeaseOff(*keyspace)) {
      continue;
    }
    turn_off(keyspace->mutable_policy());
    if (keyspace->has_change()) {
      turn_off(keyspace->mutable_change()->mutable_from());
      turn_off(keyspace->mutable_change()->mutable_to());
    }
    if (keyspace->has_copy()) {
      turn_off(keyspace->mutable_copy()->mutable_from());
      turn_off(keyspace->mutable_copy()->mutable_to());
    }
    // An alteration that was made from the old policy would bring the lease back, as a chosen one.
    keyspace->set_policy_epoch(keyspace->policy_epoch() + 1);
    has_changed = true;
  }
  state->set_epoch(state->epoch() + (has_changed ? 1 : 0));
}

std::set<NodeId> NodesOfChange(const ClusterState& state, const Keyspace& keyspace) {
  std::set<NodeId> holders;
  for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
    for (const auto* replicas :
         {&placement.replicas(), &placement.coming(), &placement.read_replicas()}) {
      for (const kv::v1::ReplicaRef& replica : *replicas) {
        holders.emplace(replica.node_id());
      }
    }
  }
  const bool any_may_hold_hints =
      IsSloppy(keyspace.has_change() ? keyspace.change().from() : keyspace.policy());
  std::set<NodeId> nodes;
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    const kv::v1::Node& node = record.node();
    // A cut-off node may still serve weak reads from a replica that was dropped meanwhile.
    const bool may_serve = !node.drained() && TightensReads(keyspace);
    if (!node.removed() &&
        (holders.contains(NodeId(node.node_id())) || any_may_hold_hints || may_serve)) {
      nodes.emplace(node.node_id());
    }
  }
  return nodes;
}

}  // namespace quorate
