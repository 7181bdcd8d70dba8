// The methods of ReplicaState for copies into new partitions (docs/internals/repartitioning.md).
#include <algorithm>

#include "common/status_macros.h"
#include "proto/error_detail.h"
#include "server/replication/applying/expiry_index.h"
#include "server/replication/applying/replica_state.h"
#include "server/replication/applying/request.h"
#include "server/replication/expiry_time.h"

namespace quorate {

using internal::v1::Command;
using internal::v1::CopyCommand;
using internal::v1::CopyCursor;

absl::StatusOr<ReplicaState::Outcome> ReplicaState::ApplyWhileClosed(const Command& command,
                                                                     uint64_t index,
                                                                     const ReplicaData& data) {
  // These change no key, since a closed replica has no intents. It may have commit records.
  if (command.has_check() || command.has_trim() || command.has_fence() ||
      command.transaction().kind() > internal::v1::TransactionCommand::KIND_COMMIT) {
    const uint64_t stamp = meta_.last_stamp();
    auto outcome = ApplyBody(command, index, data, /*cluster=*/nullptr);
    meta_.set_last_stamp(stamp);  // the target's versions begin above the fence's
    return outcome;
  }
  const Refusal refusal = ClosedForCutover();
  return Outcome{MakeError(refusal.reason, kv::v1::OUTCOME_NOT_DONE, refusal.message)};
}

absl::StatusOr<WriteAnswer> ReplicaState::ApplyCopy(const Command& command, uint64_t index,
                                                    const ReplicaData& data) {
  const CopyCommand& copy = command.copy();
  if (copy.round() < meta_.copy_round()) {
    return MakeError(kv::v1::REASON_STALE_EPOCH, kv::v1::OUTCOME_NOT_DONE,
                     "a later round of the copy has begun");
  }
  if (copy.round() > meta_.copy_round()) {
    meta_.set_copy_round(copy.round());
    meta_.clear_fenced_era();
    for (CopyCursor& cursor : *meta_.mutable_copied()) {
      cursor.clear_sequence();
    }
  }
  if (!IsFenced()) {
    meta_.set_last_stamp(NextStamp(meta_.last_stamp(), std::max(command.stamp(), copy.stamp())));
  }
  WriteAnswer answer{.result = PositionAfter(index, meta_.last_stamp())};
  if (copy.kind() == CopyCommand::KIND_SETTLE || copy.kind() == CopyCommand::KIND_FENCE) {
    RETURN_IF_ERROR(CheckSettled());
  }
  if (copy.kind() == CopyCommand::KIND_FENCE) {
    meta_.set_fenced_era(meta_.era());
    *answer.result.mutable_requests() =
        deduplication_.Newest(copy.request_bytes_max(), StampToMicros(meta_.last_stamp()));
  } else if (copy.kind() == CopyCommand::KIND_INQUIRE && meta_.loaded() != kAllLoaded) {
    meta_.set_unopened_era(meta_.era());
    *answer.result.mutable_copied() = meta_.copied();
  } else if (copy.kind() == CopyCommand::KIND_LOAD && IsUnopened()) {
    LoadCopy(copy, index, data);
  } else if (copy.kind() == CopyCommand::KIND_OPEN) {
    OpenCopy();
  }
  answer.result.set_loaded(meta_.loaded());
  return answer;
}

absl::Status ReplicaState::CheckSettled() const {
  if (transactions_.HasLocks()) {
    return MakeError(kv::v1::REASON_CONFLICT, kv::v1::OUTCOME_NOT_DONE,
                     "it has an unfinished transaction");
  }
  // Reads have called such records absent. The copy's are due a little later, and would reappear.
  return HasExpired(meta_.next_due_us(), meta_.expired_through_us())
             ? MakeError(kv::v1::REASON_CONFLICT, kv::v1::OUTCOME_NOT_DONE,
                         "it is still removing records that have expired")
             : absl::OkStatus();
}

void ReplicaState::LoadCopy(const CopyCommand& load, uint64_t index, const ReplicaData& data) {
  auto& cursors = *meta_.mutable_copied();
  const auto known = std::ranges::find(cursors, load.cursor().partition(), &CopyCursor::partition);
  if (known != cursors.end() && known->sequence() >= load.cursor().sequence()) {
    return;
  }
  *(known == cursors.end() ? cursors.Add() : &*known) = load.cursor();
  meta_.set_age_us(std::max(meta_.age_us(), load.time_us()));
  const uint64_t now_us = load.time_us() != 0 ? load.time_us() : data.age_us;
  for (const kv::v1::StoredRecord& record : load.records()) {
    if (record.deleted()) {
      data.Remove(record.key());
      continue;
    }
    const uint64_t due_us = ExpiryAfter(record.ttl_ms(), now_us);
    ExpiryIndex(data).Add(due_us, record.key());
    meta_.set_deletions(meta_.deletions() + (record.expiry_us() != 0 ? 1 : 0));
    data.Put(record.key(), {.version = Version::FromBytes(record.version()).value_or(Version()),
                            .value = record.value(),
                            .expiry_us = std::max(due_us, record.expiry_us())});
  }
  deduplication_.ahead().Merge(load.requests().ahead());
  for (const internal::v1::RequestRow& row : load.requests().rows()) {
    if (deduplication_.Find(row.request_id()).verdict != DeduplicationTable::Verdict::kRepeat) {
      Remember(row, index, data.batch);
    }
  }
  for (const internal::v1::ForgottenSpan& span : load.requests().forgotten()) {
    deduplication_.Forget(span);
  }
  deduplication_.forgotten().Store(&meta_);
}

void ReplicaState::OpenCopy() {
  // A quorum source has hidden these records already.
  if (IsUnopened() && HasExpired(meta_.next_due_us(), meta_.age_us())) {
    meta_.set_expired_through_us(meta_.age_us());
  }
  meta_.clear_unopened_era();
  meta_.clear_copied();
  meta_.set_loaded(kAllLoaded);
}

}  // namespace quorate
