#include "server/replication/applying/replica_state.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/check.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "proto/feature_level.h"
#include "server/replication/applying/batch_writes.h"
#include "server/replication/applying/change_history.h"
#include "server/replication/applying/effects_check.h"
#include "server/replication/applying/expiry_index.h"
#include "server/replication/applying/key_writes.h"
#include "server/replication/applying/request.h"
#include "server/replication/applying/request_digest.h"
#include "server/replication/applying/transaction_writes.h"
#include "server/replication/expiry_time.h"
#include "server/storage/byte_codec.h"
#include "xxhash.h"

namespace quorate {
namespace {

using internal::v1::AppliedResult;
using internal::v1::Command;

constexpr uint32_t kFormatKnown = 1;
// Limits one step of the group time by wall clocks to about ten years, so that it cannot overflow.
constexpr uint64_t kStopMsMax = uint64_t{3650} * 24 * 3600 * 1000;

absl::Status CheckKnown(const Command& command) {
  if (command.format() == 0) {
    return absl::InternalError("the command has no format");
  }
  if (command.format() > kFormatKnown) {
    return absl::UnimplementedError(
        fmt::format("the command has format {}, this build knows {}: upgrade this node",
                    command.format(), kFormatKnown));
  }
  if (command.feature_level() > kFeatureLevelKnown) {
    return absl::UnimplementedError(
        fmt::format("the command needs feature level {}, this build has {}: upgrade this node",
                    command.feature_level(), kFeatureLevelKnown));
  }
  if (command.has_transaction() ? !TransactionWrites::IsWellFormed(command)
                                : command.body_case() == Command::BODY_NOT_SET) {
    return absl::InternalError("the command has no body that this build knows");
  }
  for (const internal::v1::BatchStep& step : command.batch().steps()) {
    if (step.body_case() == internal::v1::BatchStep::BODY_NOT_SET ||
        ((step.has_get() || step.has_check()) && !command.batch().atomic())) {
      return absl::InternalError("a step of the batch has no body that this build knows");
    }
  }
  return absl::OkStatus();
}

// Returns the last due time that is hidden from a command at this age.
uint64_t HiddenThrough(const internal::v1::ReplicaMeta& meta, const Command& command,
                       uint64_t age_us) {
  if (command.feature_level() < kOverdueHiddenFrom) {
    return meta.expired_through_us();
  }
  const uint64_t grace_us =
      std::min(age_us, command.has_expire() ? ExpiryLagUsOf(meta) : ExpiryIndex::kOverdueMaxUs);
  return std::max(meta.expired_through_us(), age_us - grace_us);
}

uint64_t ProposedStamp(const Command& command) {
  return command.has_sibling_write()
             ? std::max(command.stamp(), command.sibling_write().above() + 1)
             : command.stamp();
}

// These rejections are not deduplicated, since a retry may succeed.
bool IsRefusedSibling(const AppliedResult& result) {
  return result.fenced() || result.too_many_siblings();
}

internal::v1::RequestRow RowOf(const Command& command, const AppliedResult& result) {
  internal::v1::RequestRow row;
  *row.mutable_request_id() = command.request_id();
  *row.mutable_result() = result;
  if (command.request_digest() != 0) {
    row.add_digests(command.request_digest());
  }
  if (command.has_sibling_write()) {
    row.mutable_result()->clear_value();  // a retry gets the siblings as they are then
  }
  return row;
}

std::shared_ptr<const internal::v1::ChangeRow> MessagesOf(
    const internal::v1::EffectsCommand& effects, uint64_t stamp) {
  if (effects.messages().empty()) {
    return nullptr;
  }
  auto row = std::make_shared<internal::v1::ChangeRow>();
  row->set_stamp(stamp);
  *row->mutable_messages() = effects.messages();
  return row;
}

// Returns the answer to a known or possibly evicted id, or nullopt if the command is new.
std::optional<absl::StatusOr<WriteAnswer>> DeduplicatedAnswer(
    const DeduplicationTable& deduplication, const Command& command) {
  if (!DeduplicationTable::IsValid(command.request_id())) {
    return std::nullopt;
  }
  DeduplicationTable::Lookup found = deduplication.Find(command.request_id());
  switch (found.verdict) {
    case DeduplicationTable::Verdict::kNew:
      return std::nullopt;
    case DeduplicationTable::Verdict::kRepeat:
      if (AreOfDifferentWrites(found.digest, command.request_digest())) {
        return RequestIdReused();
      }
      return WriteAnswer{.result = std::move(found.first_answer), .repeated = true};
    case DeduplicationTable::Verdict::kExpired:
      if (command.sibling_write().first_asked()) {
        return std::nullopt;
      }
      break;
  }
  return RequestIdExpired();
}

// The outcome is unknown, because an earlier attempt may have found room.
absl::Status TooManyClientsAhead() {
  return MakeError(kv::v1::REASON_REQUEST_ID_EXPIRED, kv::v1::OUTCOME_UNKNOWN,
                   "the request id's time is in the future, and too many clients send such ids; "
                   "use the cluster time of a response, or restart the client");
}

}  // namespace

ReplicaState::ReplicaState(const ReplicaSpec& spec, internal::v1::ReplicaMeta meta,
                           DeduplicationTable deduplication, CacheKeeper* caches)
    : group_(spec.group),
      replica_(spec.self),
      routing_(spec.routing),
      needs_load_(spec.needs_load),
      is_cache_(spec.IsCache()),
      caches_(caches),
      meta_(std::move(meta)),
      deduplication_(std::move(deduplication)) {}

const Command* ReplicaState::Decode(const raft::Entry& entry, const Command* known,
                                    Command* scratch) {
  if (known != nullptr || entry.kind != raft::EntryKind::kCommand) {
    return known;
  }
  return scratch->ParseFromString(*entry.payload) ? scratch : nullptr;
}

uint64_t ReplicaState::AgeAt(const Command& command) const {
  const bool has_stopped = meta_.wall_ms_max() != 0 && command.wall_ms_min() > meta_.wall_ms_max();
  const uint64_t stop_ms =
      has_stopped ? std::min(command.wall_ms_min() - meta_.wall_ms_max(), kStopMsMax) : 0;
  return meta_.age_us() + (IsBeingLoaded() ? 0 : std::max(command.elapsed_us(), stop_ms * 1000));
}

bool ReplicaState::FindsOverdue(const Command& command) const {
  return HasExpired(meta_.next_due_us(), HiddenThrough(meta_, command, AgeAt(command)));
}

absl::StatusOr<ReplicaState::Outcome> ReplicaState::Apply(const raft::Entry& entry,
                                                          const Command* command,
                                                          const DataStore& data,
                                                          ClusterApplier* cluster,
                                                          ApplyBatch* batch) {
  QUORATE_CHECK(entry.index.value() == meta_.applied_index() + 1) << entry.index.value();
  absl::StatusOr<Outcome> outcome = Outcome{WriteAnswer{}};
  if (command != nullptr && command->has_chunk() && CheckKnown(*command).ok()) {
    PassChunk(entry);
    return outcome;
  }
  HistoryPoint before{.stamp = meta_.last_stamp(), .age_us = meta_.age_us()};
  const auto row = gathers_ ? std::make_shared<internal::v1::ChangeRow>() : nullptr;
  if (entry.kind == raft::EntryKind::kCommand) {
    if (command == nullptr) {
      return absl::InternalError("the command cannot be decoded");
    }
    // Before the command, which is remembered as of this age.
    meta_.set_age_us(AgeAt(*command));
    uint64_t next_due_us = meta_.next_due_us();
    outcome = ApplyCounted(*command, entry.index.value(),
                           {.store = data,
                            .batch = batch,
                            .replica = replica_,
                            .routing = routing_,
                            .era = meta_.era(),
                            .age_us = meta_.age_us(),
                            .next_due_us = &next_due_us,
                            .changes = row.get(),
                            .keeps_changes = keep_changes_ms_ != 0,
                            .term = entry.term.value(),
                            .transactions = &transactions_},
                           cluster);
    if (!outcome.ok()) {
      meta_.set_age_us(before.age_us);
      return outcome;
    }
    meta_.set_next_due_us(next_due_us);
    meta_.set_wall_ms_max(command->wall_ms_max());
    SkipStop(before.age_us + command->elapsed_us(), &before, &meta_);
  }
  if (row != nullptr && row->changes_size() > 0) {
    row->set_stamp(meta_.last_stamp());
    row->set_age_us(meta_.age_us());
    outcome->changes = row;
  }
  if (IsUnopened()) {
    meta_.mutable_history()->Clear();  // watches that follow a cutover start at stamp 0
  } else {
    KeepChanges({.replica = replica_,
                 .keep_ms = keep_changes_ms_,
                 .before = before,
                 .row = outcome->changes.get()},
                &meta_, batch);
  }
  before_chunks_.reset();
  Advance(entry);
  return outcome;
}

absl::StatusOr<ReplicaState::Outcome> ReplicaState::ApplyCounted(const Command& command,
                                                                 uint64_t index, ReplicaData data,
                                                                 ClusterApplier* cluster) {
  if (!is_cache_) {
    return ApplyCommand(command, index, data, cluster);
  }
  CacheLedger ledger({.store = data.store,
                      .batch = data.batch,
                      .replica = replica_,
                      .meta = &meta_,
                      .group = group_,
                      .keeper = caches_});
  data.cache = &ledger;
  RETURN_IF_ERROR(ledger.Begin(command, data.age_us, transactions_));
  auto outcome = ApplyCommand(command, index, data, cluster);
  RETURN_IF_ERROR(ledger.status());
  return outcome;
}

absl::StatusOr<ReplicaState::Outcome> ReplicaState::ApplyCommand(const Command& command,
                                                                 uint64_t index,
                                                                 const ReplicaData& data,
                                                                 ClusterApplier* cluster) {
  RETURN_IF_ERROR(CheckKnown(command));
  if (command.has_copy()) {
    return Outcome{ApplyCopy(command, index, data)};
  }
  if (IsClosed()) {
    return ApplyWhileClosed(command, index, data);
  }
  const uint64_t through_us = HiddenThrough(meta_, command, data.age_us);
  if (transactions_.HasLocks()) {
    ASSIGN_OR_RETURN(auto stopped, MeetLocks(command, through_us, data));
    if (std::optional<Outcome>& outcome = stopped) {
      return *std::move(outcome);
    }
  }
  if (!HasExpired(*data.next_due_us, through_us)) {
    return ApplyBody(command, index, data, cluster);
  }
  // Hiding takes a stamp even if the command is a repeat, so that sessions can wait for it.
  const uint64_t stamp_before = meta_.last_stamp();
  const uint64_t stamp = NextStamp(stamp_before, command.stamp());
  ASSIGN_OR_RETURN(const auto expired, ExpiryIndex(data).ExpireKeysOf(command, through_us, stamp));
  meta_.set_last_stamp(stamp);
  auto outcome = ApplyBody(command, index, data, cluster);
  if (outcome.ok()) {
    meta_.set_expired_through_us(through_us);
    outcome->expired += expired;
  } else {
    meta_.set_last_stamp(stamp_before);
  }
  return outcome;
}

absl::StatusOr<std::optional<ReplicaState::Outcome>> ReplicaState::MeetLocks(
    const Command& command, uint64_t through_us, const ReplicaData& data) {
  ASSIGN_OR_RETURN(
      auto found,
      TransactionWrites(data, &transactions_, &meta_).LockInTheWay(command, through_us));
  std::optional<KeyLock>& lock = found;
  // A retry gets its first answer. The steps of a non-atomic batch have ids of their own.
  const bool has_one_id = !command.has_batch() || command.batch().atomic();
  if (!lock || (has_one_id && DeduplicatedAnswer(deduplication_, command))) {
    return std::nullopt;
  }
  // Wait-die (Rosenkrantz, Stearns and Lewis, 1978): only an older transaction may wait.
  if (command.has_transaction() && command.transaction().began_us() >= lock->began_us) {
    return Outcome{MakeError(
        kv::v1::REASON_CONFLICT, kv::v1::OUTCOME_NOT_DONE,
        "another transaction has locked one of the keys; `kvctl tasks` names any that is stuck")};
  }
  return Outcome{.answer = WriteAnswer{}, .blocked_by = std::move(lock)};
}

absl::StatusOr<ReplicaState::Outcome> ReplicaState::ApplyBody(const Command& command,
                                                              uint64_t index,
                                                              const ReplicaData& data,
                                                              ClusterApplier* cluster) {
  const uint64_t stamp = NextStamp(meta_.last_stamp(), ProposedStamp(command));
  if (command.request_id_is_ahead() && DeduplicationTable::IsValid(command.request_id()) &&
      !deduplication_.NoteAhead(command.request_id(), StampToMicros(stamp))) {
    return Outcome{TooManyClientsAhead()};
  }
  if (command.has_batch() && !command.batch().atomic()) {
    return ApplySteps(command, index, data);
  }
  if (auto remembered = DeduplicatedAnswer(deduplication_, command)) {
    return Outcome{*std::move(remembered)};
  }
  if (command.has_transaction()) {
    return ApplyTransaction(command, index, stamp, data);
  }
  const auto conclude = [&](absl::StatusOr<AppliedResult>&& result) {
    return Conclude(command, index, stamp, std::move(result), data.batch);
  };
  switch (command.body_case()) {
    case Command::kPut:
      return conclude(KeyWrites(data).Apply(command.put(), stamp));
    case Command::kDelete:
      return conclude(KeyWrites(data).Apply(command.delete_(), stamp));
    case Command::kCluster:
      return ApplyToCluster(command.cluster(), stamp, cluster, data.batch);
    case Command::kBatch:
      return conclude(BatchWrites(data).ApplyAtomic(command.batch(), stamp));
    case Command::kIncrement:
      return conclude(KeyWrites(data).Apply(command.increment(), stamp));
    case Command::kTouch:
      return conclude(KeyWrites(data).Apply(command.touch(), stamp));
    case Command::kExpire:
      return ApplyExpire(command.expire(), stamp, data);
    case Command::kLoad:
      return ApplyLoad(command.load(), stamp, data);
    case Command::kEffects:
      return ApplyEffects(command, index, stamp, data);
    case Command::kPause:
      return conclude(PositionAfter(index, stamp));
    case Command::kEvict:
      return conclude(KeyWrites(data).Evict(command.evict()));
    case Command::kTrim:
      return conclude(ApplyTrim(command.trim().before_us(), data.batch));
    case Command::kMerge:
    case Command::kMerges:
    case Command::kFence:
    case Command::kForget:
    case Command::kSiblingWrite:
      return conclude(ApplyOwnerCommand(command, stamp, data));
    case Command::kCheck:        // changes nothing
    case Command::kChunk:        // taken by Apply
    case Command::kCopy:         // taken by ApplyCommand
    case Command::BODY_NOT_SET:  // refused by CheckKnown
      break;
  }
  return conclude(AppliedResult());
}

absl::StatusOr<ReplicaState::Outcome> ReplicaState::ApplyTransaction(const Command& command,
                                                                     uint64_t index, uint64_t stamp,
                                                                     const ReplicaData& data) {
  TransactionWrites writes(data, &transactions_, &meta_);
  if (absl::Status refused = writes.WhyRefused(command.transaction()); !refused.ok()) {
    return Outcome{std::move(refused)};
  }
  return Conclude(command, index, stamp, writes.Apply(command, index, stamp), data.batch);
}

absl::StatusOr<ReplicaState::Outcome> ReplicaState::Conclude(const Command& command, uint64_t index,
                                                             uint64_t stamp,
                                                             absl::StatusOr<AppliedResult> result,
                                                             ApplyBatch* batch) {
  if (!result.ok()) {
    return result.status();
  }
  meta_.set_last_stamp(stamp);
  if (DeduplicationTable::IsValid(command.request_id()) && !IsRefusedSibling(*result)) {
    Remember(RowOf(command, *result), index, batch);
  }
  return Outcome{WriteAnswer{.result = *std::move(result), .repeated = false}};
}

absl::StatusOr<ReplicaState::Outcome> ReplicaState::ApplyToCluster(
    const internal::v1::ClusterCommand& command, uint64_t stamp, ClusterApplier* cluster,
    ApplyBatch* batch) {
  if (cluster == nullptr || !group_.IsZero()) {
    return absl::InternalError("a cluster command outside the meta group");
  }
  std::string new_state;
  const absl::Status applied = cluster->ApplyCluster(command, &new_state);
  meta_.set_last_stamp(stamp);
  if (!applied.ok()) {
    return Outcome{applied};
  }
  if (!new_state.empty()) {  // empty: a repeat that changed nothing
    batch->PutClusterState(replica_, new_state);
  }
  return Outcome{WriteAnswer{}};
}

absl::StatusOr<ReplicaState::Outcome> ReplicaState::ApplyExpire(
    const internal::v1::ExpireCommand& command, uint64_t stamp, const ReplicaData& data) {
  ReplicaData lagging = data;
  lagging.age_us -= std::min(data.age_us, ExpiryLagUsOf(meta_));
  ASSIGN_OR_RETURN(const auto expired, ExpiryIndex(lagging).Expire(command.rows_max()));
  // A session that has seen a key gone waits for this at other replicas.
  meta_.set_last_stamp(stamp);
  due_left_ = HasExpired(*data.next_due_us, lagging.age_us);
  return Outcome{.answer = WriteAnswer{}, .expired = expired};
}

ReplicaState::Outcome ReplicaState::ApplyLoad(const internal::v1::LoadCommand& load, uint64_t stamp,
                                              const ReplicaData& data) {
  if (load.after() <= meta_.loaded() && meta_.loaded() != kAllLoaded) {
    for (const kv::v1::StoredRecord& record : load.records()) {
      if (record.number() > meta_.loaded()) {
        stamp = std::max(stamp, KeyWrites(data).Load(record));
      }
    }
    meta_.set_loaded(std::max(meta_.loaded(), load.through()));
    if (meta_.loaded() == kAllLoaded && load.passed_us() != 0) {
      meta_.set_age_us(meta_.age_us() + std::min(load.passed_us(), kStopMsMax * 1000));
      meta_.set_expired_through_us(meta_.age_us());
    }
  }
  meta_.set_last_stamp(stamp);
  WriteAnswer answer;
  answer.result.set_loaded(meta_.loaded());
  return Outcome{std::move(answer)};
}

ReplicaState::Outcome ReplicaState::ApplyEffects(const Command& command, uint64_t index,
                                                 uint64_t stamp, const ReplicaData& data) {
  const internal::v1::EffectsCommand& effects = command.effects();
  meta_.set_last_stamp(stamp);
  WriteAnswer answer{.result =
                         CheckEffects(effects, meta_.last_effects(),
                                      HiddenThrough(meta_, command, data.age_us), deduplication_)};
  if (answer.result.not_applied()) {
    return Outcome{std::move(answer)};
  }
  meta_.set_last_effects(effects.id());
  for (const auto& record : effects.records()) {
    KeyWrites(data).Write(record, stamp);
  }
  for (const auto& request : effects.requests()) {
    internal::v1::RequestRow row;
    *row.mutable_request_id() = request.id();
    row.mutable_result()->set_response(request.response());
    Remember(std::move(row), index, data.batch);
  }
  return Outcome{.answer = std::move(answer), .messages = MessagesOf(effects, stamp)};
}

AppliedResult ReplicaState::PositionAfter(uint64_t index, uint64_t stamp) const {
  AppliedResult result;
  result.set_index(index);
  result.mutable_position()->set_era(meta_.era());
  result.mutable_position()->set_stamp(stamp);
  result.mutable_position()->set_time_us(meta_.age_us());
  result.set_existed(transactions_.IntentFilter() != 0);
  return result;
}

absl::StatusOr<AppliedResult> ReplicaState::ApplyOwnerCommand(const Command& command,
                                                              uint64_t stamp,
                                                              const ReplicaData& data) {
  deduplication_.Retire(StampToMicros(stamp));  // what a copy has carried over
  OwnerRecords::Marks marks{.fence_epoch = meta_.fence_epoch(), .deletions = meta_.deletions()};
  auto result = owner_.Apply(command, stamp, data, &marks);
  meta_.set_fence_epoch(marks.fence_epoch);
  meta_.set_deletions(marks.deletions);
  if (command.has_merges() && result.ok() && !result->fenced()) {
    meta_.set_loaded(std::max(meta_.loaded(), command.merges().loaded()));
    result->set_loaded(meta_.loaded());
  }
  return result;
}

absl::StatusOr<ReplicaState::Outcome> ReplicaState::ApplySteps(const Command& command,
                                                               uint64_t index,
                                                               const ReplicaData& data) {
  ASSIGN_OR_RETURN(auto applied,
                   BatchWrites(data).ApplySteps(command, deduplication_, meta_.last_stamp()));
  meta_.set_last_stamp(applied.last_stamp);
  if (applied.row.step_sequences_size() > 0) {
    Remember(std::move(applied.row), index, data.batch);
  }
  return Outcome{WriteAnswer{.result = std::move(applied.result), .repeated = false}};
}

void ReplicaState::Remember(internal::v1::RequestRow row, uint64_t index, ApplyBatch* batch) {
  // Rows never had met_value, and all replicas must store and evict the same rows.
  row.mutable_result()->clear_met_value();
  for (AppliedResult& step : *row.mutable_result()->mutable_steps()) {
    step.clear_met_value();
  }
  row.set_index(index);
  row.set_applied_at_age_us(meta_.age_us());
  const uint64_t record = batch->PutRequestRow(replica_, row);
  deduplication_.Retire(StampToMicros(meta_.last_stamp()));
  for (const uint64_t emptied : deduplication_.Remember(row, record)) {
    batch->DeleteRequestRecord(replica_, emptied);
  }
}

AppliedResult ReplicaState::ApplyTrim(uint64_t before_us, ApplyBatch* batch) {
  deduplication_.Retire(StampToMicros(meta_.last_stamp()));
  for (const uint64_t emptied : deduplication_.Trim(before_us)) {
    batch->DeleteRequestRecord(replica_, emptied);
  }
  // MetaToStore would miss a table that was empty before this batch and is empty again.
  deduplication_.forgotten().Store(&meta_);
  return {};
}

const internal::v1::ReplicaMeta& ReplicaState::MetaToStore() {
  if (before_chunks_ != nullptr) {
    return *before_chunks_;
  }
  // Eviction is oldest first, so nothing was evicted if the oldest index is unchanged.
  const bool ahead_changed = deduplication_.ahead().TakeChanged();
  if (ahead_changed) {
    deduplication_.ahead().Store(meta_.mutable_ahead());
  }
  if (deduplication_.oldest_index() != meta_.requests_from() || ahead_changed) {
    meta_.set_requests_from(deduplication_.oldest_index());
    deduplication_.forgotten().Store(&meta_);
  }
  return meta_;
}

bool ReplicaState::StopsBeingSoleVoter(const raft::Entry& entry) const {
  const auto is_alone = [this](const std::string& bytes) {
    const auto configuration = raft::DecodeConfiguration(bytes);
    return configuration.ok() && configuration->outgoing.empty() &&
           configuration->voters == std::vector<ReplicaId>{replica_};
  };
  return entry.kind == raft::EntryKind::kConfig && is_alone(meta_.configuration()) &&
         !is_alone(*entry.payload);
}

void ReplicaState::PassChunk(const raft::Entry& entry) {
  if (before_chunks_ == nullptr) {
    before_chunks_ = std::make_unique<const internal::v1::ReplicaMeta>(MetaToStore());
  }
  Advance(entry);
}

void ReplicaState::Advance(const raft::Entry& entry) {
  if (entry.kind == raft::EntryKind::kConfig) {
    meta_.set_configuration(*entry.payload);
  }
  meta_.set_applied_index(entry.index.value());
  meta_.set_applied_term(entry.term.value());
  meta_.clear_installed();  // the log now continues after the snapshot
  meta_.set_applied_hash(RollingHash(meta_.applied_hash(), entry));
}

uint64_t ReplicaState::RollingHash(uint64_t previous, const raft::Entry& entry) {
  const uint64_t head[] = {previous, entry.term.value(), entry.index.value(),
                           static_cast<uint64_t>(entry.kind)};
  const uint64_t hash = XXH3_64bits(head, sizeof(head));
  if (!entry.payload) {
    return hash;
  }
  return Checksum64(*entry.payload, hash);
}

}  // namespace quorate
