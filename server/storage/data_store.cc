#include "server/storage/data_store.h"

#include <fmt/format.h>
#include <rocksdb/listener.h>
#include <rocksdb/write_batch.h>
#include <xxhash.h>
#if __has_include(<rocksdb/advanced_cache.h>)
#include <rocksdb/advanced_cache.h>  // where later versions define Cache
#endif

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/status_macros.h"
#include "raft/check.h"
#include "server/storage/byte_codec.h"
#include "server/storage/disk_space.h"
#include "server/storage/key_format.h"
#include "server/storage/memtable.h"
#include "server/storage/rocks.h"
#include "server/storage/rocks_metrics.h"
#include "server/storage/state_row.h"
#include "server/storage/value_record.h"

namespace quorate {
namespace {

// In format 2, a record of the deduplication table may hold several rows.
constexpr int kDataStoreFormat = 2;
constexpr std::string_view kDataStoreFormatName = "format";
// Applied batches whose sizes sum up to a small part of a memtable share a mark.
constexpr size_t kMarksInMemtable = 16;
// The checksum depends on this, so it must be the same on all nodes.
constexpr size_t kChecksumPartBytes = size_t{1} << 20;

std::string DataEnd(ReplicaId replica, std::string_view end) {
  return end.empty() ? RecordKindEnd(replica, RecordKind::kData) : DataKey(replica, end);
}

rocksdb::WriteOptions WithoutWal() {
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  return options;
}

template <class Message>
absl::StatusOr<Message> ParseRecord(std::string_view bytes, ReplicaId replica,
                                    std::string_view what) {
  Message message;
  std::string_view content = bytes;
  if (!CheckAndStripChecksum(&content, replica.value()) ||
      !message.ParseFromArray(content.data(), static_cast<int>(content.size()))) {
    return absl::DataLossError(
        fmt::format("replica {}: damaged record of its {}", replica.value(), what));
  }
  return message;
}

// Collects the records of a page, and decides where it ends. It lives for one DataStore::ReadPage.
class PageBuilder {
 public:
  // Limits the value bytes read for a keys-only page.
  static constexpr size_t kValuesReadMax = size_t{16} << 20;
  // A tombstone's memory overhead, and the budget for tombstones that even the smallest page gets.
  static constexpr size_t kTombstoneBytes = 128;
  static constexpr size_t kTombstonesBytesMin = size_t{16} << 10;
  // A page that may end early checks the time after every kDeletedAtOnce RocksDB tombstones, and
  // skips at most kDeletedMax of them, which takes about 10 ms.
  static constexpr size_t kDeletedAtOnce = 2048;
  static constexpr size_t kDeletedMax = 32 * kDeletedAtOnce;
  // It also checks the time after this many entries.
  static constexpr size_t kEntriesAtOnce = 16;

  explicit PageBuilder(const DataPageRequest* request) : request_(*request) {}

  // False: the page has ended.
  bool Add(std::string_view key, const ValueRecord& record) {
    if (record.expiry_us != 0 && record.expiry_us <= request_.expired_through_us) {
      return Skip(key);
    }
    const size_t size = key.size() + (request_.keys_only ? 0 : record.value.size()) +
                        (record.deleted ? kTombstoneBytes : 0);
    const size_t bytes_max =
        record.deleted ? std::max(request_.bytes_max, kTombstonesBytesMin) : request_.bytes_max;
    if (!page_.entries.empty() &&
        (present_ >= std::max<uint64_t>(request_.limit, 1) || bytes_ + size > bytes_max ||
         values_read_ > kValuesReadMax || IsTimeUp())) {
      page_.more = true;
      return false;
    }
    present_ += record.deleted ? 0 : 1;
    bytes_ += size;
    values_read_ += record.value.size();
    page_.entries.push_back(
        {.key = std::string(key),
         .stored = {.version = record.version,
                    .value = std::string(request_.keys_only ? std::string_view() : record.value),
                    .expiry_us = record.expiry_us,
                    .deleted = record.deleted,
                    .value_bytes = record.value.size()}});
    return true;
  }
  // Returns true if the page should end. Call it after every kDeletedAtOnce skipped keys.
  [[nodiscard]] bool EndsAfterDeleted() {
    return ++stops_ >= kDeletedMax / kDeletedAtOnce || request_.is_time_up();
  }

