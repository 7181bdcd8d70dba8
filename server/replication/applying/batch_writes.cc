#include "server/replication/applying/batch_writes.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "server/replication/applying/command_keys.h"
#include "server/replication/applying/request_digest.h"
#include "server/replication/expiry_time.h"

namespace quorate {
namespace {

using internal::v1::AppliedResult;
using internal::v1::BatchCommand;
using internal::v1::BatchStep;
using internal::v1::Command;

// `step` must be a put, delete, increment or touch.
template <class Visitor>
auto VisitWrite(const BatchStep& step, const Visitor& visitor) {
  return step.has_put()       ? visitor(step.put())
         : step.has_delete_() ? visitor(step.delete_())
         : step.has_touch()   ? visitor(step.touch())
                              : visitor(step.increment());
}

// Like KeyWrites::BytesNeeded, but without the value that a touch rewrites. This and the next
// function accept any step except a get.
std::optional<size_t> BytesToCheck(const BatchStep& step) {
  if (step.has_check() || step.has_touch()) {
    return KeyWrites::BytesToCheck(step.has_check() ? step.check().condition()
                                                    : step.touch().condition());
  }
  return VisitWrite(step, [](const auto& write) -> std::optional<size_t> {
    return KeyWrites::BytesNeeded(write);
  });
}

std::optional<AppliedResult> WhyNotStep(const BatchStep& step, const KeyWrites::Current& current) {
  return step.has_check() ? KeyWrites::WhyNot(step.check().condition(), current)
                          : VisitWrite(step, [&](const auto& write) {
                              return KeyWrites::WhyNot(write, current);
                            });
}

}  // namespace

absl::Status BatchWrites::ReadKeys(const BatchCommand& batch) {
  struct Need {
    size_t bytes = 0;
    bool touched = false;
  };
  std::map<std::string_view, Need> needs;
  std::vector<std::string_view> in_order;  // so that the first touch always fits the limit
  for (const BatchStep& step : batch.steps()) {
    if (const auto bytes = step.has_get() ? std::nullopt : BytesToCheck(step)) {
      const auto [need, is_new] = needs.try_emplace(KeyOfStep(step));
      need->second = {.bytes = std::max(need->second.bytes, *bytes),
                      .touched = need->second.touched || step.has_touch()};
      if (is_new) {
        in_order.push_back(need->first);
      }
    }
  }
  size_t bytes_left = kTouchedBytesMax;
  for (const std::string_view key : in_order) {
    const Need& need = needs[key];
    ASSIGN_OR_RETURN(auto current,
                     writes_.Read(key, std::max(need.bytes, need.touched ? bytes_left : 0)));
    if (const auto& value = current.value; need.touched && value) {
      bytes_left -= std::min(bytes_left, value->size());
    }
    keys_.emplace(key, std::move(current));
  }
  return absl::OkStatus();
}

bool BatchWrites::ChargeTouch(const BatchStep& step) {
  if (!step.has_touch()) {
    return true;
  }
  const KeyWrites::Current& current = keys_[KeyOfStep(step)];
  if (!current.value) {
    return !current.version;
  }
  touched_bytes_ += current.value->size();
  return touched_bytes_ <= kTouchedBytesMax;
}

AppliedResult BatchWrites::ApplyStep(const BatchStep& step, uint64_t stamp) {
  const auto known = keys_.find(KeyOfStep(step));
  if (known == keys_.end()) {
    return writes_.Write(step.put(), {}, stamp);  // an unconditional put
  }
  const KeyWrites::Current& current = known->second;
  if (auto refused = WhyNotStep(step, current)) {
    return *std::move(refused);
  }
  KeyWrites::Current after;
  AppliedResult result = VisitWrite(
      step, [&](const auto& write) { return writes_.Write(write, current, stamp, &after); });
  known->second = std::move(after);
  return result;
}

AppliedResult BatchWrites::Preview(const BatchStep& step) const {
  AppliedResult result;
  if (step.has_put()) {
    return result;
  }
  const KeyWrites::Current& current = keys_.at(KeyOfStep(step));
  if (step.has_increment()) {
    result.set_number(KeyWrites::SumOf(step.increment(), current));
  } else if (step.has_touch()) {
    result.set_version(current.version.value_or(Version()).ToBytes());
  } else {
    result.set_existed(current.version.has_value());
  }
  return result;
}

absl::StatusOr<BatchWrites::StepResults> BatchWrites::ApplySteps(
    const Command& command, const DeduplicationTable& deduplication, uint64_t last_stamp) {
  RETURN_IF_ERROR(ReadKeys(command.batch()));
  const bool named = DeduplicationTable::IsValid(command.request_id());
  StepResults applied{.last_stamp = last_stamp};
  bool full = false;
  for (const BatchStep& step : command.batch().steps()) {
    AppliedResult* const result = applied.result.add_steps();
    if (named) {
      auto found = deduplication.Find(command.request_id(), step.sequence());
      if (AreOfDifferentWrites(found.digest, step.request_digest())) {
        result->set_reused_step(true);
        continue;
      }
      if (found.verdict == DeduplicationTable::Verdict::kRepeat) {
        *result = std::move(found.first_answer);
        result->set_repeated_step(true);
        continue;
      }
      if (found.verdict == DeduplicationTable::Verdict::kExpired) {
        result->set_expired_step(true);
        continue;
      }
    }
    // Reject all later steps too, so that the client's retry keeps their order.
    full = full || !ChargeTouch(step);
    if (full) {
      result->set_answer_too_large(true);
      continue;
    }
    // A version each: the same key may be written twice.
    applied.last_stamp = NextStamp(applied.last_stamp, command.stamp());
    *result = ApplyStep(step, applied.last_stamp);
    if (named) {
      if (step.request_digest() != 0) {
        applied.row.mutable_digests()->Resize(applied.row.step_sequences_size(), 0);
        applied.row.add_digests(step.request_digest());
      }
      applied.row.add_step_sequences(step.sequence());
      *applied.row.mutable_result()->add_steps() = *result;
    }
  }
  if (applied.row.step_sequences_size() > 0) {
    kv::v1::RequestId& shared = *applied.row.mutable_request_id();
    shared.set_client_id(command.request_id().client_id());
    shared.set_cluster_time_us(command.request_id().cluster_time_us());
  }
  return applied;
}

absl::Status BatchWrites::ReadValues(const BatchCommand& batch, size_t bytes,
                                     AppliedResult* result) const {
  for (const BatchStep& step : batch.steps()) {
    AppliedResult* const read = result->add_steps();
    if (step.has_check()) {
      const std::optional<Version>& version = keys_.at(KeyOfStep(step)).version;
      read->set_version(version ? version->ToBytes() : "");
    }
    if (!step.has_get()) {
      continue;
    }
    ASSIGN_OR_RETURN(auto stored, data_.Read(step.get()));
    if (!stored.has_value()) {
      continue;
    }
    bytes += stored->value.size();
    if (bytes > kAtomicReadBytesMax) {
      result->clear_steps();
      result->set_answer_too_large(true);
      return absl::OkStatus();
    }
    read->set_version(stored->version.ToBytes());
    read->set_ttl_ms(TtlMsLeft(stored->expiry_us, data_.age_us));
    read->set_value(std::move(stored->value));
  }
  return absl::OkStatus();
}

bool BatchWrites::CheckSteps(const BatchCommand& batch, AppliedResult* result) const {
  bool refused = false;
  for (const BatchStep& step : batch.steps()) {
    AppliedResult* const judged = result->add_steps();
    judged->set_not_applied(true);
    if (step.has_get()) {
      continue;
    }
    const auto known = keys_.find(KeyOfStep(step));
    if (known == keys_.end()) {
      continue;  // a plain put
    }
    if (auto why = WhyNotStep(step, known->second)) {
      *judged = *std::move(why);
      result->set_condition_false(result->condition_false() || judged->condition_false());
      refused = true;
    }
  }
  return !refused;
}

absl::StatusOr<AppliedResult> BatchWrites::ApplyAtomic(const BatchCommand& batch, uint64_t stamp,
                                                       AtomicOptions options) {
  RETURN_IF_ERROR(ReadKeys(batch));
  AppliedResult result;
  if (!CheckSteps(batch, &result)) {
    return result;
  }
  result.clear_steps();
  if (!std::all_of(batch.steps().begin(), batch.steps().end(),
                   [this](const BatchStep& step) { return ChargeTouch(step); })) {
    result.set_answer_too_large(true);
    return result;
  }
  RETURN_IF_ERROR(ReadValues(batch, options.bytes_read, &result));
  if (result.answer_too_large()) {
    return result;
  }
  for (int i = 0; i < batch.steps_size(); ++i) {
    if (const BatchStep& step = batch.steps(i); WritesKey(step)) {
      *result.mutable_steps(i) = options.dry_run ? Preview(step) : ApplyStep(step, stamp);
    }
  }
  result.set_version(Version::Make(data_.era, stamp).ToBytes());
  return result;
}

}  // namespace quorate
