#include "server/replication/applying/key_writes.h"

#include <vector>

#include "common/check.h"
#include "common/status_macros.h"
#include "common/stored_number.h"
#include "fmt/format.h"
#include "server/replication/applying/expiry_index.h"
#include "server/replication/expiry_time.h"

namespace quorate {
namespace {

using internal::v1::AppliedResult;
using internal::v1::DeleteCommand;
using internal::v1::IncrementCommand;
using internal::v1::PutCommand;
using internal::v1::TouchCommand;

// Absent counts as 0.
std::optional<int64_t> NumberIn(const KeyWrites::Current& current) {
  if (!current.value) {
    return current.version ? std::nullopt : std::optional<int64_t>(0);
  }
  return ParseStoredNumber(*current.value);
}

// An unset condition always holds.
bool Holds(const kv::v1::Condition& condition, const KeyWrites::Current& current) {
  switch (condition.test_case()) {
    case kv::v1::Condition::kIfAbsent:
      return !current.version.has_value();
    case kv::v1::Condition::kIfPresent:
      return current.version.has_value();
    case kv::v1::Condition::kIfVersion:
      return current.version.has_value() && current.version->view() == condition.if_version();
    case kv::v1::Condition::kIfValue:
      return current.value == condition.if_value();
    case kv::v1::Condition::TEST_NOT_SET:
      break;
  }
  return true;
}

AppliedResult ResultWithVersion(const KeyWrites::Current& current) {
  AppliedResult result;
  if (current.version) {
    result.set_version(current.version->ToBytes());
  }
  return result;
}

}  // namespace

absl::StatusOr<KeyWrites::Current> KeyWrites::Read(std::string_view key,
                                                   size_t value_bytes_max) const {
  ASSIGN_OR_RETURN(auto stored, data_.Read(key, value_bytes_max));
  std::optional<StoredValue>& found = stored;
  if (!found) {
    return Current();
  }
  Current current{.version = found->version, .expiry_us = found->expiry_us};
  if (found->value_bytes <= value_bytes_max) {
    current.value = std::move(found->value);
  }
  return current;
}

std::optional<AppliedResult> KeyWrites::WhyNot(const kv::v1::Condition& condition,
                                               const Current& current) {
  if (Holds(condition, current)) {
    return std::nullopt;
  }
  AppliedResult refused = ResultWithVersion(current);
  refused.set_condition_false(true);
  if (current.value && current.value->size() <= kReturnedValueBytesMax) {
    refused.set_met_value(*current.value);
  }
  return refused;
}

std::optional<AppliedResult> KeyWrites::WhyNot(const PutCommand& put, const Current& current) {
  return WhyNot(put.condition(), current);
}

std::optional<AppliedResult> KeyWrites::WhyNot(const DeleteCommand& command,
                                               const Current& current) {
  return WhyNot(command.condition(), current);
}

std::optional<AppliedResult> KeyWrites::WhyNot(const IncrementCommand& command,
                                               const Current& current) {
  const std::optional<int64_t> number = NumberIn(current);
  if (number && SumFits(*number, command.delta())) {
    return std::nullopt;
  }
  AppliedResult refused = ResultWithVersion(current);
  refused.set_not_a_number(!number.has_value());
  refused.set_number_overflow(number.has_value());
  return refused;
}

std::optional<AppliedResult> KeyWrites::WhyNot(const TouchCommand& command,
                                               const Current& current) {
  auto refused = WhyNot(command.condition(), current);
  if (!refused && !current.version) {
    refused.emplace().set_absent(true);
  }
  return refused;
}

int64_t KeyWrites::SumOf(const IncrementCommand& command, const Current& current) {
  return NumberIn(current).value_or(0) + command.delta();
}

uint64_t KeyWrites::ScheduleExpiry(std::string_view key, uint64_t ttl_ms) const {
  const uint64_t due_us = ExpiryAfter(ttl_ms, data_.age_us);
  ExpiryIndex(data_).Add(due_us, key);
  return due_us;
}

AppliedResult KeyWrites::Store(std::string_view key, const NewValue& value, Current* after,
                               bool is_touch) const {
  data_.Put(key, value);
  if (auto* const change = data_.RecordChange(kv::v1::WATCH_EVENT_KIND_UNSPECIFIED, key)) {
    change->set_due_us(value.expiry_us);
    change->set_stamp(value.version.stamp());
    if (!is_touch || data_.keeps_changes) {
      change->set_value(value.value.data(), value.value.size());
    }
    if (!is_touch) {
      change->set_kind(kv::v1::WATCH_EVENT_KIND_PUT);
    } else if (data_.keeps_changes) {
      change->set_version(value.version.ToBytes());
    }
  }
  if (after != nullptr) {
    *after = {
        .version = value.version, .value = std::string(value.value), .expiry_us = value.expiry_us};
  }
  return ResultWithVersion({.version = value.version});
}

AppliedResult KeyWrites::Write(const PutCommand& put, const Current& /*current*/, uint64_t stamp,
                               Current* after) const {
  return Store(put.key(),
               {.version = Version::Make(data_.era, stamp),
                .value = put.value(),
                .expiry_us = ScheduleExpiry(put.key(), put.ttl_ms())},
               after);
}

AppliedResult KeyWrites::Write(const DeleteCommand& command, const Current& current, uint64_t stamp,
                               Current* after) const {
  AppliedResult result;
  result.set_version(Version::Make(data_.era, stamp).ToBytes());
  result.set_existed(current.version.has_value());
  if (current.version) {
    data_.Remove(command.key());
    data_.RecordChange(kv::v1::WATCH_EVENT_KIND_DELETE, command.key(), stamp);
  }
  if (after != nullptr) {
    *after = {};
  }
  return result;
}

AppliedResult KeyWrites::Write(const IncrementCommand& command, const Current& current,
                               uint64_t stamp, Current* after) const {
  const int64_t sum = SumOf(command, current);
  const uint64_t due_us =
      current.version ? current.expiry_us : ScheduleExpiry(command.key(), command.ttl_ms());
  AppliedResult result = Store(command.key(),
                               {.version = Version::Make(data_.era, stamp),
                                .value = fmt::format("{}", sum),
                                .expiry_us = due_us},
                               after);
  result.set_number(sum);
  return result;
}

AppliedResult KeyWrites::Write(const TouchCommand& command, const Current& current,
                               uint64_t /*stamp*/, Current* after) const {
  QUORATE_CHECK(current.version && current.value);
  return Store(command.key(),
               {.version = current.version.value_or(Version()),
                .value = current.value ? *current.value : std::string_view(),
                .expiry_us = ScheduleExpiry(command.key(), command.ttl_ms())},
               after, /*is_touch=*/true);
}

void KeyWrites::Write(const internal::v1::EffectsCommand::Record& record, uint64_t stamp) const {
  if (!record.has_value()) {
    data_.Remove(record.key());
    data_.RecordChange(kv::v1::WATCH_EVENT_KIND_DELETE, record.key(), stamp);
    return;
  }
  if (!record.keeps_due()) {
    ExpiryIndex(data_).Add(record.due_us(), record.key());
  }
  Store(record.key(),
        {.version = Version::Make(data_.era, stamp),
         .value = record.value(),
         .expiry_us = record.due_us()},
        /*after=*/nullptr);
}

absl::StatusOr<AppliedResult> KeyWrites::Evict(const internal::v1::EvictCommand& command) const {
  std::vector<std::string_view> unchanged;
  for (const internal::v1::EvictCommand::Victim& victim : command.victims()) {
    ASSIGN_OR_RETURN(const auto read, data_.Read(victim.key(), 0));
    const std::optional<StoredValue>& found = read;
    if (found && found->version.view() == victim.version() && found->expiry_us == victim.due_us() &&
        !data_.IsLocked(victim.key())) {
      unchanged.push_back(victim.key());
    }
  }
  for (const std::string_view key : unchanged) {
    data_.Remove(key);
    data_.RecordChange(kv::v1::WATCH_EVENT_KIND_EXPIRE, key);
  }
  AppliedResult result;
  result.set_number(static_cast<int64_t>(unchanged.size()));
  return result;
}

uint64_t KeyWrites::Load(const kv::v1::StoredRecord& record) const {
  const uint64_t stamp = Version::FromBytes(record.version()).value_or(Version()).stamp();
  if (record.deleted()) {
    data_.Remove(record.key());
  } else {
    data_.Put(record.key(), {.version = Version::Make(data_.era, stamp),
                             .value = record.value(),
                             .expiry_us = ScheduleExpiry(record.key(), record.ttl_ms())});
  }
  return stamp;
}

}  // namespace quorate
