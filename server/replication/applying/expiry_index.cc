#include "server/replication/applying/expiry_index.h"

#include <algorithm>
#include <map>
#include <set>
#include <vector>

#include "common/check.h"
#include "common/status_macros.h"
#include "server/replication/applying/command_keys.h"
#include "server/replication/expiry_time.h"

namespace quorate {

void ExpiryIndex::Add(uint64_t due_us, std::string_view key) const {
  if (due_us == 0) {
    return;
  }
  data_.batch->PutExpiryRow(data_.replica, due_us, key);
  uint64_t& next = *data_.next_due_us;
  next = next == 0 ? due_us : std::min(next, due_us);
}

absl::StatusOr<uint64_t> ExpiryIndex::Expire(uint32_t rows_max) const {
  QUORATE_CHECK(data_.batch->IsEmpty());
  if (*data_.next_due_us == 0) {
    return 0;
  }
  const uint64_t before_us = data_.cache == nullptr ? 0 : data_.cache->search_before_us();
  ASSIGN_OR_RETURN(const auto due, data_.store.ReadExpiryRows(
                                       data_.replica, {.from_us = *data_.next_due_us,
                                                       .through_us = data_.age_us,
                                                       .rows_max = std::min(rows_max, kRowsMax),
                                                       .before_us = before_us}));
  std::vector<bool> goes;  // of the rows that are taken
  // Each key is read once: one that was written a thousand times has as many rows.
  std::map<std::string_view, uint64_t> expiries;
  for (size_t bytes = 0; goes.size() < due.rows.size() && bytes < kValueBytesMax;) {
    const ExpiryRows::Row& row = due.rows[goes.size()];
    const auto [expiry, is_new] = expiries.try_emplace(row.key, 0);
    if (data_.cache != nullptr) {
      RETURN_IF_ERROR(data_.cache->Load(row.key));
    }
    if (is_new) {
      ASSIGN_OR_RETURN(const auto stored, data_.Read(row.key, 0));
      const StoredValue record = stored.value_or(StoredValue());
      expiry->second = record.expiry_us;
      bytes += record.value_bytes;
    }
    goes.push_back(expiry->second == row.due_us && !data_.IsLocked(row.key));
  }
  for (size_t i = 0; i < goes.size(); ++i) {
    data_.batch->DeleteExpiryRow(data_.replica, due.rows[i].due_us, due.rows[i].key);
    if (goes[i]) {
      data_.Remove(due.rows[i].key);
      data_.RecordChange(kv::v1::WATCH_EVENT_KIND_EXPIRE, due.rows[i].key);
    }
  }
  *data_.next_due_us =
      goes.size() < due.rows.size() ? due.rows[goes.size()].due_us : due.next_due_us;
  return static_cast<uint64_t>(std::count(goes.begin(), goes.end(), true));
}

absl::StatusOr<uint64_t> ExpiryIndex::ExpireKeysOf(const internal::v1::Command& command,
                                                   uint64_t through_us, uint64_t stamp) const {
  std::vector<std::string_view> expired;
  const CommandKeys keys = KeysReadBy(command, /*with_plain_puts=*/true);
  for (const std::string_view key : std::set(keys.begin(), keys.end())) {
    ASSIGN_OR_RETURN(const auto stored, data_.Read(key, 0));
    if (HasExpired(stored.value_or(StoredValue()).expiry_us, through_us) && !data_.IsLocked(key)) {
      expired.push_back(key);
    }
  }
  for (const std::string_view key : expired) {
    data_.Remove(key);
    data_.RecordChange(kv::v1::WATCH_EVENT_KIND_EXPIRE, key, stamp);
  }
  return expired.size();
}

}  // namespace quorate
