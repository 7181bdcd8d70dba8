// The admin API: backups and restores. Backups serves the calls that need no meta leader.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/admin/admin_service.h"
#include "server/cluster/controllers/plan_keyspace.h"
#include "server/cluster/state/access.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/cluster_state_hidden.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/jobs/copy/copy_plan.h"
#include "server/service/known_fields.h"

namespace quorate {
namespace {

using internal::v1::ClusterCommand;
using internal::v1::ClusterState;
using Planned = absl::StatusOr<std::optional<ClusterCommand>>;

constexpr size_t kRestoreSourceBytesMax = 256;

std::vector<const kv::v1::Keyspace*> KeyspacesToBackUp(
    const ClusterState& state, const kv::v1::RegisterBackupRequest& request) {
  std::vector<const kv::v1::Keyspace*> keyspaces;
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    if (std::ranges::count(request.excluded(), keyspace.name()) != 0) {
      continue;
    }
    if (request.names().empty() ? !IsHidden(keyspace) || request.end()
                                : RulesOf(keyspace).has_user_data &&
                                      std::ranges::count(request.names(), keyspace.name()) != 0) {
      keyspaces.push_back(&keyspace);
    }
  }
  return keyspaces;
}

absl::StatusOr<kv::v1::RegisterBackupResponse> BackupAnswerOf(
    const ClusterState& state, const kv::v1::RegisterBackupRequest& request,
    const internal::v1::RegisterBackup& applied, uint64_t now_us) {
  kv::v1::RegisterBackupResponse response;
  response.set_wall_time_us(now_us);
  response.set_era(state.era());
  response.set_epoch(state.epoch());
  response.set_cluster_id(HexId(state.cluster_id()));
  for (const kv::v1::Keyspace* const keyspace : KeyspacesToBackUp(state, request)) {
    // A keyspace that was created after the change has no job yet.
    if (std::ranges::count(keyspace->backups(), request.job_id(), &kv::v1::BackupJob::job_id) !=
        0) {
      (*response.add_keyspaces() = *keyspace).clear_partitions();
    } else if (!request.end() &&
               std::ranges::count(applied.keyspace_ids(), keyspace->keyspace_id()) != 0) {
      // If the keyspace were left out, the caller would assume that it was dropped.
      return MakeError(kv::v1::REASON_TOO_STALE, kv::v1::OUTCOME_NOT_DONE,
                       "the backup's job was ended while it was being renewed");
    }
  }
  return response;
}

absl::StatusOr<kv::v1::Keyspace> KeyspaceToRestore(const kv::v1::BeginRestoreRequest& request) {
  absl::Status status = CheckKeyspaceName("name", request.name());
  status.Update(CheckAllKnown(request));
  if (request.source().empty() || request.source().size() > kRestoreSourceBytesMax) {
    status.Update(
        InvalidField("source", fmt::format("must have 1 to {} bytes", kRestoreSourceBytesMax)));
  }
  const auto policy = CompletePolicy(request.policy());
  if (status.Update(policy.status()); !status.ok()) {
    return status;
  }
  kv::v1::Keyspace wanted;
  wanted.set_name(request.name());
  *wanted.mutable_policy() = *policy;
  wanted.set_restoring(true);
  wanted.set_restored_from(request.source());
  return wanted;
}

// Former partitions are erased when their space is needed.
void CountFormerAsFree(const ClusterState& state, NodeObservations* observed) {
  const NodeConditions nodes(state, *observed);
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
      for (const kv::v1::ReplicaRef& replica : placement.replicas()) {
        (*observed)[NodeId(replica.node_id())].disk.free_bytes +=
            IsKeptForWatches(keyspace) ? nodes.BytesOf(replica).value_or(0) : 0;
      }
    }
  }
}

