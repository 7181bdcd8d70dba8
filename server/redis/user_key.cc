#include "server/redis/user_key.h"

#include <algorithm>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "server/redis/stored_key.h"

namespace quorate::redis {
namespace {

// A key of another slot may be in this partition today, but not after the next repartitioning.
std::string StoredKeyFor(const Environment& environment, uint32_t database, std::string_view name) {
  if (!environment.slots) {
    return StoredKey(database, name);
  }
  std::string stored = StoredKeyInCluster(name);
  const uint32_t slot = SlotOfPosition(PositionOfKey(stored));
  if (database != 0) {
    environment.records->ExceedLimit("ERR a cluster has only database 0; nothing was changed");
  } else if (slot != environment.slots->first) {
    environment.records->ExceedLimit(fmt::format(
        "CROSSSLOT the command runs in slot {}, and used a key of slot {}; nothing was changed. "
        "Pass a script's keys in KEYS, and give them one {{hash tag}}",
        environment.slots->first, slot));
  }
  return stored;
}

}  // namespace

UserKey::UserKey(const Environment& environment, uint32_t database, std::string_view name)
    : environment_(environment),
      name_bytes_(name.size()),
      stored_(name.size() > kKeyNameBytesMax ? "" : StoredKeyFor(environment, database, name)) {}

const Record* UserKey::Find(Lookup lookup) const {
  const Record* record = stored_.empty() ? nullptr : environment_.records->Find(stored_, lookup);
  return record != nullptr && SpendSteps(environment_, record->value.size() / 8) ? record : nullptr;
}

absl::StatusOr<const Record*> UserKey::FindString(Lookup lookup) const {
  return FindOfType(kStringType, lookup);
}

absl::StatusOr<const Record*> UserKey::FindOfType(char type, Lookup lookup) const {
  const Record* record = Find(lookup);
  if (record != nullptr && !record->value.starts_with(type)) {
    return CommandError("WRONGTYPE Operation against a key holding the wrong kind of value");
  }
  return record;
}

absl::Status UserKey::CheckFits(uint64_t bytes) const {
  if (stored_.empty()) {
    return CommandError(fmt::format("ERR key exceeds maximum allowed size ({} bytes, at most {})",
                                    name_bytes_, kKeyNameBytesMax));
  }
  if (bytes >= environment_.value_bytes_max) {
    return CommandError(fmt::format(
        "ERR string exceeds maximum allowed size ({} bytes, at most {} in this keyspace)", bytes,
        environment_.value_bytes_max - 1));
  }
  return absl::OkStatus();
}

absl::Status UserKey::PutString(std::string_view text, uint64_t due_us) const {
  RETURN_IF_ERROR(CheckFits(text.size()));
  Record record{.due_us = due_us};
  record.value.reserve(1 + text.size());
  record.value += kStringType;
  record.value += text;
  Put(std::move(record));
  return absl::OkStatus();
}

absl::Status UserKey::PutRange(const Record* found, uint64_t offset, std::string_view text) const {
  const std::string_view old = StringOf(found);
  const uint64_t bytes = std::max<uint64_t>(old.size(), offset + text.size());
  RETURN_IF_ERROR(CheckFits(bytes));
  Record record{std::string(1 + bytes, '\0'), DueUsOf(found)};
  record.value[0] = kStringType;
  old.copy(record.value.data() + 1, old.size());
  text.copy(record.value.data() + 1 + offset, text.size());
  Put(std::move(record));
  return absl::OkStatus();
}

void UserKey::Put(Record record) const {
  if (SpendSteps(environment_, record.value.size() / 8)) {
    environment_.records->Put(stored_, std::move(record));
  }
}

void UserKey::Expire(const Record& found, uint64_t ttl_us) const {
  ttl_us == 0 ? Remove() : Put({found.value, environment_.now_us + ttl_us});
}

bool UserKey::Persist(const Record& found) const {
  const bool had_ttl = found.due_us != 0;
  if (had_ttl) {
    Put({.value = found.value});
  }
  return had_ttl;
}

void UserKey::Remove() const {
  if (!stored_.empty()) {
    environment_.records->Remove(stored_);
  }
}

void UserKey::Watch() const {
  if (!stored_.empty()) {
    environment_.records->Watch(stored_);
  }
}

void UserKey::Own(std::string_view id) const {
  environment_.records->Put(OwnerKey(id), {.value = stored_});
}

std::string_view TypeNameOf(const Record* record) {
  static constexpr std::pair<char, std::string_view> kNames[] = {
      {kStringType, "string"}, {kHashType, "hash"},      {kListType, "list"},
      {kSetType, "set"},       {kSortedSetType, "zset"}, {kStreamType, "stream"}};
  if (record == nullptr) {
    return "none";
  }
  for (const auto& [type, name] : kNames) {
    if (record->value.starts_with(type)) {
      return name;
    }
  }
  return "unknown";
}

StringPart PartBetween(int64_t first, int64_t last, int64_t size) {
  const auto resolve = [size](int64_t index) {
    return index < 0 ? std::max<int64_t>(size + index, 0) : index;
  };
  const int64_t begin = resolve(first);
  const int64_t end = std::min(resolve(last), size - 1) + 1;
  if (begin >= end || (first < 0 && last < first)) {
    return {};
  }
  return {static_cast<size_t>(begin), static_cast<size_t>(end - begin)};
}

}  // namespace quorate::redis
