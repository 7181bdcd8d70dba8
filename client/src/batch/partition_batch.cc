#include "client/src/batch/partition_batch.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <string>
#include <string_view>

#include "client/src/convert.h"
#include "client/src/transport/node_error.h"
#include "proto/error_detail.h"

namespace quorate::client {

void Fill(kv::v1::BatchResult&& from, BatchOperationResult* to) {
  to->version = VersionOf(from.version()).value_or(Version{});
  to->value = std::move(*from.mutable_value());
  to->siblings.assign(std::make_move_iterator(from.mutable_siblings()->begin()),
                      std::make_move_iterator(from.mutable_siblings()->end()));
  to->context = std::move(*from.mutable_context());
  to->existed = from.existed();
  to->number = from.number();
  to->receipt = ReceiptOf(from.receipt());
  to->current_version = VersionOf(from.error().current_version());
  to->current_value = CurrentValueOf(from.error());
  to->ttl = TtlOf(from.ttl_ms());
}

PartitionBatch::PartitionBatch(std::shared_ptr<CoreParts> parts, OperationSpec spec,
                               std::shared_ptr<BatchCall> call,
                               const std::vector<size_t>& positions)
    : Operation(std::move(parts), std::move(spec)), call_(std::move(call)) {
  for (const size_t position : positions) {
    left_.push_back({.position = position,
                     .write = call_->operation(position).kind != BatchOperation::Kind::kGet});
  }
}

void PartitionBatch::Send(const Target& target, const AttemptHeader& attempt,
                          MonotonicTime deadline) {
  BeginSending();  // until AddTo
  call_->Enqueue({.share = std::static_pointer_cast<PartitionBatch>(shared_from_this()),
                  .target = target,
                  .attempt = attempt,
                  .deadline = deadline});
}

void PartitionBatch::AddTo(const AttemptHeader& attempt, kv::v1::BatchRequest* request) {
  for (const Item& item : left_) {
    kv::v1::BatchOperation* const operation = request->add_operations();
    ToWire(call_->operation(item.position), operation);
    BatchOperationResult& result = call_->result(item.position);
    ++result.attempts;
    if (item.write && attempt.request_id) {
      result.request_id = attempt.request_id;
      // By its place in the whole batch, which stays the same when others drop out.
      result.request_id->sequence += item.position;
      operation->set_sequence(result.request_id->sequence);
    }
  }
  EndSending();
}

void PartitionBatch::OnFailed(const Target& target, const absl::Status& status) {
  for (Item& item : left_) {
    item.maybe_applied |= EndOf(status, item.write, repeatable(), item.maybe_applied).maybe_applied;
  }
  EndOvertakenReads(status);
  OnAttemptEnd(target, status);
}

void PartitionBatch::EndOvertakenReads(const absl::Status& status) {
  std::set<std::string_view> written;
  std::vector<Item> left;
  for (auto item = left_.rbegin(); item != left_.rend(); ++item) {
    const std::string& key = call_->operation(item->position).key;
    if (item->maybe_applied) {
      written.insert(key);
    }
    if (item->write || !written.contains(key)) {
      left.push_back(*item);
      continue;
    }
    BatchOperationResult& to = call_->result(item->position);
    to.reason = PublicReason(status);
    to.outcome = Outcome::kNotDone;
    to.status = absl::Status(status.code(),
                             "the answer was lost, and a retry might read what a later "
                             "operation of this batch writes: " +
                                 std::string(status.message()));
  }
  left_.assign(left.rbegin(), left.rend());
}

bool PartitionBatch::Take(Item& item, kv::v1::BatchResult& result) {
  absl::Status status = StatusOfAnswer(result);
  BatchOperationResult& to = call_->result(item.position);
  if (status.ok()) {
    Fill(std::move(result), &to);
    return true;
  }
  const AttemptEnd end = EndOf(status, item.write, repeatable(), item.maybe_applied);
  const Decision decision = Decide(end);
  item.maybe_applied |= end.maybe_applied;
  const bool ends =
      decision.action == Action::kGiveUp && end.reason != kv::v1::REASON_ANSWER_TOO_LARGE;
  if (!ends) {
    item.refusal = std::move(status);
    return false;
  }
  Fill(std::move(result), &to);
  to.status = status;
  to.reason = PublicReason(status);
  const bool unknown = item.maybe_applied && !decision.settles_earlier_attempts;
  to.outcome = unknown ? Outcome::kUnknown : Outcome::kNotDone;
  return true;
}

void PartitionBatch::EndAfterUnknownWrite(const Item& item) {
  // At another node it could overtake the earlier write, which would undo it, or be missed by a
  // get.
  BatchOperationResult& to = call_->result(item.position);
  to.reason = PublicReason(item.refusal);
  to.outcome = item.maybe_applied ? Outcome::kUnknown : Outcome::kNotDone;
  to.status = item.refusal;
}

void PartitionBatch::OnResults(const Target& target,
                               google::protobuf::RepeatedPtrField<kv::v1::BatchResult>* results,
                               int* next) {
  std::vector<Item> left;
  std::set<std::string_view> unsure;  // keys with a write that may still be applied
  for (Item& item : left_) {
    kv::v1::BatchResult& result = *results->Mutable((*next)++);
    NoteReceipt(target, result.receipt());
    const std::string& key = call_->operation(item.position).key;
    if (Take(item, result)) {
      if (!repeatable() && call_->result(item.position).outcome == Outcome::kUnknown) {
        unsure.insert(key);
      }
    } else if (unsure.contains(key)) {
      EndAfterUnknownWrite(item);
    } else {
      left.push_back(item);
    }
  }
  const bool some_ended = left.size() < left_.size();
  left_ = std::move(left);
  const absl::Status refusal = DecidingRefusal(some_ended);
  if (ReasonOf(refusal) == kv::v1::REASON_ANSWER_TOO_LARGE) {
    OnPartlyServed(target);  // each request reads or touches at least one value, so this ends
  } else {
    OnAttemptEnd(target, refusal);
  }
}

absl::Status PartitionBatch::DecidingRefusal(bool some_ended) const {
  // Lowest first. The refusal with the highest priority decides what the next attempt does.
  enum class Priority { kNoProgress, kFinalExpiry, kOverflow, kOther, kRenewable, kMaybeApplied };
  const auto priority = [this, some_ended](const Item& item) {
    switch (ReasonOf(item.refusal)) {
      case kv::v1::REASON_ANSWER_TOO_LARGE:
        // If nothing ended, the same request might get no further, so any other refusal decides.
        return some_ended ? Priority::kOverflow : Priority::kNoProgress;
      case kv::v1::REASON_REQUEST_ID_EXPIRED:
        // If the id cannot be renewed, this ends all items, so the others go first.
        return maybe_applied() ? Priority::kFinalExpiry : Priority::kRenewable;
      default:
        // The operation must learn of a write that may be applied, or it would renew its id.
        return item.maybe_applied ? Priority::kMaybeApplied : Priority::kOther;
    }
  };
  const auto deciding = std::ranges::max_element(left_, {}, priority);
  return deciding == left_.end() ? absl::OkStatus() : deciding->refusal;
}

void PartitionBatch::Finish(OperationResult ended) {
  for (const Item& item : left_) {
    BatchOperationResult& to = call_->result(item.position);
    to.reason = ended.reason;
    to.outcome = item.maybe_applied ? Outcome::kUnknown : Outcome::kNotDone;
    to.status = ended.status;
    if (ended.outcome == Outcome::kUnknown && !item.maybe_applied) {
      to.status = absl::Status(ended.status.code(),
                               "nothing was applied; the call ended while other "
                               "operations of the batch were under way");
    }
  }
  call_->OnShareEnd();
}

}  // namespace quorate::client
