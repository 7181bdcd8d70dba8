#include "server/replication/applying/recovery.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "raft/configuration.h"
#include "raft/lives.h"
#include "server/replication/applying/rewrites.h"
#include "server/replication/permanent_replica.h"
#include "server/runtime/log.h"
#include "server/storage/data_store.h"
#include "server/storage/log_store.h"

namespace quorate {
namespace {

constexpr uint32_t kMetaFormat = 1;

// Removes what an earlier incarnation of the group left here; the data of one that the group has
// not replaced yet waits until it has. A later one means that the spec is out of date, and nothing
// is removed.
absl::Status DestroyEarlier(HostContext& context, const ReplicaSpec& spec) {
  ASSIGN_OR_RETURN(const auto groups, context.log->ListGroups());
  for (const LogGroupInfo& info : groups) {
    if (info.group != spec.group) {
      continue;
    }
    if (info.replica > spec.self) {
      return absl::FailedPreconditionError(
          fmt::format("the log here belongs to the later incarnation {}", info.replica.value()));
    }
    LogInfo("replica/earlier_incarnation_removed",
            {{"group", spec.group.value()}, {"incarnation", info.replica.value()}});
    RETURN_IF_ERROR(context.log->DestroyGroup(spec.group));
    return info.replica.IsZero() || spec.Names(info.replica)
               ? absl::OkStatus()
               : context.data->DestroyReplica(info.replica);
  }
  return absl::OkStatus();
}

// Returns the membership of an empty log.
raft::Configuration FoundingConfiguration(const ReplicaSpec& spec) {
  return {.voters = spec.FirstVoters(), .outgoing = {}, .learners = {}};
}

absl::StatusOr<std::shared_ptr<GroupLog>> OpenLog(HostContext& context, const ReplicaSpec& spec) {
  const raft::Configuration founding = FoundingConfiguration(spec);
  const uint64_t life = context.options.power_losses;
  const bool all_synced = !spec.buffered && !spec.was_buffered;
  auto log = context.log->OpenGroup(spec.group, spec.self, founding, life, all_synced);
  if (log.ok() || !absl::IsFailedPrecondition(log.status())) {
    return log;
  }
  RETURN_IF_ERROR(DestroyEarlier(context, spec));
  return context.log->OpenGroup(spec.group, spec.self, founding, life, all_synced);
}

// Makes sure that the log continues where the data ends. Entries are logged before they are
// applied, so data that is ahead of the log means that the log was rolled back, and votes and
// acknowledgements were lost. There are three harmless exceptions, in which the log is reset:
//   - A crash interrupted a snapshot installation. The data is then marked as installed, and the
//     old log is obsolete (raft_core_snapshot.cc).
//   - A buffered log lost its tail in a power loss. Votes and memberships were synced, applied
//     entries were committed, and the replica neither votes nor counts until it is cured.
//   - The replica is permanent. No peer depends on its votes or could rebuild it.
absl::Status ReconcileLogWithData(HostContext& context, ReplicaId replica, const GroupLog& log,
                                  const internal::v1::ReplicaMeta& meta) {
  const raft::LogIndex applied(meta.applied_index());
  RETURN_IF_ERROR(CheckNoGap(applied, log));
  const auto term = log.TermAt(applied);
  if (applied.IsZero() || (term.ok() && term->value() == meta.applied_term())) {
    return absl::OkStatus();
  }
  auto configuration = raft::DecodeConfiguration(meta.configuration());
  // A replica stores a term before it gets a snapshot, so a log without a term was lost entirely.
  const raft::HardState state = log.InitialHardState();
  const bool expected = raft::IsReturning(state) || IsPermanent(replica) ||
                        (meta.installed() && !state.term.IsZero());
  if (!expected || !configuration.ok()) {
    return absl::DataLossError(fmt::format(
        "entry {} of term {} is applied but not in the log, which ends at {}: the log went back",
        applied.value(), meta.applied_term(), log.LastIndex().value()));
  }
  LogInfo("replica/log_follows_data", {{"group", log.group().value()},
                                       {"applied", applied.value()},
                                       {"log_end", log.LastIndex().value()}});
  const raft::SnapshotMeta start{.index = applied,
                                 .term = raft::Term(meta.applied_term()),
                                 .configuration = *std::move(configuration)};
  return context.log->Append({{.group = log.group(), .reset = start}});
}

// A group of one has no peer to cure it, so an owner continues with what it has and relies on
// repair. A rolled-back log (ReconcileLogWithData) may have a lower term than the data, with which
// the Raft core would not start.
absl::StatusOr<std::shared_ptr<GroupLog>> CureOwner(HostContext& context, const ReplicaSpec& spec,
                                                    raft::Term applied,
                                                    std::shared_ptr<GroupLog> log) {
  raft::HardState state = log->InitialHardState();
  if (!spec.owner || (!raft::IsReturning(state) && state.term >= applied)) {
    return log;
  }
  if (raft::IsReturning(state)) {
    LogInfo("owner/lost_power",
            {{"owner", spec.self.value()}, {"log_end", log->LastIndex().value()}});
  }
  state.cured = state.life;
  state.term = std::max(state.term, applied);  // safe: a sole voter only votes for itself
  RETURN_IF_ERROR(context.log->Append({{.group = spec.group, .hard_state = state}}));
  // Reopen the log, since it keeps returning the hard state that it was opened with.
  context.log->CloseGroup(spec.group);
  return OpenLog(context, spec);
}

// Returns nullopt for a new replica.
absl::StatusOr<std::optional<internal::v1::ReplicaMeta>> LoadMeta(HostContext& context,
                                                                  ReplicaId replica) {
  auto stored = context.data->LoadMeta(replica);
  if (stored.ok() && stored->has_value() && (*stored)->format() != kMetaFormat) {
    return absl::UnimplementedError(
        fmt::format("the replica's record has format {}, this build knows {}: upgrade this node",
                    (*stored)->format(), kMetaFormat));
  }
  return stored;
}

absl::StatusOr<DeduplicationTable> LoadDeduplicationTable(HostContext& context, ReplicaId replica,
                                                          const internal::v1::ReplicaMeta& meta) {
  ASSIGN_OR_RETURN(const auto rows, context.data->LoadRequestRows(replica, meta.requests_from()));
  DeduplicationTable deduplication(
      {.rows_max = context.options.request_rows_max,
       .bytes_max = context.options.request_answer_bytes_max,
       .age_max =
           std::chrono::duration_cast<std::chrono::microseconds>(context.options.request_age_max)},
      EvictedTimes(meta));
  deduplication.ahead().Merge(meta.ahead());
  for (const auto& [row, record] : rows) {
    deduplication.Restore(row, record);
  }
  return deduplication;
}

absl::StatusOr<std::shared_ptr<ReplicaState>> LoadState(HostContext& context,
                                                        const ReplicaSpec& spec) {
  ASSIGN_OR_RETURN(auto stored, LoadMeta(context, spec.self));
  internal::v1::ReplicaMeta meta;
  if (stored.has_value()) {
    meta = *std::move(stored);
  } else {
    meta.set_format(kMetaFormat);
  }
  // The spec's era is higher after a forced recovery. The log then starts where the data ends.
  meta.set_era(std::max(meta.era(), spec.era));
  ASSIGN_OR_RETURN(auto deduplication, LoadDeduplicationTable(context, spec.self, meta));
  return std::make_shared<ReplicaState>(spec, std::move(meta), std::move(deduplication),
                                        context.caches);
}

absl::Status LoadTransactions(HostContext& context, ReplicaState* state) {
  state->transactions() = TransactionTable();
  for (const uint64_t index : state->meta().transactions()) {
    ASSIGN_OR_RETURN(auto record, context.data->LoadTransaction(state->replica(), index));
    state->transactions().Add(index, std::move(record));
  }
  PublishTransactions(context, *state);
  context.directory.FindOrMake(state->group())->closed = state->IsClosed();
  return absl::OkStatus();
}

absl::Status RestoreCluster(HostContext& context, GroupId group, ReplicaId replica) {
  if (!group.IsZero() || context.cluster == nullptr) {
    return absl::OkStatus();
  }
  const auto cluster_state = context.data->LoadClusterState(replica);
  if (cluster_state.ok()) {
    context.cluster->RestoreCluster(*cluster_state);
  }
  return cluster_state.status();
}

}  // namespace

absl::Status CheckNoGap(raft::LogIndex applied, const GroupLog& log) {
  if (applied >= log.CompactedIndex()) {
    return absl::OkStatus();
  }
  return absl::DataLossError(
      fmt::format("the data ends at entry {}, but the log starts after {}: entries are missing",
                  applied.value(), log.CompactedIndex().value()));
}

void PublishTransactions(HostContext& context, ReplicaState& state) {
  ReserveSpaceForResolves(context, state);
  context.directory.FindOrMake(state.group())->intent_filter = state.transactions().IntentFilter();
  context.transactions.Publish(state.group(), state.transactions().records());
}

void PublishRequests(const DeduplicationTable& table, GroupStats* stats) {
  stats->request_rows.store(table.size(), std::memory_order_relaxed);
  stats->request_memory_bytes.store(table.MemoryBytes(), std::memory_order_relaxed);
  stats->oldest_request_us.store(table.oldest_us(), std::memory_order_relaxed);
  stats->newest_request_us.store(table.newest_us(), std::memory_order_relaxed);
}

absl::Status ReloadState(HostContext& context, ReplicaState* state) {
  ASSIGN_OR_RETURN(auto meta, LoadMeta(context, state->replica()));
  if (!meta.has_value()) {
    return absl::DataLossError("the snapshot left no record of its replica");
  }
  ASSIGN_OR_RETURN(auto deduplication, LoadDeduplicationTable(context, state->replica(), *meta));
  // The snapshot has an older era if its leader has applied nothing since a forced recovery.
  meta->set_era(std::max(meta->era(), state->meta().era()));
  state->Reload(*std::move(meta), std::move(deduplication));
  RETURN_IF_ERROR(LoadTransactions(context, state));
  context.SawStamp(state->meta().last_stamp());
  context.directory.FindOrMake(state->group())->applied.Publish(state->Position());
  return RestoreCluster(context, state->group(), state->replica());
}

absl::StatusOr<RecoveredReplica> RecoverReplica(HostContext& context, const ReplicaSpec& spec) {
  auto log = OpenLog(context, spec);
  if (!log.ok()) {
    return log.status();
  }
  ASSIGN_OR_RETURN(auto state, LoadState(context, spec));
  // Either nothing is applied yet, or an older version wrote this, which never truncated its log.
  if (const auto& meta = state->meta(); meta.configuration().empty()) {
    state->BeginWith((*log)->ConfigurationAt(raft::LogIndex(meta.applied_index())));
  }
  RETURN_IF_ERROR(ReconcileLogWithData(context, spec.self, **log, state->meta()));
  // This must come after ReconcileLogWithData, which tolerates a lost tail only until the replica
  // is cured.
  log = CureOwner(context, spec, raft::Term(state->meta().applied_term()), *std::move(log));
  if (!log.ok()) {
    return log.status();
  }
  RETURN_IF_ERROR(RestoreCluster(context, spec.group, spec.self));
  RETURN_IF_ERROR(LoadTransactions(context, state.get()));
  context.SawStamp(state->meta().last_stamp());
  GroupSlot* const slot = context.directory.FindOrMake(spec.group);
  slot->expired_through_us = state->meta().expired_through_us();
  slot->applied.Publish(state->Position());
  PublishRequests(state->deduplication(), &slot->stats);
  return RecoveredReplica{.log = *std::move(log), .state = std::move(state)};
}

}  // namespace quorate
