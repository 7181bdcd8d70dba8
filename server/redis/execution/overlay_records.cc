#include "server/redis/execution/overlay_records.h"

#include <algorithm>
#include <chrono>
#include <map>

#include "common/routing_key.h"
#include "fmt/format.h"
#include "server/redis/collections/collection_header.h"
#include "server/redis/execution/orphan_finder.h"
#include "server/redis/execution/wakeup_exchange.h"
#include "server/redis/stored_key.h"
#include "server/replication/applying/rewrites.h"
#include "server/replication/expiry_time.h"

namespace quorate::redis {
namespace {

// Replies are stored for retries, so a request of many large ones is split.
constexpr size_t kWriteResponseBytes = size_t{32} << 10;
constexpr size_t kScannedWriteBytes = 256;

}  // namespace

uint64_t OverlayRecords::BeginCommand() {
  written_bytes_ = pending_read_bytes_ = indexed_due_us_ = 0;
  return static_cast<uint64_t>((parts_.clock->Now() - overlay_->time_zero) /
                               std::chrono::microseconds(1));
}

bool OverlayRecords::EndCommand(internal::v1::ExecuteResponse* response) {
  const std::optional<Awaited> awaited = std::exchange(awaited_, std::nullopt);
  if (awaited) {
    response->set_blocks_ms(awaited->timeout_ms);
  }
  WakeClients(awaited);
  for (internal::v1::PublishedMessage& message : std::exchange(messages_, {})) {
    Overlay::NextEntry& next = overlay_->next;
    next.bytes += PendingWrite::kOverheadBytes + message.ByteSizeLong();
    next.messages.push_back(std::move(message));
  }
  while (!writes_.empty()) {
    auto write = writes_.extract(writes_.begin());
    if (const std::optional<Record>& record = write.mapped().record) {
      Overlay::NextEntry& next = overlay_->next;
      const bool is_string =
          write.key().starts_with(kUserKeyKind) && record->value.starts_with(kStringType);
      // Pages do not count: a pop rewrites several, and a full disk must still let a queue drain.
      next.string_bytes += is_string ? record->value.size() : 0;
      next.adds_data |= may_store_ || next.string_bytes > kSmallRewriteBytes;
    }
    overlay_->Add(std::move(write.key()), std::move(write.mapped()));
  }
  // This follows the writes, since the deletion of a key that was already due changes nothing.
  for (const auto& [key, due_us] : std::exchange(watched_, {})) {
    (*response->add_watched() = overlay_->watches.Watch(key)).set_due_us(due_us);
  }
  return response->replies().size() < kWriteResponseBytes && overlay_->next.bytes < kEntryBytes;
}

void OverlayRecords::WakeClients(const std::optional<Awaited>& awaited) const {
  if (parts_.wakeups == nullptr) {
    return;
  }
  // Its writes wake nobody, or two blocked clients could wake each other for ever.
  if (awaited) {
    parts_.wakeups->NoteBlocked(execution_, *awaited);
    return;
  }
  for (const auto& [key, write] : writes_) {
    if (const std::optional<Record>& record = write.record; key.starts_with(kUserKeyKind)) {
      parts_.wakeups->NoteWrite(execution_, key, record ? record->value[0] : '\0');
    }
  }
  parts_.wakeups->NoteAnswered(execution_);
}

const PendingWrite* OverlayRecords::FindPending(std::string_view key) const {
  if (const auto own = writes_.find(key); own != writes_.end()) {
    return &own->second;
  }
  const auto earlier = overlay_->writes.find(key);
  return earlier == overlay_->writes.end() ? nullptr : &earlier->second;
}

bool OverlayRecords::Expires(std::string_view key, uint64_t due_us) {
  if (!IsDue(due_us)) {
    return false;
  }
  // Rule 3: the next leader's time may be earlier.
  if (!HasExpired(due_us, overlay_->expired_through_us)) {
    Remove(key);
  }
  return true;
}

const Record* OverlayRecords::FindAlive(std::string_view key) {
  const PendingWrite* const pending = FindPending(key);
  const Record* record = nullptr;
  if (pending == nullptr) {
    record = FindStored(key);
  } else if (const std::optional<Record>& written = pending->record) {
    record = &*written;
    NoteValue(key, record->value);
  }
  CountRead(pending == nullptr ? 0 : pending->BytesWith(key));
  if (record == nullptr || !status().ok() || Expires(key, record->due_us)) {
    return nullptr;
  }
  if (record->due_us != 0) {
    const bool is_of_this_entry = pending != nullptr && pending->entry == overlay_->next.id;
    indexed_key_ = key;
    indexed_due_us_ = is_of_this_entry ? pending->indexed_due_us : record->due_us;
    overlay_->NeedAlive(indexed_due_us_);
  }
  return record;
}

RecordPage OverlayRecords::Scan(std::string_view begin, std::string_view end, size_t limit) {
  RecordPage page = ScanStored(begin, end, limit);
  const std::string_view before = page.next.empty() ? end : page.next;
  std::map<std::string, Record> merged;
  for (auto& [key, record] : std::exchange(page.entries, {})) {
    merged.emplace_hint(merged.end(), std::move(key), std::move(record));
  }
  for (const PendingWrites* const layer : {&overlay_->writes, &writes_}) {
    for (auto it = layer->lower_bound(begin); it != layer->end() && it->first < before; ++it) {
      pending_read_bytes_ += kScannedWriteBytes;
      if (const std::optional<Record>& record = it->second.record) {
        NoteValue(it->first, record->value);
        merged[it->first] = {record->value.substr(0, 1), record->due_us};
      } else {
        merged.erase(it->first);
      }
    }
  }
  for (const auto& [key, record] : merged) {
    if (page.entries.size() == limit) {
      page.next = key;
      break;
    }
    if (!Expires(key, record.due_us)) {
      page.entries.push_back({key, record});
    }
  }
  CountRead(0);
  return status().ok() ? page : RecordPage();
}

void OverlayRecords::CountRead(size_t pending_bytes) {
  pending_read_bytes_ += pending_bytes;
  if (read_bytes() + pending_read_bytes_ > kReadBytesMax) {
    ExceedLimit(fmt::format("ERR a command, MULTI or script may read {} MiB; nothing was changed",
                            kReadBytesMax >> 20));
  }
}

void OverlayRecords::NoteValue(std::string_view key, std::string_view value) {
  const std::string_view id = key.starts_with(kUserKeyKind) ? CollectionIdOf(value) : "";
  if (!id.empty() && ids_.size() + dropped_.size() < OrphanFinder::kSuspectsMax) {
    ids_[RoutingHash(key)] = id;
  }
}

void OverlayRecords::NoteReplaced(std::string_view key, std::string_view value) {
  const auto known = ids_.empty() ? ids_.end() : ids_.find(RoutingHash(key));
  if (known != ids_.end() && known->second != CollectionIdOf(value)) {
    dropped_.push_back(std::move(known->second));
    ids_.erase(known);
  }
}

void OverlayRecords::Write(std::string_view key, std::optional<Record> record) {
  if (!status().ok()) {
    return;
  }
  NoteReplaced(key, record ? record->value : std::string_view());
  const auto [place, is_new] = writes_.try_emplace(std::string(key));
  written_bytes_ -= is_new ? 0 : place->second.BytesWith(key);
  place->second = {.record = std::move(record),
                   .indexed_due_us = key == indexed_key_ ? indexed_due_us_ : 0,
                   .entry = overlay_->next.id};
  CountWritten(place->second.BytesWith(key));
}

void OverlayRecords::Publish(std::string_view channel, std::string_view payload) {
  CountWritten(PendingWrite::kOverheadBytes + channel.size() + payload.size());
  if (status().ok()) {
    internal::v1::PublishedMessage& message = messages_.emplace_back();
    message.set_channel(std::string(channel));
    message.set_payload(std::string(payload));
  }
}

void OverlayRecords::CountWritten(size_t bytes) {
  written_bytes_ += bytes;
  if (written_bytes_ > kWrittenBytesMax) {
    ExceedLimit(fmt::format("ERR a command, MULTI or script may write {} MiB; nothing was changed",
                            kWrittenBytesMax >> 20));
  }
}

void OverlayRecords::Watch(std::string_view key) {
  const Record* const record = Find(key, Lookup::kPeek);
  watched_.emplace_back(key, record == nullptr ? 0 : record->due_us);
}

bool OverlayRecords::IsUnchanged(const internal::v1::WatchedKey& watched) const {
  if (!overlay_->watches.Has(watched) || IsDue(watched.due_us())) {
    return false;
  }
  overlay_->NeedAlive(watched.due_us());
  return true;
}

}  // namespace quorate::redis