// A meta leader that is too new to know the disks lets the restore begin.
absl::Status ReserveDisks(const ClusterView& view, const ReconcileReport* report,
                          const kv::v1::BeginRestoreRequest& request, kv::v1::Keyspace* planned) {
  NodeObservations observed = report == nullptr ? NodeObservations() : report->observed;
  const kv::v1::Keyspace* const source = FindKeyspace(view.state(), request.clone_of());
  const uint64_t bytes = source == nullptr
                             ? request.disk_bytes()
                             : DiskBytesOf(*source, NodeConditions(view.state(), observed));
  CountFormerAsFree(view.state(), &observed);
  planned->set_expected_bytes(bytes);
  return CheckCopyFits(view, observed, bytes, *planned);
}

Planned PlanFinishRestore(const ClusterState& state, const kv::v1::FinishRestoreRequest& request) {
  ClusterCommand command;
  for (int i = 0; i < request.names_size(); ++i) {
    const kv::v1::Keyspace* const keyspace = FindKeyspaceById(state, request.keyspace_ids(i));
    if (request.keyspace_ids(i) >= state.next_keyspace_id()) {
      return MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE,
                       "this node has not stored the newest cluster state yet");
    }
    if (keyspace == nullptr || RealName(keyspace->name()) != request.names(i)) {
      return MakeError(kv::v1::REASON_KEYSPACE_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE,
                       fmt::format("the restore of {} was purged", request.names(i)));
    }
    if (IsRestoring(*keyspace)) {
      command.mutable_show_keyspaces()->add_keyspace_ids(keyspace->keyspace_id());
    }
  }
  return command.has_show_keyspaces() ? std::optional(command) : std::nullopt;
}

// Each of the two Redis routings stores keys in its own way.
bool HaveSameRecords(const kv::v1::KeyspacePolicy& one, const kv::v1::KeyspacePolicy& other) {
  return one.routing() == other.routing() || (!IsRedis(one) && !IsRedis(other));
}

}  // namespace

