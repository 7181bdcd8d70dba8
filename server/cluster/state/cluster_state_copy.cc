#include "server/cluster/state/cluster_state_copy.h"

#include <algorithm>
#include <utility>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/state/cluster_state_hidden.h"
#include "server/cluster/state/cluster_state_policy.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

using internal::v1::ClusterState;
using internal::v1::CopyStep;
using kv::v1::Keyspace;
using kv::v1::PartitionPlacement;

uint64_t PlacementEpochsOf(const Keyspace& keyspace) {
  uint64_t sum = 0;  // epochs only grow, so an equal sum means that none has changed
  for (const PartitionPlacement& placement : keyspace.partitions()) {
    sum += placement.epoch();
  }
  return sum;
}

void EraseKeyspace(ClusterState* state, uint64_t keyspace_id) {
  auto& keyspaces = *state->mutable_keyspaces();
  if (const auto found = std::ranges::find(keyspaces, keyspace_id, &Keyspace::keyspace_id);
      found != keyspaces.end()) {
    keyspaces.erase(found);
  }
}

// Begins an ordinary policy change, or takes back the one that is under way.
void AlterForCopy(ClusterState* state, const Keyspace& keyspace,
                  const kv::v1::KeyspacePolicy& policy) {
  internal::v1::AlterKeyspace alter;
  alter.set_keyspace_id(keyspace.keyspace_id());
  alter.set_policy_epoch(keyspace.policy_epoch());
  *alter.mutable_policy() = policy;
  ApplyAlterKeyspace(state, alter).IgnoreError();  // no other change runs beside a copy
}

absl::Status BeginCopy(ClusterState* state, Keyspace* keyspace,
                       const internal::v1::CreateKeyspace& create) {
  Keyspace target = create.keyspace();
  absl::Status status = CheckCopy(*keyspace, target.policy());
  status = status.ok() ? CheckPlan(*state, create.planned_epoch(), target) : status;
  if (!status.ok()) {
    return status;
  }
  AssignIds(state, &target);
  target.set_name(keyspace->name());
  target.set_copy_of(keyspace->keyspace_id());
  target.set_generation(keyspace->generation() + 1);
  // Sessions go on within an era. With quorum on either side, the new era keeps a slow clock from
  // losing to a copied record, and makes the tombstones needless.
  if (!IsQuorum(*keyspace) && !IsQuorum(target)) {
    target.set_era(keyspace->era());
    for (const PartitionPlacement& placement : keyspace->partitions()) {
      target.set_era(std::max(target.era(), placement.era()));
    }
  }
  kv::v1::KeyspaceCopy& copy = *keyspace->mutable_copy();
  if (copy.target_id() == 0) {
    *copy.mutable_from() = keyspace->policy();
    keyspace->clear_change();   // only a purge, and nothing depends on an unfinished one
    if (IsQuorum(*keyspace)) {  // hints are on no owner, and a power loss would leave a gap
      kv::v1::KeyspacePolicy strict = keyspace->policy();
      strict.set_on_partition(kv::v1::ON_PARTITION_STRICT);
      strict.set_durability(kv::v1::DURABILITY_FSYNC);
      AlterForCopy(state, *keyspace, strict);
    }
  }
  EraseKeyspace(state, copy.target_id());
  copy.set_target_id(target.keyspace_id());
  *copy.mutable_to() = target.policy();
  copy.set_era(state->era());
  copy.clear_recovered();
  InsertKeyspace(state, std::move(target));
  return absl::OkStatus();
}

void CancelCopy(ClusterState* state, Keyspace* keyspace) {
  EraseKeyspace(state, keyspace->copy().target_id());
  keyspace->mutable_copy()->clear_target_id();
  AlterForCopy(state, *keyspace, keyspace->copy().from());
}

