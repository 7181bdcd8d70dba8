#include "server/cluster/state/cluster_state_hidden.h"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/state/cluster_state_regions.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

using internal::v1::ClusterState;
using kv::v1::BackupJob;
using kv::v1::Keyspace;

absl::Status NameTaken(const std::string& why) {
  return MakeError(kv::v1::REASON_KEYSPACE_EXISTS, kv::v1::OUTCOME_NOT_DONE, why);
}

auto PlaceOfKeyspace(ClusterState* state, uint64_t keyspace_id) {
  return std::ranges::find(*state->mutable_keyspaces(), keyspace_id, &Keyspace::keyspace_id);
}

void HideName(Keyspace* keyspace) {
  keyspace->set_name(fmt::format("{}~{}", keyspace->name(), keyspace->keyspace_id()));
}

// Call it after a keyspace was added or renamed.
void SettleNames(ClusterState* state) {
  for (Keyspace& keyspace : *state->mutable_keyspaces()) {
    if (IsKept(keyspace) && FindKeyspace(*state, keyspace.dropped_name()) != nullptr) {
      keyspace.set_name_reused(true);
    }
  }
  std::sort(state->mutable_keyspaces()->begin(), state->mutable_keyspaces()->end(),
            [](const Keyspace& a, const Keyspace& b) { return a.name() < b.name(); });
}

absl::Status CheckUndrop(const ClusterState& state, const Keyspace& dropped) {
  if (!IsKept(dropped)) {
    return MakeError(kv::v1::REASON_KEYSPACE_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE,
                     fmt::format("the dropped {} is being erased", dropped.dropped_name()));
  }
  // Clients have seen higher versions under that name than the dropped keyspace would give them.
  if (dropped.name_reused() || HolderOf(state, dropped.dropped_name()) != nullptr) {
    return NameTaken(fmt::format(
        "another keyspace has taken the name {} since the drop; `kvctl keyspace clone {} NAME` "
        "copies the dropped one",
        dropped.dropped_name(), dropped.name()));
  }
  return absl::OkStatus();
}

// Returns whether the keyspace has changed.
bool Register(const internal::v1::RegisterBackup& backup, Keyspace* keyspace) {
  // A job must outlast its last renewal by kBackupKeepMs, though a step may be almost due.
  constexpr uint64_t kRenewedMs = kBackupKeepMs + kCountDownStepMs;
  auto& jobs = *keyspace->mutable_backups();
  const auto job = std::ranges::find(jobs, backup.job_id(), &BackupJob::job_id);
  bool changed =
      backup.end() ? job != jobs.end() : job == jobs.end() || job->keep_ms() < kRenewedMs;
  if (changed && backup.end()) {
    jobs.erase(job);
  } else if (changed) {
    BackupJob& renewed = job == jobs.end() ? *jobs.Add() : *job;
    renewed.set_job_id(backup.job_id());
    renewed.set_keep_ms(kRenewedMs);
  }
  if (std::ranges::count(backup.backed_up(), keyspace->keyspace_id()) != 0 &&
      keyspace->backed_up_us() != backup.now_us()) {
    keyspace->set_backed_up_us(backup.now_us());
    changed = true;
  }
  return changed;
}

}  // namespace

const Keyspace* HolderOf(const ClusterState& state, std::string_view name) {
  const auto found = std::ranges::find_if(state.keyspaces(), [name](const Keyspace& each) {
    return RulesOf(each).holds_name && RealName(each.name()) == name;
  });
  return found == state.keyspaces().end() ? nullptr : &*found;
}

bool IsKeptForWatches(const Keyspace& keyspace) { return !IsDropped(keyspace) && IsKept(keyspace); }

bool IsKeptForUser(const Keyspace& keyspace) { return IsDropped(keyspace) && IsKept(keyspace); }

std::vector<const Keyspace*> KeptForUsers(const ClusterState& state, std::string_view name) {
  std::vector<const Keyspace*> kept;
  for (const Keyspace& keyspace : state.keyspaces()) {
    if (IsKeptForUser(keyspace) && (name.empty() || keyspace.dropped_name() == name)) {
      kept.push_back(&keyspace);
    }
  }
  return kept;
}

std::string AdviceToPurge(const std::vector<const Keyspace*>& kept) {
  if (kept.empty()) {
    return "";
  }
  return fmt::format(
      ". The dropped {0} counts too: `kvctl keyspace purge {0}` erases it for good{1}",
      kept.front()->name(),
      kept.size() == 1 ? "" : ", and `kvctl keyspace list --hidden` shows more");
}

