#ifndef SERVER_STORAGE_MANIFEST_MARK_H_
#define SERVER_STORAGE_MANIFEST_MARK_H_

#include <rocksdb/db.h>
#include <rocksdb/listener.h>
#include <rocksdb/wal_filter.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace quorate {

// Detects a truncated MANIFEST. RocksDB mistakes one for a torn last record and opens the store
// without the SST files that the lost part listed, which silently leaves a hole in the data. So
// after each new SST file, the MANIFEST's length is recorded in the write-ahead log. It is checked
// during replay, before anything on disk changes.
//
// Create it before its store opens, and destroy it after. RocksDB's threads and the log writer use
// it.
class ManifestMark final : public rocksdb::WalFilter {
 public:
  // `key` is the record's key, and `name` seeds its checksum.
  ManifestMark(rocksdb::Env* env, const std::string& path, std::string key, std::string name);

  // Registers this object's callbacks in `options`. Call it before opening the store.
  void Watch(rocksdb::Options* options);
  // Call it before and after opening the store. Before, it fails if the MANIFEST could not be read.
  // After, it also fails if the MANIFEST is shorter or older than the write-ahead log recorded.
  [[nodiscard]] absl::Status Verdict() const;
  // Adds the record to a batch that will be synced, if the MANIFEST has grown since the last time.
  void AddTo(rocksdb::DB* db, rocksdb::WriteBatch* batch);

  const char* Name() const override { return "QuorateManifestMark"; }
  WalProcessingOption LogRecordFound(unsigned long long log_number, const std::string& log_file,
                                     const rocksdb::WriteBatch& batch,
                                     rocksdb::WriteBatch* new_batch, bool* changed) override;

 private:
  struct Manifest {
    uint64_t number = 0;
    uint64_t size = 0;
  };
  // Sees the puts of a replayed batch.
  class Reader;

  void Compare(std::string_view sealed);

  const std::string path_;
  const std::string key_;
  const std::string name_;
  absl::Status unread_;
  Manifest found_;
  Manifest promised_;  // the latest one recorded in the write-ahead log
  std::atomic<bool> due_{true};
};

}  // namespace quorate

#endif  // SERVER_STORAGE_MANIFEST_MARK_H_
