#ifndef SERVER_STORAGE_GAP_PARTITIONER_H_
#define SERVER_STORAGE_GAP_PARTITIONER_H_

#include <rocksdb/db.h>
#include <rocksdb/sst_partitioner.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/mutex.h"

namespace quorate {

// Ends a compaction's output file where its keys skip several other files. RocksDB does that too,
// but not in CompactFiles. A file with both ends of a queue could then only be compacted together
// with the whole queue, for which a full disk never has room. One compaction uses it.
class GapPartitioner final : public rocksdb::SstPartitioner {
 public:
  using FirstKeys = std::vector<std::string>;  // of the store's files, sorted

  explicit GapPartitioner(FirstKeys keys) : keys_(std::move(keys)) {}

  [[nodiscard]] const char* Name() const override { return "GapPartitioner"; }
  rocksdb::PartitionerResult ShouldPartition(const rocksdb::PartitionerRequest& request) override {
    constexpr size_t kFilesInGapMax = 4;
    const size_t before = passed_;
    while (passed_ < keys_.size() && request.current_user_key->compare(keys_[passed_]) > 0) {
      ++passed_;
    }
    const bool skips = passed_ - before > kFilesInGapMax &&
                       request.prev_user_key->compare(keys_[passed_ - kFilesInGapMax - 1]) < 0;
    return skips ? rocksdb::kRequired : rocksdb::kNotRequired;
  }
  bool CanDoTrivialMove(const rocksdb::Slice& /*first*/, const rocksdb::Slice& /*last*/) override {
    return true;
  }

 private:
  const FirstKeys keys_;
  size_t passed_ = 0;
};

// The store's options own it. Thread-safe.
class GapPartitionerFactory final : public rocksdb::SstPartitionerFactory {
 public:
  // Gives the store's compactions a GapPartitioner, for as long as the result lives.
  [[nodiscard]] static std::shared_ptr<void> Enable(rocksdb::DB* db) {
    std::vector<rocksdb::LiveFileMetaData> files;
    db->GetLiveFilesMetaData(&files);
    auto keys = std::make_shared<GapPartitioner::FirstKeys>();
    for (rocksdb::LiveFileMetaData& file : files) {
      keys->push_back(std::move(file.smallestkey));
    }
    std::ranges::sort(*keys);
    if (const auto factory = std::static_pointer_cast<GapPartitionerFactory>(
            db->GetOptions().sst_partitioner_factory)) {
      const MutexLock lock(&factory->mutex_);
      factory->keys_ = keys;
    }
    return keys;
  }

  [[nodiscard]] const char* Name() const override { return "GapPartitionerFactory"; }
  [[nodiscard]] std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
      const rocksdb::SstPartitioner::Context& /*context*/) const override {
    const MutexLock lock(&mutex_);
    const auto keys = keys_.lock();
    return keys == nullptr ? nullptr : std::make_unique<GapPartitioner>(*keys);
  }

 private:
  mutable Mutex mutex_;
  std::weak_ptr<const GapPartitioner::FirstKeys> keys_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_STORAGE_GAP_PARTITIONER_H_