// Turns `target`, whose partitions the keyspace has taken, into the keyspace as it was.
void KeepFormer(ClusterState* state, Keyspace former, Keyspace* target) {
  const bool is_watched = !IsQuorum(former) && !IsQuorum(*target);
  former.set_copy_of(former.keyspace_id());
  former.set_dropped_name(former.name());
  former.set_name_reused(true);
  former.set_keyspace_id(target->keyspace_id());
  former.set_name(target->name());
  former.set_keep_ms(is_watched ? std::max(kFormerKeepMsMin, former.policy().changes_ms()) : 0);
  former.clear_copy();
  former.clear_backups();
  if (is_watched || (former.decides_for_others() && !IsQuorum(former))) {
    *target = std::move(former);
  } else {
    EraseKeyspace(state, target->keyspace_id());
  }
}

absl::Status CutOver(ClusterState* state, Keyspace* keyspace, const CopyStep& step) {
  Keyspace& target = *FindKeyspaceById(state, keyspace->copy().target_id());
  // A new raft replica gets the fence with the log, but a new owner has none.
  const bool has_changed =
      MustCopyAgain(*state, *keyspace, target) ||
      (IsQuorum(*keyspace) && PlacementEpochsOf(*keyspace) != step.placement_epochs());
  if (IsHidden(*keyspace) || (has_changed && !step.was_lost())) {
    return absl::AbortedError("a placement has changed since the fence");
  }
  Keyspace former = *keyspace;
  // One epoch for all: a client's batch keeps its old grouping, and names one epoch for a group.
  uint64_t epoch = 0;
  for (const Keyspace* const side : {keyspace, &target}) {
    for (const PartitionPlacement& placement : side->partitions()) {
      epoch = std::max(epoch, placement.epoch() + 1);
    }
  }
  keyspace->mutable_partitions()->Swap(target.mutable_partitions());
  for (PartitionPlacement& placement : *keyspace->mutable_partitions()) {
    placement.set_epoch(epoch);
  }
  *keyspace->mutable_policy() = target.policy();
  keyspace->set_era(target.era());
  keyspace->set_generation(target.generation());
  keyspace->set_policy_epoch(keyspace->policy_epoch() + 1);
  keyspace->set_first_policy_epoch(keyspace->policy_epoch());
  keyspace->clear_change();
  keyspace->clear_purge_floor();
  keyspace->clear_first_replicas();
  keyspace->mutable_copy()->clear_target_id();
  keyspace->mutable_copy()->set_cut_over(true);
  KeepFormer(state, std::move(former), &target);
  return absl::OkStatus();
}

// Returns whether the step is possible in this state of the copy.
bool IsNextStep(const CopyStep& step, const Keyspace& keyspace) {
  const kv::v1::KeyspaceCopy& copy = keyspace.copy();
  const bool needs_target =
      step.kind() == CopyStep::KIND_CANCEL || step.kind() == CopyStep::KIND_CUT_OVER;
  return step.round() == copy.round() && step.target_id() == copy.target_id() &&
         (step.kind() == CopyStep::KIND_BEGIN ? !IsHidden(keyspace) : keyspace.has_copy()) &&
         (copy.target_id() == 0 ? !needs_target : step.kind() != CopyStep::KIND_END);
}

}  // namespace

internal::v1::ClusterCommand CopyStepOf(CopyStep::Kind kind, const Keyspace& keyspace) {
  internal::v1::ClusterCommand command;
  CopyStep& step = *command.mutable_copy_step();
  step.set_kind(kind);
  step.set_keyspace_id(keyspace.keyspace_id());
  step.set_round(keyspace.copy().round());
  step.set_target_id(keyspace.copy().target_id());
  step.set_placement_epochs(PlacementEpochsOf(keyspace));
  return command;
}

