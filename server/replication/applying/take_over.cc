#include "server/replication/applying/take_over.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "raft/configuration.h"
#include "server/replication/applying/recovery.h"
#include "server/runtime/log.h"
#include "server/storage/data_store.h"
#include "server/storage/log_store.h"
#include "server/storage/replica_snapshot.h"
#include "server/storage/staged_snapshot.h"

namespace quorate {
namespace {

// The log position and membership that the data reflects.
struct DataEnd {
  raft::LogIndex applied;
  raft::Term term;
  raft::Configuration configuration;
};

absl::StatusOr<DataEnd> EndOf(const internal::v1::ReplicaMeta& meta) {
  ASSIGN_OR_RETURN(auto configuration, raft::DecodeConfiguration(meta.configuration()));
  return DataEnd{.applied = raft::LogIndex(meta.applied_index()),
                 .term = raft::Term(meta.applied_term()),
                 .configuration = std::move(configuration)};
}

bool Votes(ReplicaId replica, const raft::Configuration& configuration) {
  return std::binary_search(configuration.voters.begin(), configuration.voters.end(), replica);
}

// An existing copy is complete and must be reused. After a crash it may be newer than its source,
// which was partly in memory, and the log may have been truncated since.
absl::StatusOr<DataEnd> CopyData(HostContext& context, ReplicaId from, ReplicaId to) {
  ASSIGN_OR_RETURN(const auto copied, context.data->LoadMeta(to));
  if (copied.has_value()) {
    auto end = EndOf(*copied);
    if (end.ok() && Votes(to, end->configuration)) {
      return absl::DataLossError(
          "the recovered replica has already run, but its log is missing or has lost entries");
    }
    return end;
  }
  auto reader = context.data->ReadReplica(from);
  if (absl::IsNotFound(reader.status())) {
    return DataEnd();  // nothing was ever applied
  }
  if (!reader.ok()) {
    return reader.status();
  }
  ASSIGN_OR_RETURN(auto staged, context.data->StageSnapshot(to));
  SnapshotReader::Chunk chunk;
  while (!chunk.last) {
    ASSIGN_OR_RETURN(chunk, (*reader)->Next());
    RETURN_IF_ERROR(staged->Add(chunk.content));
  }
  RETURN_IF_ERROR(staged->Finish(chunk.stream_checksum));
  if (absl::Status status = context.data->InstallSnapshot(*staged); !status.ok()) {
    context.Poison(status);
    return status;
  }
  return EndOf(staged->meta());
}

// Returns the append that leaves the survivor's log with one voter, starting where the data ends.
absl::StatusOr<LogAppend> SoleVoterAppend(const GroupLog& log, const ReplicaSpec& spec,
                                          const DataEnd& data) {
  RETURN_IF_ERROR(CheckNoGap(data.applied, log));
  LogAppend append{.group = spec.group};
  raft::LogIndex last = log.LastIndex();
  if (const auto term = log.TermAt(data.applied); term.ok() && *term == data.term) {
    append.drop_to = data.applied;
  } else {
    // The log lost its end to a power loss, or a snapshot was installed before it.
    append.reset = raft::SnapshotMeta{
        .index = data.applied, .term = data.term, .configuration = data.configuration};
    last = data.applied;
  }
  raft::HardState state = log.InitialHardState();
  state.term = std::max(state.term, data.term).Next();
  state.voted_for = spec.self;
  state.commit = std::min(state.commit, last);
  state.cured = state.life;  // it is alone: nobody else could cure it
  append.hard_state = state;
  const raft::Configuration alone{
      .voters = {spec.self}, .outgoing = {}, .learners = {}, .epoch = spec.placement_epoch};
  append.entries.push_back(
      {.term = state.term,
       .index = last.Next(),
       .kind = raft::EntryKind::kConfig,
       .payload = std::make_shared<const std::string>(raft::EncodeConfiguration(alone))});
  return append;
}

absl::Status TakeOverLog(HostContext& context, const ReplicaSpec& spec, const DataEnd& data) {
  context.log->CloseGroup(spec.group);
  ASSIGN_OR_RETURN(
      const auto log,
      context.log->OpenGroup(spec.group, spec.recovered_from, {}, context.options.power_losses,
                             /*all_synced=*/!spec.buffered && !spec.was_buffered));
  ASSIGN_OR_RETURN(auto append, SoleVoterAppend(*log, spec, data));
  RETURN_IF_ERROR(context.log->Append({std::move(append)}));
  return context.log->ReassignGroup(spec.group, spec.self);
}

}  // namespace

absl::Status TakeOver(HostContext& context, const ReplicaSpec& spec) {
  ASSIGN_OR_RETURN(const auto owner, context.log->OwnerOf(spec.group));
  if (owner != spec.self) {
    if (!owner.IsZero() && owner != spec.recovered_from) {
      return absl::FailedPreconditionError(
          fmt::format("the log here belongs to incarnation {}, not to the chosen survivor {}",
                      owner.value(), spec.recovered_from.value()));
    }
    ASSIGN_OR_RETURN(const auto data, CopyData(context, spec.recovered_from, spec.self));
    if (owner.IsZero() && data.applied.IsZero()) {
      return absl::DataLossError(
          fmt::format("there is nothing here of incarnation {}, the chosen survivor",
                      spec.recovered_from.value()));
    }
    RETURN_IF_ERROR(TakeOverLog(context, spec, data));
    LogWarning("replica/recovered_alone", {{"group", spec.group.value()},
                                           {"keyspace", spec.keyspace},
                                           {"partition", spec.partition},
                                           {"survivor", spec.recovered_from.value()},
                                           {"incarnation", spec.self.value()},
                                           {"applied", data.applied.value()}});
  }
  // What is left of the survivor is of no use any more, and no reason not to serve.
  const auto left = context.data->LoadMeta(spec.recovered_from);
  const absl::Status removed = !left.ok() ? left.status()
                               : left->has_value()
                                   ? context.data->DestroyReplica(spec.recovered_from)
                                   : absl::OkStatus();
  if (!removed.ok()) {
    LogWarning("replica/survivor_not_removed", {{"incarnation", spec.recovered_from.value()},
                                                {"error", std::string(removed.message())}});
  } else if (left->has_value()) {
    context.data->FreeSpaceOf(spec.recovered_from);  // for the next replica
  }
  return absl::OkStatus();
}

}  // namespace quorate