absl::StatusOr<bool> ExistsAlready(const ClusterState& state, const Keyspace& wanted) {
  const Keyspace* const found = HolderOf(state, wanted.name());
  if (found == nullptr) {
    return false;
  }
  // The same request is no error, so that one whose answer was lost can be repeated.
  kv::v1::KeyspacePolicy policy = wanted.policy();
  if (policy.split_above_bytes() != 0) {  // it may have been split since
    policy.set_partitions(std::max(policy.partitions(), found->policy().partitions()));
  }
  // A copy makes a quorum keyspace stricter for a while.
  const bool had_it =
      found->has_copy() && !found->copy().cut_over() && SamePolicy(found->copy().from(), policy);
  if (IsRestoring(*found) == IsRestoring(wanted) &&
      (had_it || SamePolicy(found->policy(), policy)) &&
      (!IsRestoring(wanted) || found->restored_from() == wanted.restored_from())) {
    return true;
  }
  if (IsRestoring(*found)) {
    return NameTaken(fmt::format(
        "the name {} is reserved by an unfinished restore or clone; the same command continues a "
        "restore, and `kvctl keyspace purge {}` discards either",
        wanted.name(), found->name()));
  }
  return NameTaken(
      IsRestoring(wanted)
          ? fmt::format("keyspace {} exists; drop it first, or choose another name", wanted.name())
          : fmt::format("keyspace {} exists with another policy; kvctl keyspace describe shows it",
                        wanted.name()));
}

absl::Status CheckPlan(const ClusterState& state, uint64_t planned_epoch,
                       const kv::v1::Keyspace& keyspace) {
  if (planned_epoch != state.epoch()) {
    return absl::AbortedError(fmt::format("planned on epoch {}, the state is at {}: plan again",
                                          planned_epoch, state.epoch()));
  }
  if (keyspace.partitions_size() != static_cast<int>(keyspace.policy().partitions())) {
    return InvalidField("keyspace.partitions",
                        fmt::format("planned {} partitions, the policy says {}",
                                    keyspace.partitions_size(), keyspace.policy().partitions()));
  }
  for (int i = 0; i < keyspace.partitions_size(); ++i) {
    const kv::v1::PartitionPlacement& partition = keyspace.partitions(i);
    std::set<NodeId> owners;
    for (const kv::v1::ReplicaRef& replica : partition.replicas()) {
      if (FindNode(state, NodeId(replica.node_id())) == nullptr) {
        return InvalidField("keyspace.partitions",
                            fmt::format("partition {} is planned on node {}, which does not exist",
                                        i, replica.node_id()));
      }
      owners.emplace(replica.node_id());
      RETURN_IF_ERROR(CheckRegionOfReplica("keyspace.partitions", state,
                                           keyspace.policy().regions(), partition.replicas(),
                                           replica.node_id()));
    }
    if (owners.size() != keyspace.policy().replicas() ||
        partition.replicas_size() != static_cast<int>(owners.size())) {
      return InvalidField("keyspace.partitions",
                          fmt::format("partition {} is planned on {} nodes, the policy says {}", i,
                                      owners.size(), keyspace.policy().replicas()));
    }
  }
  return absl::OkStatus();
}

void AssignIds(ClusterState* state, kv::v1::Keyspace* keyspace) {
  keyspace->set_keyspace_id(state->next_keyspace_id());
  state->set_next_keyspace_id(state->next_keyspace_id() + 1);
  // A dropped keyspace may have had this name. A new era keeps its versions from being reused.
  state->set_era(state->era() + 1);
  keyspace->set_era(state->era());
  keyspace->set_policy_epoch(std::max<uint64_t>(1, keyspace->first_policy_epoch()));
  uint32_t number = 0;
  for (kv::v1::PartitionPlacement& partition : *keyspace->mutable_partitions()) {
    partition.set_partition(number++);
    partition.set_group_id(state->next_group_id());
    state->set_next_group_id(state->next_group_id() + 1);
    partition.set_epoch(1);
    partition.clear_coming();
    partition.clear_read_replicas();
    SortByRegion(*state, keyspace->policy().regions(), &partition);
    for (kv::v1::ReplicaRef& replica : *partition.mutable_replicas()) {
      replica.set_incarnation(state->next_incarnation());
      replica.set_joined(false);
      state->set_next_incarnation(state->next_incarnation() + 1);
    }
  }
}

void InsertKeyspace(ClusterState* state, Keyspace keyspace) {
  if (IsHidden(keyspace)) {
    HideName(&keyspace);
  }
  *state->add_keyspaces() = std::move(keyspace);
  SettleNames(state);
}