absl::Status ApplyCopyStep(ClusterState* state, const CopyStep& step) {
  Keyspace* const keyspace = FindKeyspaceById(state, step.keyspace_id());
  if (keyspace == nullptr || !IsNextStep(step, *keyspace)) {
    return absl::AbortedError("the keyspace or its copy has changed: plan again");
  }
  const uint64_t epoch = state->epoch();
  absl::Status status;
  if (step.kind() == CopyStep::KIND_BEGIN) {
    status = BeginCopy(state, keyspace, step.target());
  } else if (step.kind() == CopyStep::KIND_CANCEL) {
    CancelCopy(state, keyspace);
  } else if (step.kind() == CopyStep::KIND_CUT_OVER) {
    status = CutOver(state, keyspace, step);
  }
  if (!status.ok()) {
    return status;
  }
  // Sorting the keyspaces may have moved it.
  Keyspace& changed = *FindKeyspaceById(state, step.keyspace_id());
  if (step.kind() == CopyStep::KIND_END) {
    changed.clear_copy();
  } else {
    // No round is above the state's epoch, so a new copy starts above all earlier ones.
    changed.mutable_copy()->set_round((step.kind() == CopyStep::KIND_BEGIN ? epoch : step.round()) +
                                      1);
  }
  state->set_epoch(epoch + 1);
  return absl::OkStatus();
}

absl::Status CheckCopy(const Keyspace& keyspace, const kv::v1::KeyspacePolicy& to) {
  const bool copies = keyspace.copy().target_id() != 0;
  if (copies && !SamePolicy(keyspace.copy().to(), to)) {
    return CopyUnderWay(keyspace);
  }
  if (keyspace.copy().cut_over() || (!copies && keyspace.has_change() && !IsPurge(keyspace))) {
    return InvalidField(
        "name", fmt::format("{} is being altered: wait until that completes", keyspace.name()));
  }
  const uint32_t partitions = keyspace.policy().partitions();
  if (to.partitions() > partitions * kPartitionsFactorMax ||
      to.partitions() * kPartitionsFactorMax < partitions) {
    return InvalidField(
        "partitions",
        fmt::format("one change goes from {} to between {} and {}, not {}: take two steps",
                    partitions, std::max(1U, partitions / kPartitionsFactorMax),
                    std::min(kPartitionsMax, partitions * kPartitionsFactorMax), to.partitions()));
  }
  return KeepsSiblings(keyspace.policy()) == KeepsSiblings(to)
             ? absl::OkStatus()
             : InvalidField("replication",
                            "a keyspace with conflict = siblings cannot become raft, which has one "
                            "value for each key");
}

bool MustCopyAgain(const ClusterState& state, const Keyspace& keyspace, const Keyspace& target) {
  const auto was_recovered = [&keyspace](const PartitionPlacement& placement) {
    return placement.era() > keyspace.copy().era();
  };
  const auto has_moved = [](const PartitionPlacement& placement) {
    return !placement.coming().empty() ||
           std::ranges::any_of(placement.replicas(), &kv::v1::ReplicaRef::joined);
  };
  const auto lacks_replica = [&state](const PartitionPlacement& placement) {
    return std::ranges::any_of(placement.replicas(), [&state](const kv::v1::ReplicaRef& each) {
      const auto* const record = FindNode(state, NodeId(each.node_id()));
      return record != nullptr && record->node().removed();
    });
  };
  return std::ranges::any_of(keyspace.partitions(), was_recovered) ||
         std::ranges::any_of(target.partitions(), lacks_replica) ||
         std::ranges::any_of(target.partitions(), was_recovered) ||
         (IsQuorum(target) && std::ranges::any_of(target.partitions(), has_moved));
}

const Keyspace* FindGeneration(const ClusterState& state, const Keyspace& keyspace,
                               uint32_t generation) {
  if (generation >= keyspace.generation()) {
    return generation == keyspace.generation() ? &keyspace : nullptr;
  }
  const auto found = std::ranges::find_if(state.keyspaces(), [&](const Keyspace& each) {
    return ParentIdOf(each) == keyspace.keyspace_id() && each.generation() == generation;
  });
  return found == state.keyspaces().end() ? nullptr : &*found;
}

}  // namespace quorate
