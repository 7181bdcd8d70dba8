#include "server/storage/log_store.h"

#include <fmt/format.h>
#include <rocksdb/env.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <utility>

#include "common/status_macros.h"
#include "raft/check.h"
#include "server/runtime/log.h"
#include "server/storage/byte_codec.h"
#include "server/storage/disk_space.h"
#include "server/storage/key_format.h"
#include "server/storage/log_record.h"
#include "server/storage/manifest_mark.h"
#include "server/storage/rocks.h"
#include "server/storage/rocks_metrics.h"
#include "server/storage/state_row.h"

namespace quorate {
namespace {

constexpr int kLogStoreFormat = 1;
constexpr std::string_view kLogStoreFormatName = "format";
constexpr std::string_view kBatchName = "batch";
constexpr char kManifestName[] = "manifest";
constexpr size_t kCachedRunsMax = 1 << 16;
constexpr size_t kRangeDeletionsMax = 256;

void PutBatchNumber(uint64_t number, rocksdb::WriteBatch* batch) {
  std::string bytes;
  AppendBigEndian64(&bytes, number);
  batch->Put(NodeRecordKey(kBatchName), SealNodeRecord(kBatchName, bytes));
}

// Returns true only if the append itself ran out of space, which leaves earlier writes intact. The
// text is that of RocksDB's PosixWritableFile::Append; a failed fsync has a different one.
bool IsRefusedAppend(const rocksdb::Status& status) {
  return status.IsNoSpace() && status.ToString().find("While appending") != std::string::npos;
}

// A little more than their records take: a batch that grows copies all that it has.
size_t BatchBytesOf(absl::Span<const LogAppend> appends) {
  constexpr size_t kRecordBytes = 64;
  size_t bytes = kRecordBytes;
  for (const LogAppend& append : appends) {
    bytes += 2 * kRecordBytes;
    for (const raft::Entry& entry : append.entries) {
      bytes += kRecordBytes + entry.ByteSize();
    }
  }
  return bytes;
}

}  // namespace

absl::StatusOr<std::unique_ptr<LogStore>> LogStore::Open(const StoreOptions& options) {
  std::unique_ptr<LogStore> store(new LogStore());
  store->cache_bytes_max_ = options.cache_bytes;
  rocksdb::Options rocks = LogRocksOptions(options);
  if (options.space != nullptr) {
    options.space->Configure(DiskSpace::Store::kLog, &rocks);
  }
  store->manifest_ = std::make_unique<ManifestMark>(rocks.env, options.path,
                                                    NodeRecordKey(kManifestName), kManifestName);
  RETURN_IF_ERROR(store->manifest_->Verdict());
  store->manifest_->Watch(&rocks);
  auto db = OpenRocks(rocks, options.path);
  // Before RocksDB's own error, which only says that a record of its log was refused.
  RETURN_IF_ERROR(store->manifest_->Verdict());
  if (!db.ok()) {
    return db.status();
  }
  store->db_ = *std::move(db);
  store->lost_writes_.emplace(options.env != nullptr ? options.env : rocksdb::Env::Default(),
                              options.path);
  RETURN_IF_ERROR(store->CheckFormat(options.path));
  RETURN_IF_ERROR(store->LoadDurableBatch());
  return store;
}

LogStore::~LogStore() = default;

absl::Status LogStore::CheckFormat(const std::string& path) {
  ASSIGN_OR_RETURN(const auto stored, GetNodeRecord(kLogStoreFormatName));
  if (stored.has_value()) {
    return CheckFormatText(*stored, "log", kLogStoreFormat, path);
  }
  std::unique_ptr<rocksdb::Iterator> all(db_->NewIterator(rocksdb::ReadOptions()));
  all->SeekToFirst();
  // Records without this one: it is lost, and the rest is not to be trusted. An empty text is
  // refused as damage.
  if (all->Valid()) {
    return CheckFormatText("", "log", kLogStoreFormat, path);
  }
  if (!all->status().ok()) {
    return AdviseIfDamaged(StatusFromRocks(all->status(), "read " + path));
  }
  return PutNodeRecord(kLogStoreFormatName, fmt::format("log {}", kLogStoreFormat));
}

absl::Status LogStore::LoadDurableBatch() {
  ASSIGN_OR_RETURN(const auto stored, GetNodeRecord(kBatchName));
  if (!stored.has_value()) {
    return absl::OkStatus();
  }
  uint64_t number = 0;
  ByteReader reader(*stored);
  if (!reader.Read<8>(&number)) {
    return absl::DataLossError("damaged node record: batch");
  }
  durable_batch_ = number;
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<GroupLog>> LogStore::OpenGroup(GroupId group, ReplicaId replica,
                                                              const raft::Configuration& founding,
                                                              uint64_t life, bool all_synced) {
  QUORATE_CHECK(group != kNodeRecords);
  auto log = std::make_shared<GroupLog>(db_.get(), group, replica, founding);
  rocksdb::WriteBatch new_life;
  bool destroyed = false;
  {
    MutexLock lock(&write_mutex_);
    destroyed = destroyed_.erase(group) > 0;
  }
  // Not under the lock: nothing is appended to a group before it is open.
  if (destroyed) {
    log->LoadNew(life, &new_life);
  } else if (absl::Status status = log->Load(life, all_synced, &new_life); !status.ok()) {
    return status;
  }
  MutexLock lock(&write_mutex_);
  if (new_life.Count() > 0) {
    // If no entry can have been lost, this needs no fsync: the next start would just repeat it.
    RETURN_IF_ERROR(Write(new_life, /*sync=*/!all_synced));
  }
  const bool inserted = groups_.emplace(group, log).second;
  QUORATE_CHECK(inserted, "a group is opened once") << group.value();
  return log;
}

absl::Status LogStore::Health() const {
  MutexLock lock(&health_mutex_);
  return poison_;
}

absl::Status LogStore::Write(rocksdb::WriteBatch& batch, bool sync) {
  StopPerfCounting();
  RETURN_IF_ERROR(Health());
  rocksdb::WriteOptions options;
  options.sync = sync;
  if (sync) {
    manifest_->AddTo(db_.get(), &batch);
  }
  if (const rocksdb::Status written = db_->Write(options, &batch); !written.ok()) {
    Poison(written);
    return Health();
  }
  // RocksDB syncs all files of its log that are in use, not only the newest one.
  unsynced_ = !sync;
  return absl::OkStatus();
}

void LogStore::Poison(const rocksdb::Status& why) {
  const absl::Status status = StatusFromRocks(why, "write the log");
  // Set the mark before reporting the failure, because the reaction may be a restart.
  if (unsynced_ && !IsRefusedAppend(why)) {
    if (absl::Status marked = lost_writes_->Set(status.ToString()); !marked.ok()) {
      LogError("log_store/lost_writes_not_marked", {{"error", marked.ToString()}});
    }
  }
  MutexLock lock(&health_mutex_);
  poison_ = status;
}

absl::Status LogStore::Append(absl::Span<const LogAppend> appends) {
  MutexLock lock(&write_mutex_);
  // Not left to Write, which is not reached where there is nothing to write: whoever waits for
  // earlier appends must hear that they failed.
  RETURN_IF_ERROR(Health());
  rocksdb::WriteBatch batch(BatchBytesOf(appends));
  bool sync = false;
  size_t range_deletions = 0;
  for (const LogAppend& append : appends) {
    const auto found = groups_.find(append.group);
    if (found == groups_.end()) {
      continue;
    }
    range_deletions += found->second->Encode(append, &batch);
    sync |= append.sync;
  }
  if (batch.Count() == 0) {
    return absl::OkStatus();
  }
  const uint64_t number = durable_batch_.load() + (sync ? 1 : 0);
  if (sync) {
    PutBatchNumber(number, &batch);
  }
  RETURN_IF_ERROR(Write(batch, sync));
  // Publish the number only after the fsync. If a crash could undo it, peers would report a disk
  // rollback.
  durable_batch_ = number;
  BoundRangeDeletions(range_deletions);
  PublishAppends(appends);
  EvictCache();
  return absl::OkStatus();
}

absl::Status LogStore::Sync() {
  MutexLock lock(&write_mutex_);
  const uint64_t number = durable_batch_.load() + 1;
  rocksdb::WriteBatch batch;
  PutBatchNumber(number, &batch);
  RETURN_IF_ERROR(Write(batch, /*sync=*/true));
  durable_batch_ = number;
  return absl::OkStatus();
}

size_t LogStore::RangeDeletionsInMemory() const {
  MutexLock lock(&write_mutex_);
  return range_deletions_;
}

// RocksDB sorts a file's range deletions once, but a memtable's again after each new one.
void LogStore::BoundRangeDeletions(size_t added) {
  range_deletions_ += added;
  if (range_deletions_ < kRangeDeletionsMax) {
    return;
  }
  range_deletions_ = 0;
  rocksdb::FlushOptions options;
  options.wait = false;
  // Else the call waits, with write_mutex_ held, until a flush would hold up no write.
  options.allow_write_stall = true;
  // A failure is the next write's, too.
  db_->Flush(options).PermitUncheckedError();
}

void LogStore::PublishAppends(absl::Span<const LogAppend> appends) {
  for (const LogAppend& append : appends) {
    const auto found = groups_.find(append.group);
    if (found == groups_.end()) {
      continue;
    }
    const int64_t delta = found->second->Publish(append);
    cached_bytes_ = static_cast<size_t>(static_cast<int64_t>(cached_bytes_) + delta);
    if (append.entries.empty()) {
      continue;
    }
    cached_runs_.push_back({.log = found->second, .last = append.entries.back().index});
  }
}

uint64_t LogStore::EntryBytes() const {
  MutexLock lock(&write_mutex_);
  uint64_t bytes = 0;
  for (const auto& [group, log] : groups_) {
    bytes += log->ByteSize();
  }
  return bytes;
}

size_t LogStore::CachedRuns() const {
  MutexLock lock(&write_mutex_);
  return cached_runs_.size();
}

void LogStore::EvictCache() {
  // Runs stay on record when a log is cut, so it is not only their bytes that need a bound.
  while ((cached_bytes_ > cache_bytes_max_ && !cached_runs_.empty()) ||
         cached_runs_.size() > kCachedRunsMax) {
    const CachedRun run = std::move(cached_runs_.front());
    cached_runs_.pop_front();
    if (const auto log = run.log.lock()) {
      cached_bytes_ -= log->Evict(run.last);
    }
  }
}

void LogStore::Forget(GroupId group) {
  const auto found = groups_.find(group);
  if (found != groups_.end()) {
    cached_bytes_ -= found->second->MarkClosed();
    groups_.erase(found);
  }
}

void LogStore::CloseGroup(GroupId group) {
  MutexLock lock(&write_mutex_);
  Forget(group);
}

absl::StatusOr<std::optional<LogHead>> LogStore::ReadHead(GroupId group) const {
  std::string bytes;
  const rocksdb::Status found =
      db_->Get(rocksdb::ReadOptions(), LogRecordKey(group, LogRecordKind::kHead), &bytes);
  if (found.IsNotFound()) {
    return std::nullopt;
  }
  if (!found.ok()) {
    return StatusFromRocks(found, "read a log head");
  }
  ASSIGN_OR_RETURN(auto head, DecodeLogHead(group, bytes));
  return head;
}

absl::StatusOr<ReplicaId> LogStore::OwnerOf(GroupId group) const {
  ASSIGN_OR_RETURN(const auto head, ReadHead(group));
  return head.has_value() ? head->replica : ReplicaId();
}

absl::Status LogStore::ReassignGroup(GroupId group, ReplicaId to) {
  MutexLock lock(&write_mutex_);
  Forget(group);
  ASSIGN_OR_RETURN(auto head, ReadHead(group));
  if (!head.has_value()) {
    return absl::NotFoundError("there is no log");
  }
  head->replica = to;
  rocksdb::WriteBatch batch;
  batch.Put(LogRecordKey(group, LogRecordKind::kHead), EncodeLogHead(group, *head));
  return Write(batch, /*sync=*/true);
}

absl::Status LogStore::DestroyGroup(GroupId group) {
  QUORATE_CHECK(group != kNodeRecords);
  MutexLock lock(&write_mutex_);
  Forget(group);
  rocksdb::WriteBatch batch;
  batch.DeleteRange(LogGroupBegin(group), LogGroupEnd(group));
  RETURN_IF_ERROR(Write(batch, /*sync=*/true));
  BoundRangeDeletions(1);
  destroyed_.insert(group);
  return absl::OkStatus();
}

absl::StatusOr<std::vector<LogGroupInfo>> LogStore::ListGroups() const {
  std::vector<LogGroupInfo> groups;
  RangeIterator it(db_.get(), LogGroupBegin(kNodeRecords), nullptr);
  it.Seek("");
  while (it->Valid()) {
    if (it.key().size() < kRecordPrefixSize) {
      return absl::DataLossError("the log store holds a malformed key");
    }
    const GroupId group(LoadBigEndian64(it.key()));
    LogGroupInfo info{.group = group, .replica = ReplicaId()};
    std::string bytes;
    const rocksdb::Status found =
        db_->Get(rocksdb::ReadOptions(), LogRecordKey(group, LogRecordKind::kHead), &bytes);
    if (!found.ok() && !found.IsNotFound()) {
      return StatusFromRocks(found, "read a log head");
    }
    // A damaged head is OpenGroup's to report; the group exists in any case.
    if (const auto head = DecodeLogHead(group, bytes); head.ok()) {
      info.replica = head->replica;
    }
    groups.push_back(info);
    it.Seek(LogGroupEnd(group));
  }
  if (!it->status().ok()) {
    return StatusFromRocks(it->status(), "list groups");
  }
  return groups;
}

absl::Status LogStore::PutNodeRecord(std::string_view name, std::string_view bytes,
                                     uint64_t batch_at_least) {
  rocksdb::WriteBatch batch;
  batch.Put(NodeRecordKey(name), SealNodeRecord(name, bytes));
  MutexLock lock(&write_mutex_);
  const uint64_t number = std::max(durable_batch_.load(), batch_at_least);
  if (number != durable_batch_) {
    PutBatchNumber(number, &batch);
  }
  RETURN_IF_ERROR(Write(batch, /*sync=*/true));
  durable_batch_ = number;
  return absl::OkStatus();
}

absl::Status LogStore::WriteNodeRecords(const std::vector<StateRecord>& records) {
  rocksdb::WriteBatch batch;
  for (const auto& [name, content] : records) {
    if (content) {
      batch.Put(NodeRecordKey(name), SealNodeRecord(name, *content));
    } else {
      batch.Delete(NodeRecordKey(name));
    }
  }
  MutexLock lock(&write_mutex_);
  return Write(batch, /*sync=*/true);
}

absl::StatusOr<std::optional<std::string>> LogStore::GetNodeRecord(std::string_view name) const {
  std::string bytes;
  const rocksdb::Status status = db_->Get(rocksdb::ReadOptions(), NodeRecordKey(name), &bytes);
  if (status.IsNotFound()) {
    return std::nullopt;
  }
  if (!status.ok()) {
    return AdviseIfDamaged(StatusFromRocks(status, fmt::format("read node record {}", name)));
  }
  const auto content = OpenNodeRecord(name, bytes);
  if (!content.has_value()) {
    return AdviseIfDamaged(absl::DataLossError(fmt::format("damaged node record: {}", name)));
  }
  return std::string(*content);
}

uint64_t LogStore::RocksProperty(const std::string& property) const {
  return ReadRocksProperty(db_.get(), property);
}

}  // namespace quorate
