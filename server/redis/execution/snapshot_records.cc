#include "server/redis/execution/snapshot_records.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "proto/error_detail.h"
#include "server/redis/collections/collection_header.h"
#include "server/redis/stored_key.h"
#include "server/storage/data_store.h"

namespace quorate::redis {
namespace {

// A request gives way to others after this long.
constexpr Duration kRequestTimeMax = std::chrono::milliseconds(20);
constexpr size_t kReadResponseBytes = size_t{1} << 20;
constexpr size_t kQuickReadBytesMax = size_t{256} << 10;
constexpr size_t kModestReadBytesMax = size_t{1} << 20;
constexpr size_t kScanPageBytes = size_t{1} << 20;
// Reading a record takes about as long as copying this many bytes.
constexpr size_t kRecordReadBytes = 512;
// A cache learns of this many reads of one command or script.
constexpr size_t kCacheReadsMax = 4096;

}  // namespace

size_t HeldBytesMaxFor(size_t memory_bytes_max) {
  return memory_bytes_max == 0 ? kHeldBytesMax : std::min(kHeldBytesMax, memory_bytes_max / 8);
}

Environment SnapshotRecords::NewEnvironment(Random* random, ScriptRunner* scripts) {
  Environment environment{.records = this,
                          .random = random,
                          .value_bytes_max = execution_.value_bytes_max,
                          .held_bytes_max = HeldBytesMaxFor(parts_.memory_bytes_max),
                          .slots = execution_.slots,
                          .access = execution_.request->access(),
                          .refusal = execution_.request->refusal(),
                          .may_have_left = execution_.request->has_waiter() &&
                                           execution_.request->waiter().lifetime_ms() == 0,
                          .scripts = scripts};
  if (!options_.may_hold_much) {
    // The readers are limited by the size of one value already.
    const size_t modest = kModestReadBytesMax + execution_.value_bytes_max;
    environment.held_bytes_max = std::min(environment.held_bytes_max, 2 * modest);
    environment.reply_bytes_max = std::min(environment.reply_bytes_max, modest);
    environment.lacks_memory = &is_large_;
  }
  return environment;
}

absl::StatusOr<internal::v1::ExecuteResponse> SnapshotRecords::Run(Random* random,
                                                                   ScriptRunner* scripts) {
  const internal::v1::ExecuteRequest& request = *execution_.request;
  Environment environment = NewEnvironment(random, scripts);
  internal::v1::ExecuteResponse response;
  ReplyWriter reply(response.mutable_replies(), request.resp3());
  std::string cursor = request.cursor();
  const MonotonicTime ends = parts_.clock->Now() + kRequestTimeMax;
  for (const internal::v1::RedisCommand& command : request.commands()) {
    if (response.answered() > 0 && parts_.clock->Now() >= ends) {
      break;
    }
    // The client's node may have grouped the commands before a cutover.
    if (execution_.slots && !execution_.slots->Contains(command.slot())) {
      break;
    }
    const size_t replied = reply.size();
    read_bytes_ = 0;
    checks_ = 0;
    environment.now_us = now_us_ = BeginCommand();
    environment.wall_us = parts_.wall_now ? parts_.wall_now() : parts_.clock->WallNow();
    execution_.evicts ? Evict(command, reply)
                      : response.set_next_slot(RunCommand(environment, command, reply, &cursor));
    if (!status().ok()) {
      response.mutable_replies()->resize(replied);
      response.mutable_replies()->shrink_to_fit();
      obstacle_ = is_large_ ? Obstacle::kLarge : obstacle_;
      if (absl::IsOutOfRange(status()) && !is_large_) {
        reply.Error(std::string(status().message()));
        response.set_answered(response.answered() + 1);
      } else if (response.answered() == 0) {
        return status();
      }
      obstacle_ = Obstacle::kNone;
      break;
    }
    for (const auto& [key, found] : std::exchange(cache_reads_, {})) {
      parts_.caches->OnRead(execution_.group, key, found);
    }
    const bool has_room = EndCommand(&response);
    if (!cursor.empty()) {
      response.set_cursor(std::move(cursor));
      break;
    }
    response.set_answered(response.answered() + 1);
    if (!has_room || response.next_slot() != 0) {
      break;
    }
  }
  return response;
}

bool SnapshotRecords::EndCommand(internal::v1::ExecuteResponse* response) {
  return response->replies().size() < kReadResponseBytes;
}

void SnapshotRecords::Meet(Obstacle obstacle) {
  if (status().ok()) {
    obstacle_ = obstacle;
    Fail(absl::AbortedError(""));
  }
}

void SnapshotRecords::CheckCaller() {
  // A short script whose thread was only preempted has few checks.
  constexpr int kQuickChecks = 100;
  const MonotonicTime now = parts_.clock->Now();
  if (++checks_ > kQuickChecks && now >= options_.quick_until) {
    Meet(Obstacle::kSlowRun);
  } else if (now >= execution_.deadline) {
    Fail(MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_NOT_DONE,
                   "the deadline passed before the command had finished"));
  }
}

