#include "server/replication/applying/transaction_writes.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "proto/error_detail.h"
#include "server/replication/applying/batch_writes.h"
#include "server/replication/applying/command_keys.h"
#include "server/replication/applying/expiry_index.h"
#include "server/replication/expiry_time.h"

namespace quorate {
namespace {

using internal::v1::AppliedResult;
using internal::v1::BatchStep;
using internal::v1::Command;
using internal::v1::TransactionCommand;

// Returns the command's keys, each with whether it may get another value. A touch keeps the value,
// so it passes shared locks: otherwise checks of a client's lock could starve its renewal.
std::vector<std::pair<std::string_view, bool>> KeysWantedBy(const Command& command) {
  std::vector<std::pair<std::string_view, bool>> wanted;
  for (const BatchStep& step : command.batch().steps()) {
    wanted.emplace_back(KeyOfStep(step), WritesKey(step) && !step.has_touch());
  }
  if (!command.has_batch()) {
    for (const std::string_view key : KeysReadBy(command, /*with_plain_puts=*/true)) {
      wanted.emplace_back(key, !command.has_touch());
    }
  }
  return wanted;
}

bool IsCommitRecord(const TransactionRecords::value_type& record) {
  return record.second->transaction().kind() == TransactionCommand::KIND_COMMIT;
}

}  // namespace

bool TransactionWrites::IsWellFormed(const Command& command) {
  const TransactionCommand& step = command.transaction();
  if (step.kind() < TransactionCommand::KIND_PREPARE ||
      step.kind() > TransactionCommand::KIND_CLOSE) {
    return false;
  }
  if (command.body_case() == Command::BODY_NOT_SET) {
    return step.kind() != TransactionCommand::KIND_PREPARE;
  }
  const auto has_place = [&step](const BatchStep& each) {
    return step.kind() == TransactionCommand::KIND_PREPARE ||
           each.position() < static_cast<uint32_t>(step.elsewhere().steps_size());
  };
  return command.batch().atomic() && !EndsTransaction(command) &&
         std::ranges::all_of(command.batch().steps(), has_place);
}

absl::StatusOr<std::optional<KeyLock>> TransactionWrites::LockInTheWay(
    const Command& command, uint64_t hidden_through_us) const {
  using enum TransactionTable::Locks;
  std::optional<KeyLock> oldest;
  for (auto [key, overwrites] : KeysWantedBy(command)) {
    // The command would first remove an expired record. If it shared the lock instead, overlapping
    // transactions could keep the record alive for ever.
    if (!overwrites && table_->IsLocked(key)) {
      ASSIGN_OR_RETURN(const auto stored, data_.Read(key, 0));
      overwrites = HasExpired(stored.value_or(StoredValue()).expiry_us, hidden_through_us);
    }
    auto lock = table_->LockOn(key, overwrites ? kAll : kExclusive);
    if (lock && (!oldest || lock->began_us < oldest->began_us)) {
      oldest = std::move(lock);
    }
  }
  return oldest;
}

absl::Status TransactionWrites::WhyRefused(const TransactionCommand& step) const {
  const bool prepares = step.kind() == TransactionCommand::KIND_PREPARE;
  const bool commits = step.kind() == TransactionCommand::KIND_COMMIT;
  if ((prepares || commits) && meta_->closed()) {
    return MakeError(kv::v1::REASON_KEYSPACE_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE,
                     "the keyspace was dropped");
  }
  // The leader of a term in between may have told participants that the attempt is aborted.
  if (commits && step.attempt().term() != data_.term) {
    return MakeError(kv::v1::REASON_LEADER_LOST, kv::v1::OUTCOME_NOT_DONE,
                     "the partition had an election during the transaction");
  }
  return prepares && table_->IsFull()
             ? MakeError(kv::v1::REASON_CONFLICT, kv::v1::OUTCOME_NOT_DONE,
                         "the partition has too many unfinished transactions")
             : absl::OkStatus();
}

absl::StatusOr<AppliedResult> TransactionWrites::Apply(const Command& command, uint64_t index,
                                                       uint64_t stamp) {
  const TransactionCommand& step = command.transaction();
  AppliedResult result;
  switch (step.kind()) {
    case TransactionCommand::KIND_PREPARE:
      return Prepare(command, index, stamp);
    case TransactionCommand::KIND_COMMIT: {
      auto committed = Commit(command, index, stamp);
      for (const internal::v1::AttemptId& finished : step.finished()) {
        if (const auto found = table_->Find(finished);
            committed.ok() && found != table_->records().end()) {
          Erase(found->first);
        }
      }
      return committed;
    }
    case TransactionCommand::KIND_INQUIRE:
      result.set_existed(table_->Find(step.attempt()) != table_->records().end());
      return result;
    case TransactionCommand::KIND_CLOSE:
      meta_->set_closed(true);
      result.set_existed(std::ranges::any_of(table_->records(), IsCommitRecord));
      return result;
    default:
      return Finish(step, stamp);
  }
}

absl::StatusOr<AppliedResult> TransactionWrites::Prepare(const Command& command, uint64_t index,
                                                         uint64_t stamp) {
  auto result = BatchWrites(data_).ApplyAtomic(command.batch(), stamp, {.dry_run = true});
  if (result.ok() && !result->version().empty()) {
    Store(command, index);
  }
  return result;
}

absl::StatusOr<AppliedResult> TransactionWrites::Commit(const Command& command, uint64_t index,
                                                        uint64_t stamp) {
  AppliedResult all = command.transaction().elsewhere();
  if (!command.has_batch()) {
    return all;
  }
  size_t bytes_read = 0;
  for (const AppliedResult& step : all.steps()) {
    bytes_read += step.value().size();
  }
  auto own = BatchWrites(data_).ApplyAtomic(command.batch(), stamp, {.bytes_read = bytes_read});
  if (!own.ok() || own->answer_too_large()) {
    return own;
  }
  for (int i = 0; i < own->steps_size(); ++i) {
    const auto position = static_cast<int>(command.batch().steps(i).position());
    *all.mutable_steps(position) = std::move(*own->mutable_steps(i));
  }
  all.set_version(own->version());
  if (!all.version().empty() && !command.transaction().writers().empty()) {
    Store(command, index);
  }
  return all;
}

absl::StatusOr<AppliedResult> TransactionWrites::Finish(const TransactionCommand& step,
                                                        uint64_t stamp) {
  AppliedResult result;
  const auto found = table_->Find(step.attempt());
  if (found == table_->records().end()) {
    return result;
  }
  const auto [index, record] = *found;
  internal::v1::BatchCommand writes;
  std::vector<std::pair<uint64_t, std::string_view>> overdue;
  for (const BatchStep& each : record->batch().steps()) {
    if (step.kind() == TransactionCommand::KIND_RESOLVE && WritesKey(each)) {
      *writes.add_steps() = each;
    }
    if (meta_->expired_through_us() == 0) {
      continue;  // nothing was ever due
    }
    ASSIGN_OR_RETURN(const auto stored, data_.Read(KeyOfStep(each), 0));
    const uint64_t due_us = stored.value_or(StoredValue()).expiry_us;
    if (HasExpired(due_us, meta_->expired_through_us())) {
      overdue.emplace_back(due_us, KeyOfStep(each));
    }
  }
  // The keys are as they were at the prepare, so their conditions still hold.
  const auto written = BatchWrites(data_).ApplyAtomic(writes, stamp);
  if (!written.ok() || written->version().empty()) {
    return written.ok() ? absl::InternalError("a locked key has changed") : written.status();
  }
  result.set_version(written->version());
  for (const auto& [due_us, key] : overdue) {
    ExpiryIndex(data_).Add(due_us, key);
  }
  Erase(index);
  return result;
}

void TransactionWrites::Erase(uint64_t index) {
  data_.batch->DeleteTransaction(data_.replica, index);
  auto* const listed = meta_->mutable_transactions();
  listed->erase(std::ranges::find(*listed, index));
  table_->Remove(index);
}

void TransactionWrites::Store(const Command& command, uint64_t index) {
  internal::v1::TransactionRecord record;
  *record.mutable_transaction() = command.transaction();
  record.mutable_transaction()->clear_elsewhere();
  record.mutable_transaction()->clear_finished();
  if (command.transaction().kind() == TransactionCommand::KIND_PREPARE) {
    *record.mutable_batch() = command.batch();
  }
  data_.batch->PutTransaction(data_.replica, index, record);
  meta_->add_transactions(index);
  table_->Add(index, std::move(record));
}

}  // namespace quorate
