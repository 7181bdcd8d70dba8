#ifndef SERVER_REDIS_EXECUTION_OVERLAY_H_
#define SERVER_REDIS_EXECUTION_OVERLAY_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/executor.h"
#include "internal/v1/command.pb.h"
#include "server/redis/execution/watch_table.h"
#include "server/redis/records.h"

namespace quorate::redis {

// A write that the executor's view may lack.
struct PendingWrite {
  // Each write counts this much more than its key and value, for what the log and backups add.
  static constexpr size_t kOverheadBytes = 64;

  [[nodiscard]] size_t BytesWith(std::string_view key) const {
    return kOverheadBytes + key.size() + (record ? record->value.size() : 0);
  }

  std::optional<Record> record{};  // unset: the key is deleted
  uint64_t indexed_due_us = 0;     // the key's due time before this entry, if that is known
  uint64_t entry = 0;              // its EffectsCommand's id
};
using PendingWrites = std::map<std::string, PendingWrite, std::less<>>;

// What an executor knows beyond the store. Only its loop uses it.
struct Overlay {
  // The entry that is being filled.
  struct NextEntry {
    uint64_t id = 0;
    uint64_t alive_until_us = 0;  // as in EffectsCommand
    size_t bytes = 0;
    size_t string_bytes = 0;
    bool adds_data = false;
    std::vector<internal::v1::PublishedMessage> messages{};
  };

  // Adds a write to the next entry.
  void Add(std::string key, PendingWrite write) {
    watches.NoteWrite(key);
    next.bytes += write.BytesWith(key);
    write.entry = next.id;
    writes.insert_or_assign(std::move(key), std::move(write));
  }
  // Makes the next entry depend on a key that is alive until `due_us`.
  void NeedAlive(uint64_t due_us) {
    if (due_us != 0 && (next.alive_until_us == 0 || due_us < next.alive_until_us)) {
      next.alive_until_us = due_us;
    }
  }
  void CopyNextEntryTo(internal::v1::EffectsCommand* effects) const {
    effects->set_id(next.id);
    effects->set_alive_until_us(next.alive_until_us);
    effects->set_adds_no_data(!next.adds_data);
    effects->mutable_messages()->Add(next.messages.begin(), next.messages.end());
    for (const auto& [key, write] : writes) {
      if (write.entry != next.id) {
        continue;
      }
      internal::v1::EffectsCommand::Record* const logged = effects->add_records();
      logged->set_key(key);
      if (const std::optional<Record>& record = write.record) {
        logged->set_value(record->value);
        logged->set_due_us(record->due_us);
        logged->set_keeps_due(record->due_us != 0 && record->due_us == write.indexed_due_us);
      }
    }
  }

  PendingWrites writes{};
  NextEntry next{};
  WatchTable watches;
  MonotonicTime time_zero{};        // see WriteAnswer
  uint64_t expired_through_us = 0;  // as in the view's ReplicaMeta
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_EXECUTION_OVERLAY_H_