uint64_t NodeAdminService::AgreedWallMicros() const {
  const auto view = context_->view->ForRouting();
  const auto agreed_us =
      view.ok() ? AgreedTime(**view, *parts_.liveness, context_->clock->WallNow()) : std::nullopt;
  return static_cast<uint64_t>(agreed_us.value_or(0));
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::RegisterBackupRequest& request,
                              Reply<kv::v1::RegisterBackupResponse> reply) {
  absl::Status status = CheckAdminOfAll(call, request.names());
  status.Update(request.job_id() == 0 ? InvalidField("job_id", "must not be 0") : absl::OkStatus());
  if (!status.ok()) {
    reply(std::move(status));
    return;
  }
  const auto change = NewChange(call, /*dry_run=*/false);
  auto command = std::make_shared<ClusterCommand>();
  internal::v1::RegisterBackup& backup = *command->mutable_register_backup();
  backup.set_job_id(request.job_id());
  backup.set_end(request.end());
  *backup.mutable_backed_up() = request.backed_up();
  backup.set_now_us(static_cast<uint64_t>(parts_.liveness->AgreedWallNow()));
  change->plan = [request, command](const ClusterView& view) -> Planned {
    command->mutable_register_backup()->clear_keyspace_ids();
    for (const kv::v1::Keyspace* const keyspace : KeyspacesToBackUp(view.state(), request)) {
      command->mutable_register_backup()->add_keyspace_ids(keyspace->keyspace_id());
    }
    return IfItChanges(view.state(), *command);
  };
  // This node has applied the command by now, and only its view may lag.
  change->is_visible = [this, applied = uint64_t{0}](const ClusterView& view) mutable {
    applied = applied == 0 ? parts_.applied_epoch->load() : applied;
    return view.epoch() >= applied;
  };
  change->done = [this, request, command, reply = std::move(reply)](
                     const absl::StatusOr<ClusterState>& state, bool /*changed*/) mutable {
    state.ok()
        ? reply(BackupAnswerOf(*state, request, command->register_backup(), AgreedWallMicros()))
        : reply(state.status());
  };
  changes_.Run(change);
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::ReadRecordsRequest& request,
                              Reply<kv::v1::RecordPage> reply) {
  // The guard treats this call as a read. It needs admin too, since it shows overwritten values.
  google::protobuf::RepeatedPtrField<std::string> names;
  *names.Add() = request.keyspace();
  absl::Status status = CheckAdminOfAll(call, names);
  status.ok() ? parts_.backups->Handle(call, request, std::move(reply)) : reply(std::move(status));
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::TakeSnapshotRequest& request,
                              Reply<kv::v1::TakeSnapshotResponse> reply) {
  absl::Status status = CheckAdminOfAll(call, request.names());
  status.ok() ? parts_.backups->Handle(call, request, std::move(reply)) : reply(std::move(status));
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::BeginRestoreRequest& request,
                              Reply<kv::v1::BeginRestoreResponse> reply) {
  google::protobuf::RepeatedPtrField<std::string> source;
  *source.Add() = request.clone_of();
  absl::Status allowed =
      request.clone_of().empty() ? absl::OkStatus() : CheckAdminOfAll(call, source);
  allowed.Update(CheckScriptUse(parts_, call, request.policy()));
  auto wanted = allowed.ok() ? KeyspaceToRestore(request) : allowed;
  if (!wanted.ok()) {
    reply(wanted.status());
    return;
  }
  const auto change = NewChange(call, request.dry_run());
  change->plan = [this, request, wanted = *std::move(wanted)](const ClusterView& view) -> Planned {
    if (const uint64_t quota = RuleFor(view.access(), request.name()).stored_bytes();
        quota != 0 && request.bytes() > quota) {
      return MakeError(kv::v1::REASON_QUOTA_EXCEEDED, kv::v1::OUTCOME_NOT_DONE,
                       fmt::format("{} has a storage quota of {} bytes, and needs {}: raise it",
                                   request.name(), quota, request.bytes()));
    }
    if (const kv::v1::Keyspace* const original = FindKeyspace(view.state(), request.clone_of());
        original != nullptr && !HaveSameRecords(original->policy(), wanted.policy())) {
      return InvalidField("policy.routing", "cannot change from or to redis[-cluster] in a clone");
    }
    Planned command = PlanCreation(view, *parts_.liveness, context_->clock->Now(), wanted);
    if (!command.ok() || !command->has_value()) {
      return command;
    }
    auto& create = *(*command)->mutable_create_keyspace();
    create.set_source_era(request.source_era());
    const absl::Status fits = ReserveDisks(view, parts_.membership->LatestReport().get(), request,
                                           create.mutable_keyspace());
    return fits.ok() ? std::move(command) : fits;
  };
  change->is_visible = [name = request.name()](const ClusterView& view) {
    return HolderOf(view.state(), name) != nullptr;
  };
  change->done = [name = request.name(), reply = std::move(reply)](
                     const absl::StatusOr<ClusterState>& state, bool /*changed*/) mutable {
    kv::v1::BeginRestoreResponse response;
    if (state.ok()) {
      response.set_keyspace_id(HolderOf(*state, name)->keyspace_id());
    }
    state.ok() ? reply(std::move(response)) : reply(state.status());
  };
  changes_.Run(change);
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::LoadRecordsRequest& request,
                              Reply<kv::v1::LoadRecordsResponse> reply) {
  parts_.backups->Handle(call, request, std::move(reply));
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::FinishRestoreRequest& request,
                              Reply<kv::v1::FinishRestoreResponse> reply) {
  absl::Status status = CheckAdminOfAll(call, request.names());
  if (request.names_size() != request.keyspace_ids_size()) {
    status.Update(InvalidField("keyspace_ids", "must have one id for each name"));
  }
  if (!status.ok()) {
    reply(std::move(status));
    return;
  }
  const auto change = NewChange(call, /*dry_run=*/false);
  change->plan = [request](const ClusterView& view) {
    return PlanFinishRestore(view.state(), request);
  };
  change->done = [reply = std::move(reply)](const absl::StatusOr<ClusterState>& state,
                                            bool /*changed*/) mutable {
    state.ok() ? reply(kv::v1::FinishRestoreResponse()) : reply(state.status());
  };
  changes_.Run(change);
}

}  // namespace quorate
