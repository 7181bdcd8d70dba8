#include "server/maintenance/file_eraser.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"
#include "server/replication/permanent_replica.h"
#include "server/runtime/log.h"
#include "server/storage/data_store.h"
#include "server/storage/disk_space.h"
#include "server/storage/log_store.h"
#include "server/storage/removed_records.h"

namespace quorate {
namespace {

constexpr std::string_view kErasedRecordName = "erased";
constexpr int kRestPerErasure = 9;

void DropPlacedReplicas(const internal::v1::ClusterState& state, std::set<ReplicaId>* replicas) {
  const auto drop = [replicas](const auto& placed) {
    for (const kv::v1::ReplicaRef& replica : placed) {
      replicas->erase(ReplicaId(replica.incarnation()));
    }
  };
  drop(state.meta_replicas());
  drop(state.meta_coming());
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    for (const kv::v1::PartitionPlacement& partition : keyspace.partitions()) {
      drop(partition.replicas());
      drop(partition.coming());
      drop(partition.read_replicas());
    }
  }
  std::erase_if(*replicas, [](ReplicaId each) { return each.IsZero() || IsPermanent(each); });
}

}  // namespace

FileEraser::FileEraser(const Parts& parts)
    : parts_(parts),
      owed_seconds_(parts.metrics->GetGauge(
          {.name = "quorate_erasure_owed_seconds",
           .help = "How long purged data has waited to leave the files here; 0: none waits."})),
      erasures_(parts.metrics->GetCounter(
          {.name = "quorate_erasures_total",
           .help = "Times that this node has rewritten its files to erase purged data."})) {
  poller_.StartAt(parts_.loop, parts_.clock->Now() + kPollInterval, [this] { return Poll(); });
}

PeriodicTask::NextRun FileEraser::Poll() {
  const auto publish = [this](MonotonicTime now) {
    owed_seconds_.Set((now - owed_since_.value_or(now)) / std::chrono::seconds(1));
  };
  const MonotonicTime begun = parts_.clock->Now();
  publish(begun);  // an erasure may take long
  if (const absl::Status status = Advance(); !status.ok()) {
    LogInfo("file_eraser/waits", {{"reason", std::string(status.message())}});
  }
  const MonotonicTime now = parts_.clock->Now();
  publish(now);
  return now + std::max<Duration>(kPollInterval, kRestPerErasure * (now - begun));
}

absl::StatusOr<std::optional<FileEraser::Debt>> FileEraser::FindDebt() {
  const auto view = parts_.view->Get();
  if (view == nullptr) {
    return std::nullopt;
  }
  // Ids begin at 1, and are never given twice.
  const auto first_if_none = static_cast<uint64_t>(view->state().keyspaces_size()) + 1;
  Debt debt{.keyspaces = std::max(view->state().next_keyspace_id(), first_if_none) - first_if_none};
  ASSIGN_OR_RETURN(const auto clean, parts_.log->GetNodeRecord(kErasedRecordName));
  if (clean.value_or("0") == std::to_string(debt.keyspaces)) {
    return std::nullopt;
  }
  ASSIGN_OR_RETURN(const std::vector<LogGroupInfo> logs, parts_.log->ListGroups());
  ASSIGN_OR_RETURN(const std::vector<ReplicaId> stored, parts_.data->ListReplicas());
  debt.strays.insert(stored.begin(), stored.end());
  for (const LogGroupInfo& log : logs) {
    debt.strays.insert(log.replica);
  }
  DropPlacedReplicas(view->state(), &debt.strays);
  RETURN_IF_ERROR(LookAtOthers(*view, &debt));
  // A new purge does not wait. It puts the repetition off, and so does what it can of that too.
  debt.is_held_by_others &= debt.keyspaces == erased_once_;
  return debt;
}

absl::Status FileEraser::LookAtOther(const kv::v1::Keyspace& keyspace, GroupId group,
                                     ReplicaId replica, Debt* debt) {
  ASSIGN_OR_RETURN(const auto meta, parts_.data->ReadMeta(parts_.data->Snapshot(), replica));
  const uint64_t through = seen_through_.try_emplace(replica, meta.applied_index()).first->second;
  debt->is_held_by_others |= HasEntriesThrough(*parts_.log, group, raft::LogIndex(through));
  if (keyspace.decides_for_others()) {
    debt->deciders.insert(replica);
    debt->is_held_by_others |= meta.requests_from() != 0 && meta.requests_from() <= through;
  }
  return absl::OkStatus();
}

absl::Status FileEraser::LookAtOthers(const ClusterView& view, Debt* debt) {
  for (const kv::v1::Keyspace& keyspace : view.state().keyspaces()) {
    for (const kv::v1::PartitionPlacement& partition : keyspace.partitions()) {
      if (IsQuorum(keyspace) || partition.group_id() >= next_group_) {
        continue;
      }
      const kv::v1::ReplicaRef* own = ReplicaOn(view.self(), partition.replicas());
      own = own != nullptr ? own : ReplicaOn(view.self(), partition.read_replicas());
      if (own != nullptr) {
        RETURN_IF_ERROR(LookAtOther(keyspace, GroupId(partition.group_id()),
                                    ReplicaId(own->incarnation()), debt));
      } else if (ReplicaOn(view.self(), partition.coming()) != nullptr) {
        debt->is_held_by_others = true;  // it is not known yet what the move brings
      }
    }
  }
  return absl::OkStatus();
}

absl::Status FileEraser::NoteDebt() {
  ASSIGN_OR_RETURN(std::optional<Debt> debt, FindDebt());
  const MonotonicTime now = parts_.clock->Now();
  if (!debt || (debt->keyspaces == erased_once_ && now < repeat_at_)) {
    owed_since_.reset();
  } else if (debt != paid_) {
    owed_since_ = owed_since_.value_or(now);
    if (debt->is_held_by_others) {
      // A log is truncated only as far as the data is flushed, and an idle store never flushes.
      const bool has_room = parts_.space->state().level == DiskLevel::kHasRoom;
      RETURN_IF_ERROR(has_room ? parts_.data->Flush() : absl::OkStatus());
      return absl::UnavailableError(
          "another partition still has log entries or answers from before the purge");
    }
    noted_ = std::move(debt);
    mark_ = MarkRemovals(*parts_.data);
  }
  return absl::OkStatus();
}

absl::Status FileEraser::Advance() {
  if (!noted_) {
    return NoteDebt();
  }
  RETURN_IF_ERROR(EraseRemovedRecords(
      mark_, {.first_replica = kFirstPermanentReplica, .answers_in = noted_->deciders}, parts_.data,
      *parts_.log, parts_.space));
  erasures_.Add();
  paid_ = std::exchange(noted_, std::nullopt);
  if (!paid_->strays.empty()) {
    LogInfo("file_eraser/waits", {{"reason", "replicas were still being removed"}});
    return absl::OkStatus();
  }
  const uint64_t keyspaces = paid_->keyspaces;
  paid_.reset();
  owed_since_.reset();
  LogInfo("file_eraser/erased", {{"keyspaces", keyspaces}});
  seen_through_.clear();
  if (std::exchange(erased_once_, keyspaces) == keyspaces) {
    next_group_ = 0;
    return parts_.log->PutNodeRecord(kErasedRecordName, std::to_string(keyspaces));
  }
  next_group_ = parts_.view->Get()->state().next_group_id();
  repeat_at_ = parts_.clock->Now() + (2 * parts_.log_age_max);
  return absl::OkStatus();
}

}  // namespace quorate