  [[nodiscard]] DataPage Take() { return std::move(page_); }
  [[nodiscard]] DataPage TakeThrough(std::string key) {
    page_.more = true;
    page_.through = std::move(key);
    return std::move(page_);
  }

 private:
  bool Skip(std::string_view key) {
    if (request_.is_time_up && ++skipped_ % kEntriesAtOnce == 0 &&
        (skipped_ >= kDeletedMax || request_.is_time_up())) {
      page_.more = true;
      page_.through = key;
    }
    return !page_.more;
  }
  // Reading the clock for every entry would cost as much as reading some of the entries.
  [[nodiscard]] bool IsTimeUp() const {
    return request_.is_time_up && page_.entries.size() % kEntriesAtOnce == 0 &&
           request_.is_time_up();
  }

  const DataPageRequest& request_;
  DataPage page_;
  uint64_t present_ = 0;
  size_t bytes_ = 0;
  size_t values_read_ = 0;
  size_t stops_ = 0;
  size_t skipped_ = 0;
};

// Tells the marks what RocksDB has flushed. Its calls come after the manifest names the file, and
// in the order of the memtables.
class FlushListener final : public rocksdb::EventListener {
 public:
  explicit FlushListener(std::shared_ptr<FlushMarks> marks) : marks_(std::move(marks)) {}
  void OnFlushCompleted(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& flush) override {
    marks_->Flushed(flush.largest_seqno);
  }

