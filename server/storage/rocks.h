// The RocksDB options, error mapping and iterator that both stores share.
#ifndef SERVER_STORAGE_ROCKS_H_
#define SERVER_STORAGE_ROCKS_H_

#include <rocksdb/cache.h>
#include <rocksdb/db.h>
#include <rocksdb/options.h>
#include <rocksdb/perf_level.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/storage/store_options.h"

namespace quorate {

inline rocksdb::Slice ToSlice(std::string_view bytes) { return {bytes.data(), bytes.size()}; }
inline std::string_view FromSlice(const rocksdb::Slice& slice) {
  return {slice.data(), slice.size()};
}

// Disables RocksDB's unused perf context, whose counting of key comparisons takes 5% of a write's
// time in RocksDB. The setting is per thread, and requests run on threads that we do not create, so
// each operation repeats this cheap call.
inline void StopPerfCounting() { rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable); }

// Maps corruption to kDataLoss and I/O errors to kUnavailable. `doing` prefixes the message.
absl::Status StatusFromRocks(const rocksdb::Status& status, std::string_view doing);

inline constexpr std::string_view kDamagedStoreAdvice =
    "The store is damaged: move the node's data directory away, start it empty, and let its peers "
    "replace what it held (kvctl node drain OLD-ID)";
// Appends kDamagedStoreAdvice to a kDataLoss status, and returns any other unchanged.
absl::Status AdviseIfDamaged(const absl::Status& status);

// StoreOptions::adjust is applied in both.
rocksdb::Options DataRocksOptions(const StoreOptions& options,
                                  std::shared_ptr<rocksdb::Cache> cache);
rocksdb::Options LogRocksOptions(const StoreOptions& options);

// store_options.h lists the errors.
absl::StatusOr<std::unique_ptr<rocksdb::DB>> OpenRocks(const rocksdb::Options& options,
                                                       const std::string& path);

// Validates a store's format record, such as "data 1". store_options.h lists the errors.
absl::Status CheckFormatText(std::string_view text, std::string_view kind, int newest,
                             const std::string& path);

// Estimates a range's size in files (to a block) and memtables. It may vary between runs of a seed.
[[nodiscard]] uint64_t ApproximateBytesOf(rocksdb::DB* db, std::string_view begin,
                                          std::string_view end);

// An iterator over [begin, end) that owns its bound. Not positioned at first.
class RangeIterator {
 public:
  RangeIterator(rocksdb::DB* db, std::string end, const rocksdb::Snapshot* snapshot,
                bool whole_range = false);
  // The options' upper bound is filled in.
  RangeIterator(rocksdb::DB* db, std::string end, rocksdb::ReadOptions options);
  RangeIterator(const RangeIterator&) = delete;
  RangeIterator& operator=(const RangeIterator&) = delete;

  rocksdb::Iterator* operator->() const { return iterator_.get(); }
  void Seek(std::string_view key) { iterator_->Seek(ToSlice(key)); }
  [[nodiscard]] std::string_view key() const { return FromSlice(iterator_->key()); }
  [[nodiscard]] std::string_view value() const { return FromSlice(iterator_->value()); }
  // Returns the key at which the iterator gave up after max_skippable_internal_keys deleted keys,
  // if it did. Seek to it to resume. All skipped keys are deleted, but this one may be live.
  [[nodiscard]] std::optional<std::string> StoppedAt() const;

 private:
  const std::string end_;
  const rocksdb::Slice end_slice_;
  std::unique_ptr<rocksdb::Iterator> iterator_;
};

// Undoes one call of DB::DisableFileDeletions, and leaves those of other threads in force.
void EnableFileDeletions(rocksdb::DB* db);

}  // namespace quorate

#endif  // SERVER_STORAGE_ROCKS_H_