bool SnapshotRecords::IsWanted() {
  if (options_.may_block) {
    CheckCaller();
  }
  return status().ok();
}

const Record* SnapshotRecords::FindStored(std::string_view key) {
  if (!IsWanted()) {
    return nullptr;
  }
  auto read = options_.may_block ? parts_.data->Get(*view_.data, view_.replica, key)
                                 : parts_.data->GetFromMemory(*view_.data, view_.replica, key);
  read_bytes_ += kRecordReadBytes;
  if (!options_.may_block && absl::IsUnavailable(read.status())) {
    missed_key_ = key;
    Meet(Obstacle::kSlowRead);
  } else if (!read.ok()) {
    Fail(parts_.host->ReportUnreadable(execution_.group, view_.replica, read.status()));
  } else if (std::optional<StoredValue>& stored = *read) {
    found_ = {.value = std::move(stored->value), .due_us = stored->expiry_us};
    read_bytes_ += found_.value.size();
    NoteValue(key, found_.value);
    return &found_;
  }
  return nullptr;
}

RecordPage SnapshotRecords::ScanStored(std::string_view begin, std::string_view end, size_t limit) {
  RecordPage page;
  if (!IsWanted()) {
    return page;
  }
  const MonotonicTime ends = parts_.clock->Now() + kRequestTimeMax;
  auto read = parts_.data->ReadPage(
      *view_.data, view_.replica,
      {.begin = begin, .end = end, .limit = limit, .bytes_max = kScanPageBytes, .is_time_up = [&] {
         return parts_.clock->Now() >= ends;
       }});
  if (!read.ok()) {
    Fail(parts_.host->ReportUnreadable(execution_.group, view_.replica, read.status()));
    return page;
  }
  page.next = read->NextKey();
  read_bytes_ += read->through.empty() ? kRecordReadBytes : kScanPageBytes;
  for (auto& [key, stored] : read->entries) {
    read_bytes_ += kRecordReadBytes + stored.value.size();
    NoteValue(key, stored.value);
    page.entries.push_back({std::move(key), {stored.value.substr(0, 1), stored.expiry_us}});
  }
  return page;
}

bool SnapshotRecords::MayEvict(std::string_view key) {
  const Record* const record = FindAlive(key);
  const bool needs_ttl = execution_.evicts_only_with_ttl || !key.starts_with(kUserKeyKind);
  return record != nullptr && (record->due_us != 0 || !needs_ttl);
}

bool SnapshotRecords::HasLostHeader(std::string_view id) {
  const Record* const owner = FindAlive(OwnerKey(id));
  if (owner == nullptr) {
    return false;
  }
  const Record* const header = FindAlive(std::string(owner->value));
  return header == nullptr || CollectionIdOf(header->value) != id;
}

void SnapshotRecords::Evict(const internal::v1::RedisCommand& keys, ReplyWriter& reply) {
  int64_t evicted = 0;
  std::string_view id;
  bool is_orphan = false;
  for (const std::string_view key : keys.arguments()) {
    const bool is_swept = key.starts_with(kPageKind) || key.starts_with(kOwnerKind);
    if (is_swept && key.substr(1, kCollectionIdBytes) != id) {
      id = key.substr(1, kCollectionIdBytes);
      is_orphan = HasLostHeader(id);
    }
    if (is_swept ? is_orphan : MayEvict(key)) {
      Remove(key);
      ++evicted;
    }
  }
  reply.Integer(evicted);
}

const Record* SnapshotRecords::Find(std::string_view key, Lookup lookup) {
  const Record* const record = FindAlive(key);
  if (execution_.is_cache && lookup == Lookup::kRead && cache_reads_.size() < kCacheReadsMax) {
    cache_reads_.emplace_back(key, record != nullptr);
  }
  return record;
}

const Record* SnapshotRecords::FindAlive(std::string_view key) {
  if (options_.may_block ? !options_.may_read_much && read_bytes_ > kModestReadBytesMax
                         : read_bytes_ > kQuickReadBytesMax) {
    Meet(Obstacle::kSlowRead);
  }
  const Record* const record = FindStored(key);
  if (record == nullptr || !IsDue(record->due_us)) {
    return record;
  }
  if (options_.linearizable) {
    Meet(Obstacle::kDueKey);
  }
  return nullptr;
}

RecordPage SnapshotRecords::Scan(std::string_view begin, std::string_view end, size_t limit) {
  if (!options_.may_block) {
    Meet(Obstacle::kSlowRead);
  }
  RecordPage page = ScanStored(begin, end, limit);
  std::erase_if(page.entries, [this](const auto& entry) { return IsDue(entry.record.due_us); });
  return page;
}

}  // namespace quorate::redis
