// DataStore's size estimates and deletion counts.
#include "server/storage/data_store_sizes.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/status_macros.h"
#include "server/storage/disk_space.h"
#include "server/storage/key_format.h"
#include "server/storage/rocks.h"
#include "server/storage/value_record.h"

namespace quorate {
namespace {

constexpr uint64_t kSampledKeysMin = 1024;

// RocksDB gives each record in a memtable the mean size of all there, which may be far too little.
double BytesWithRecordsOf(uint64_t record_bytes, rocksdb::DB* db, const std::string& begin,
                          const std::string& end) {
  const rocksdb::Range range(begin, end);
  uint64_t in_files = 0;
  db->GetApproximateSizes(&range, 1, &in_files).PermitUncheckedError();
  uint64_t records = 0;
  uint64_t by_mean = 0;
  db->GetApproximateMemTableStats(range, &records, &by_mean);
  return static_cast<double>(in_files + std::max(by_mean, records * record_bytes));
}

// From the first key of the range on, or from the last one back.
absl::StatusOr<SampledSize> SampleOfRange(rocksdb::DB* db, const std::string& begin,
                                          const std::string& end, const SampleBounds& bounds,
                                          bool backwards) {
  const rocksdb::Slice lower = begin;
  const rocksdb::Slice upper = end;
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  options.total_order_seek = true;
  options.max_skippable_internal_keys = bounds.deleted_max;
  options.iterate_lower_bound = &lower;
  options.iterate_upper_bound = &upper;
  const std::unique_ptr<rocksdb::Iterator> it(db->NewIterator(options));
  SampledSize sample;
  uint64_t bytes_read = 0;
  uint64_t records_read = 0;
  for (backwards ? it->SeekToLast() : it->Seek(begin);
       it->Valid() && sample.keys < bounds.keys_max && bytes_read < bounds.bytes_max &&
       !(bounds.cancelled != nullptr && *bounds.cancelled);
       backwards ? it->Prev() : it->Next()) {
    ASSIGN_OR_RETURN(const auto record, DecodeValueRecord(it->value().ToStringView()));
    ++records_read;
    bytes_read += it->key().size() + it->value().size();
    if (!record.deleted && (record.expiry_us == 0 || record.expiry_us > bounds.now_us)) {
      ++sample.keys;
      sample.bytes += it->key().size() - kRecordPrefixSize + record.value.size();
    }
  }
  // Incomplete means that it stopped among deleted keys, with no evidence of live keys beyond.
  if (!it->Valid()) {
    sample.exact = it->status().ok();
    if (!sample.exact && !it->status().IsIncomplete()) {
      return StatusFromRocks(it->status(), "read the data store");
    }
    return sample;
  }
  // Overwritten and deleted records lie in both ranges, and so cancel out.
  const std::string reached = it->key().ToString();
  const uint64_t each = bytes_read / std::max<uint64_t>(records_read, 1);
  const double read = backwards ? BytesWithRecordsOf(each, db, reached + '\0', end)
                                : BytesWithRecordsOf(each, db, begin, reached);
  const double all = BytesWithRecordsOf(each, db, begin, end);
  const double scale = read == 0 ? 1 : std::max(1.0, all / read);
  sample.keys = static_cast<uint64_t>(static_cast<double>(sample.keys) * scale);
  sample.bytes = static_cast<uint64_t>(static_cast<double>(sample.bytes) * scale);
  return sample;
}

absl::StatusOr<SampledSize> SampleFromEitherEnd(rocksdb::DB* db, const std::string& begin,
                                                const std::string& end,
                                                const SampleBounds& bounds) {
  auto first = SampleOfRange(db, begin, end, bounds, /*backwards=*/false);
  if (!first.ok() || first->exact || first->keys >= kSampledKeysMin) {
    return first;
  }
  // A queue, or keys by time that expire: what is left is at the other end.
  auto last = SampleOfRange(db, begin, end, bounds, /*backwards=*/true);
  return last.ok() && last->keys < first->keys ? first : last;
}

}  // namespace

absl::StatusOr<SampledSize> DataStore::Sample(ReplicaId replica, const SampleBounds& bounds) const {
  return SampleFromEitherEnd(db_.get(), DataKey(replica, ""),
                             RecordKindEnd(replica, RecordKind::kData), bounds);
}

absl::StatusOr<SampledSize> SampleKeysBeginningWith(char first, const DataStore& data,
                                                    ReplicaId replica, const SampleBounds& bounds) {
  const auto next = static_cast<char>(first + 1);
  return SampleFromEitherEnd(data.rocks(), DataKey(replica, {&first, 1}),
                             DataKey(replica, {&next, 1}), bounds);
}

uint64_t DataStore::ApproximateChangeBytes(ReplicaId replica) const {
  // From the bare prefix, the estimate may count each file's last block of values.
  return ApproximateBytesOf(db_.get(), ChangesKey(replica, 0),
                            RecordKindEnd(replica, RecordKind::kChanges));
}

void DataStore::FreeSpaceOf(ReplicaId destroyed) const {
  if (options_.space != nullptr && options_.space->IsOverHalfFull()) {
    options_.space->Compact(DiskSpace::Store::kData, ReplicaBegin(destroyed), ReplicaEnd(destroyed))
        .IgnoreError();
  }
}

void DataStore::NoteRemovals(ReplicaId replica, uint64_t values) {
  const MutexLock lock(&removals_mutex_);
  uint64_t& noted = removals_[replica];
  noted = std::min(noted + values, kAllRemoved);
}

std::map<ReplicaId, uint64_t> DataStore::TakeRemovals() {
  const MutexLock lock(&removals_mutex_);
  return std::exchange(removals_, {});
}

}  // namespace quorate