 private:
  const std::shared_ptr<FlushMarks> marks_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<DataStore>> DataStore::Open(const StoreOptions& options) {
  std::unique_ptr<DataStore> store(new DataStore());
  store->options_ = options;
  store->cache_ = rocksdb::NewLRUCache(options.cache_bytes);
  store->marks_ = std::make_shared<FlushMarks>(options.write_buffer_bytes / kMarksInMemtable);
  rocksdb::Options rocks = DataRocksOptions(options, store->cache_);
  if (options.space != nullptr) {
    options.space->Configure(DiskSpace::Store::kData, &rocks);
  }
  rocks.listeners.push_back(std::make_shared<FlushListener>(store->marks_));
  ASSIGN_OR_RETURN(store->db_, OpenRocks(rocks, options.path));
  if (absl::Status status = store->ClearStage(); !status.ok()) {
    return AdviseIfDamaged(status);
  }
  if (absl::Status status = store->CheckFormat(options.path); !status.ok()) {
    return AdviseIfDamaged(status);
  }
  return store;
}

DataStore::~DataStore() = default;

absl::Status DataStore::CheckFormat(const std::string& path) {
  const std::string key = RecordKey(kStoreRecords, RecordKind::kMeta, kDataStoreFormatName);
  ASSIGN_OR_RETURN(auto stored, GetRecord(key));
  const std::string newest = fmt::format("data {}", kDataStoreFormat);
  if (stored.has_value()) {
    absl::Status known = CheckFormatText(*stored, "data", kDataStoreFormat, path);
    if (!known.ok() || *stored == newest) {
      return known;
    }
    return WriteFormat(key, newest,
                       path);  // older builds cannot read what this one writes
  }
  // New, or its first start ended before this record was flushed: then nothing else is here.
  std::unique_ptr<rocksdb::Iterator> all(db_->NewIterator(rocksdb::ReadOptions()));
  all->SeekToFirst();
  if (all->Valid()) {
    return CheckFormatText("", "data", kDataStoreFormat, path);
  }
  if (!all->status().ok()) {
    return StatusFromRocks(all->status(), "read " + path);
  }
  return WriteFormat(key, newest, path);
}

absl::Status DataStore::WriteFormat(const std::string& key, const std::string& format,
                                    const std::string& path) {
  const rocksdb::Status status = db_->Put(WithoutWal(), key, format);
  if (!status.ok()) {
    return StatusFromRocks(status, "write the format record of " + path);
  }
  return Flush();
}

absl::StatusOr<std::optional<std::string>> DataStore::GetRecord(const std::string& key) const {
  std::string bytes;
  const rocksdb::Status status = db_->Get(rocksdb::ReadOptions(), key, &bytes);
  if (status.IsNotFound()) {
    return std::nullopt;
  }
  if (!status.ok()) {
    return StatusFromRocks(status, "read the data store");
  }
  return bytes;
}

absl::StatusOr<ExpiryRows> DataStore::ReadExpiryRows(ReplicaId replica,
                                                     const ExpiryQuery& query) const {
  ExpiryRows due;
  due.next_due_us = query.before_us == 0 ? 0 : std::max(query.before_us, query.from_us);
  RangeIterator it(db_.get(),
                   query.before_us == 0 ? RecordKindEnd(replica, RecordKind::kExpiry)
                                        : ExpiryKey(replica, due.next_due_us, ""),
                   rocksdb::ReadOptions());
  for (it.Seek(ExpiryKey(replica, query.from_us, "")); it->Valid(); it->Next()) {
    ByteReader row(it.key().substr(kRecordPrefixSize));
    uint64_t due_us = 0;
    if (!row.Read<8>(&due_us)) {
      return absl::DataLossError(fmt::format("replica {}: a malformed due time", replica.value()));
    }
    if (due_us > query.through_us || due.rows.size() == query.rows_max) {
      due.next_due_us = due_us;
      break;
    }
    due.rows.push_back({.due_us = due_us, .key = std::string(row.rest())});
  }
  if (!it->status().ok()) {
    return StatusFromRocks(it->status(), "read due times");
  }
  return due;
}

absl::Status DataStore::Apply(ApplyBatch& batch) {
  StopPerfCounting();
  batch.CloseRecords();
  for (const std::string& key : batch.deleted_records_) {
    batch.batch_->Delete(key);
  }
  batch.deleted_records_.clear();
  OfferMemtableBuffer(&batch.memtable_buffer_);
  const rocksdb::Status status = db_->Write(WithoutWal(), batch.batch_.get());
  OfferMemtableBuffer(nullptr);
  if (!status.ok()) {
    return StatusFromRocks(status, "apply to the data store");
  }
  if (options_.space != nullptr) {
    options_.space->NoteApplied(batch.ByteSize());
  }
  marks_->Applied(db_->GetLatestSequenceNumber(), batch.ByteSize(), batch.applied_);
  for (const auto& [replica, values] : batch.removed_) {
    NoteRemovals(replica, values);
  }
  return absl::OkStatus();
}

DataSnapshot DataStore::Snapshot() const {
  const rocksdb::Snapshot* snapshot = db_->GetSnapshot();
  QUORATE_CHECK(snapshot != nullptr);
  return DataSnapshot(db_.get(), snapshot);
}

absl::StatusOr<DataPage> DataStore::ReadPage(const DataSnapshot& snapshot, ReplicaId replica,
                                             const DataPageRequest& request) const {
  PageBuilder page(&request);
  if (!request.end.empty() && request.end <= request.begin) {
    return page.Take();
  }
  rocksdb::ReadOptions options;
  options.snapshot = snapshot.snapshot_;
  options.max_skippable_internal_keys = request.is_time_up ? PageBuilder::kDeletedAtOnce : 0;
  const std::string begin = DataKey(replica, request.begin);
  const std::string end = DataEnd(replica, request.end);
  const rocksdb::Slice lower_bound = begin;
  options.iterate_lower_bound = &lower_bound;
  RangeIterator it(db_.get(), end, options);
  const bool reverse = request.order.reverse;
  reverse ? it->SeekForPrev(end) : it->Seek(begin);
  while (true) {
    if (it->Valid()) {
      const std::string_view key = it.key().substr(kRecordPrefixSize);
      const auto record = DecodeValueRecord(it.value());
      if (!record.ok()) {
        return LocateError(record.status(), replica, key);
      }
      if (!page.Add(key, *record)) {
        return page.Take();
      }
      reverse ? it->Prev() : it->Next();
      continue;
    }
    const auto stopped = it.StoppedAt();
    if (!stopped) {
      break;
    }
    if (page.EndsAfterDeleted()) {
      const std::string key = stopped->substr(kRecordPrefixSize);
      // This key itself may be there, and is then the page's next entry.
      ASSIGN_OR_RETURN(const auto left, GetBy(options, replica, key));
      if (!left.has_value()) {
        return page.TakeThrough(key);
      }
    }
    reverse ? it->SeekForPrev(*stopped) : it->Seek(*stopped);
  }
  if (!it->status().ok()) {
    return LocateError(StatusFromRocks(it->status(), "scan"), replica, request.begin);
  }
  return page.Take();
}

absl::Status DataStore::ReadChanges(
    const DataSnapshot& snapshot, ReplicaId replica, uint64_t after_stamp,
    const std::function<bool(const internal::v1::ChangeRow&)>& take) const {
  rocksdb::ReadOptions options;
  options.snapshot = snapshot.snapshot_;
  RangeIterator it(db_.get(), RecordKindEnd(replica, RecordKind::kChanges), options);
  for (it.Seek(ChangesKey(replica, after_stamp) + '\0'); it->Valid(); it->Next()) {
    const auto row = ParseRecord<internal::v1::ChangeRow>(it.value(), replica, "changes");
    if (!row.ok() || !take(*row)) {
      return row.status();
    }
  }
  return StatusFromRocks(it->status(), "read changes");
}

absl::StatusOr<internal::v1::ReplicaMeta> DataStore::ReadMeta(const DataSnapshot& snapshot,
                                                              ReplicaId replica) const {
  rocksdb::ReadOptions options;
  options.snapshot = snapshot.snapshot_;
  std::string bytes;
  const rocksdb::Status status =
      db_->Get(options, RecordKey(replica, RecordKind::kMeta, kReplicaMetaName), &bytes);
  if (status.IsNotFound()) {
    return internal::v1::ReplicaMeta();
  }
  if (!status.ok()) {
    return StatusFromRocks(status, "read the data store");
  }
  return ParseRecord<internal::v1::ReplicaMeta>(bytes, replica, "applied index");
}

absl::StatusOr<ReplicaChecksum> DataStore::Checksum(const DataSnapshot& snapshot,
                                                    ReplicaId replica) const {
  ChecksumProgress progress;
  while (!progress.complete) {
    RETURN_IF_ERROR(AddToChecksum(snapshot, replica, &progress));
  }
  return progress.sum;
}

absl::Status DataStore::AddToChecksum(const DataSnapshot& snapshot, ReplicaId replica,
                                      ChecksumProgress* progress) const {
  XXH3_state_t* state = XXH3_createState();
  QUORATE_CHECK(state != nullptr);
  const std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> owner(state, &XXH3_freeState);
  // Each part is summed up on top of the one before. Where parts end follows from the content.
  XXH3_64bits_reset_withSeed(state, progress->sum.hash);
  RangeIterator it(db_.get(), RecordKindEnd(replica, RecordKind::kData), snapshot.snapshot_,
                   /*whole_range=*/true);
  std::string head;
  size_t bytes = 0;
  for (it.Seek(DataKey(replica, progress->next)); it->Valid() && bytes < kChecksumPartBytes;
       it->Next()) {
    const std::string_view key = it.key().substr(kRecordPrefixSize);
    const auto record = DecodeValueRecord(it.value());
    if (!record.ok()) {
      return LocateError(record.status(), replica, key);
    }
    // Lengths first, so that no two contents give the same stream.
    head.clear();
    AppendBigEndian64(&head, key.size());
    AppendBigEndian64(&head, record->value.size());
    head.append(key);
    head.append(record->version.view());
    if (record->expiry_us != 0) {  // keeps other keys' sums equal to pre-expiry versions'
      AppendBigEndian64(&head, record->expiry_us);
    }
    XXH3_64bits_update(state, head.data(), head.size());
    XXH3_64bits_update(state, record->value.data(), record->value.size());
    bytes += head.size() + record->value.size();
    ++progress->sum.keys;
    progress->next.assign(key);
  }
  if (!it->status().ok()) {
    return StatusFromRocks(it->status(), "checksum the data");
  }
  // The smallest key that can follow the last one.
  progress->next += '\0';
  progress->complete = !it->Valid();
  progress->sum.hash = XXH3_64bits_digest(state);
  return absl::OkStatus();
}

absl::StatusOr<std::optional<internal::v1::ReplicaMeta>> DataStore::LoadMeta(
    ReplicaId replica) const {
  ASSIGN_OR_RETURN(auto bytes, GetRecord(RecordKey(replica, RecordKind::kMeta, kReplicaMetaName)));
  if (!bytes.has_value()) {
    return std::nullopt;
  }
  ASSIGN_OR_RETURN(auto meta,
                   ParseRecord<internal::v1::ReplicaMeta>(*bytes, replica, "applied index"));
  // Otherwise an idle replica's log could not be truncated after a restart.
  marks_->FoundStored(replica, meta.applied_index());
  return meta;
}

absl::StatusOr<std::vector<StoredRequestRow>> DataStore::LoadRequestRows(ReplicaId replica,
                                                                         uint64_t from) const {
  std::vector<StoredRequestRow> rows;
  RangeIterator it(db_.get(), RecordKindEnd(replica, RecordKind::kDedup), nullptr,
                   /*whole_range=*/true);
  for (it.Seek(RecordKey(replica, RecordKind::kDedup, "")); it->Valid(); it->Next()) {
    ASSIGN_OR_RETURN(auto record, ParseRecord<internal::v1::RequestRows>(it.value(), replica,
                                                                         "deduplication table"));
    if (record.rows().empty()) {  // of format 1: the row itself
      ASSIGN_OR_RETURN(auto row, ParseRecord<internal::v1::RequestRow>(it.value(), replica,
                                                                       "deduplication table"));
      *record.add_rows() = std::move(row);
    }
    const uint64_t number = record.rows(0).index();
    for (internal::v1::RequestRow& row : *record.mutable_rows()) {
      if (row.index() >= from) {
        rows.push_back({.row = std::move(row), .record = number});
      }
    }
  }
  if (!it->status().ok()) {
    return StatusFromRocks(it->status(), "read the deduplication table");
  }
  return rows;
}

absl::StatusOr<internal::v1::TransactionRecord> DataStore::LoadTransaction(ReplicaId replica,
                                                                           uint64_t index) const {
  ASSIGN_OR_RETURN(const auto bytes, GetRecord(TransactionKey(replica, index)));
  return ParseRecord<internal::v1::TransactionRecord>(bytes.value_or(""), replica, "transactions");
}

absl::StatusOr<std::string> DataStore::LoadClusterState(ReplicaId replica) const {
  auto text =
      ReadStateText([&](const std::string& name) -> absl::StatusOr<std::optional<std::string>> {
        auto bytes = GetRecord(RecordKey(replica, RecordKind::kMeta, name));
        if (!bytes.ok() || !bytes->has_value()) {
          return bytes;
        }
        std::string_view content = **bytes;
        if (!CheckAndStripChecksum(&content, replica.value())) {
          return absl::DataLossError(fmt::format("damaged record of the cluster state: {}", name));
        }
        return std::string(content);
      });
  if (absl::IsDataLoss(text.status())) {
    return absl::DataLossError(
        fmt::format("replica {}: {}", replica.value(), std::string(text.status().message())));
  }
  return text;
}

absl::StatusOr<std::vector<ReplicaId>> DataStore::ListReplicas() const {
  std::vector<ReplicaId> replicas;
  std::unique_ptr<rocksdb::Iterator> it(db_->NewIterator(rocksdb::ReadOptions()));
  it->Seek(ReplicaBegin(kStoreRecords.Next()));
  while (it->Valid()) {
    const auto key = ParseRecordKey(FromSlice(it->key()));
    if (!key.has_value()) {
      return absl::DataLossError("the data store holds a malformed key");
    }
    replicas.push_back(key->replica);
    it->Seek(ReplicaEnd(key->replica));
  }
  if (!it->status().ok()) {
    return StatusFromRocks(it->status(), "list replicas");
  }
  return replicas;
}

absl::Status DataStore::DestroyReplica(ReplicaId replica, bool flushes) {
  QUORATE_CHECK(replica != kStoreRecords);
  const rocksdb::Status status = db_->DeleteRange(WithoutWal(), db_->DefaultColumnFamily(),
                                                  ReplicaBegin(replica), ReplicaEnd(replica));
  if (!status.ok()) {
    return StatusFromRocks(status, "destroy a replica");
  }
  marks_->Forget(replica);
  NoteRemovals(replica, kAllRemoved);
  return flushes ? Flush() : absl::OkStatus();
}

void DataStore::EmptyBlockCache() { cache_->EraseUnRefEntries(); }

absl::Status DataStore::Flush() {
  rocksdb::FlushOptions options;
  // Otherwise it waits for compactions, which may not fit the disk.
  options.allow_write_stall = options_.space != nullptr && options_.space->IsOverHalfFull();
  const uint64_t sequence = db_->GetLatestSequenceNumber();
  const rocksdb::Status status = db_->Flush(options);
  if (status.ok()) {
    marks_->Flushed(sequence);  // RocksDB may return before it has called the listener
  }
  return StatusFromRocks(status, "flush the data store");
}

uint64_t DataStore::RocksProperty(const std::string& property) const {
  return ReadRocksProperty(db_.get(), property);
}

}  // namespace quorate