absl::Status ApplyDropKeyspace(ClusterState* state, const internal::v1::DropKeyspace& drop) {
  auto* keyspaces = state->mutable_keyspaces();
  const auto found = std::ranges::find(*keyspaces, drop.name(), &Keyspace::name);
  // The id must match too: a late retry must not drop a newer keyspace of the same name.
  const bool present = found != keyspaces->end() && found->keyspace_id() == drop.keyspace_id();
  if (!present) {
    // If the id was once assigned, this is a retry of a completed drop.
    if (drop.keyspace_id() != 0 && drop.keyspace_id() < state->next_keyspace_id()) {
      return absl::OkStatus();
    }
    return MakeError(kv::v1::REASON_KEYSPACE_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE,
                     fmt::format("no keyspace is named {}", drop.name()));
  }
  if (found->decides_for_others() || drop.keep_ms() != 0) {
    found->set_dropped_name(drop.name());
    found->set_keep_ms(drop.keep_ms());
    HideName(&*found);
    SettleNames(state);
  } else {
    keyspaces->erase(found);
  }
  state->set_epoch(state->epoch() + 1);
  return absl::OkStatus();
}

void ApplyEraseKeyspaces(ClusterState* state, const internal::v1::EraseKeyspaces& erase) {
  bool changed = false;
  for (const uint64_t id : erase.keyspace_ids()) {
    const auto found = PlaceOfKeyspace(state, id);
    if (found == state->keyspaces().end() || !IsHidden(*found)) {
      continue;
    }
    if (const Keyspace* const source = FindKeyspaceById(*state, ParentIdOf(*found));
        source != nullptr && source->copy().target_id() == id) {
      continue;  // only a CopyStep erases it
    }
    if (erase.after_transactions() && found->decides_for_others()) {
      changed = changed || IsKept(*found);
      found->clear_keep_ms();
    } else {
      changed = true;
      state->mutable_keyspaces()->erase(found);
    }
  }
  state->set_epoch(state->epoch() + (changed ? 1 : 0));
}

absl::Status ApplyShowKeyspaces(ClusterState* state, const internal::v1::ShowKeyspaces& show) {
  std::vector<Keyspace*> hidden;
  for (const uint64_t id : show.keyspace_ids()) {
    const auto found = PlaceOfKeyspace(state, id);
    if (found == state->keyspaces().end()) {
      return MakeError(kv::v1::REASON_KEYSPACE_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE,
                       "the keyspace has been purged");
    }
    if (ParentIdOf(*found) != 0) {
      return InvalidField("keyspace_ids",
                          fmt::format("{} has partitions of another keyspace", found->name()));
    }
    if (IsDropped(*found)) {
      RETURN_IF_ERROR(CheckUndrop(*state, *found));
    }
    if (IsHidden(*found)) {
      hidden.push_back(&*found);
    }
  }
  for (Keyspace* const keyspace : hidden) {
    keyspace->set_name(std::string(RealName(keyspace->name())));
    keyspace->clear_dropped_name();
    keyspace->clear_keep_ms();
    keyspace->clear_restoring();
    keyspace->clear_expected_bytes();
  }
  if (!hidden.empty()) {
    SettleNames(state);
    state->set_epoch(state->epoch() + 1);
  }
  return absl::OkStatus();
}

absl::Status ApplyRegisterBackup(ClusterState* state, const internal::v1::RegisterBackup& backup) {
  std::vector<Keyspace*> keyspaces;
  for (const uint64_t id : backup.keyspace_ids()) {
    const auto found = PlaceOfKeyspace(state, id);
    if (found == state->keyspaces().end()) {
      continue;
    }
    if (!backup.end() && found->backups_size() >= kBackupJobsMax &&
        std::ranges::count(found->backups(), backup.job_id(), &BackupJob::job_id) == 0) {
      return InvalidField(
          "job_id", fmt::format("keyspace {} has {} running backups already; one "
                                "that was killed counts for about an hour; see `kvctl backup jobs`",
                                found->name(), kBackupJobsMax));
    }
    keyspaces.push_back(&*found);
  }
  bool changed = false;
  for (Keyspace* const keyspace : keyspaces) {
    changed = Register(backup, keyspace) || changed;
  }
  state->set_epoch(state->epoch() + (changed ? 1 : 0));
  return absl::OkStatus();
}

void ApplyCountDown(ClusterState* state, const internal::v1::CountDown& count) {
  const auto found = PlaceOfKeyspace(state, count.keyspace_id());
  if (found == state->keyspaces().end() || count.to_ms() >= count.from_ms()) {
    return;
  }
  auto& jobs = *found->mutable_backups();
  const auto job = std::ranges::find(jobs, count.job_id(), &BackupJob::job_id);
  if (count.job_id() == 0 && found->keep_ms() == count.from_ms()) {
    found->set_keep_ms(count.to_ms());
    if (count.to_ms() == 0 && !found->decides_for_others()) {
      state->mutable_keyspaces()->erase(found);
    }
  } else if (job != jobs.end() && job->keep_ms() == count.from_ms()) {
    job->set_keep_ms(count.to_ms());
    if (count.to_ms() == 0) {
      jobs.erase(job);
    }
  } else {
    return;
  }
  state->set_epoch(state->epoch() + 1);
}

}  // namespace quorate
