// Levels 0 and 1 of a store, in which a backlog gathers while compactions do not fit the disk.
#ifndef SERVER_STORAGE_FIRST_LEVELS_H_
#define SERVER_STORAGE_FIRST_LEVELS_H_

#include <rocksdb/db.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>

#include "server/storage/gap_partitioner.h"

namespace quorate {

// Returns the most that a compaction out of level 0 reads.
inline uint64_t BytesInFirstLevels(rocksdb::DB* db) {
  rocksdb::ColumnFamilyMetaData files;
  db->GetColumnFamilyMetaData(&files);
  return files.levels.at(0).size + files.levels.at(1).size;
}

// Moves one file out of level 0 or 1. Returns false if each is busy, or RocksDB has no room for it.
inline bool MoveOneFileDown(rocksdb::DB* db, uint64_t unit) {
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // as the store is configured
  options.output_file_size_limit = db->GetOptions().target_file_size_base;
  const std::shared_ptr<void> cuts_at_gaps = GapPartitionerFactory::Enable(db);
  rocksdb::ColumnFamilyMetaData store;
  db->GetColumnFamilyMetaData(&store);
  const auto from_level_0 = [&] {
    const auto& newest_first = store.levels[0].files;
    return !newest_first.empty() && db->CompactFiles(options, {newest_first.back().name}, 1).ok();
  };
  const auto from_level_1 = [&] {
    return std::ranges::any_of(store.levels[1].files, [&](const auto& file) {
      return db->CompactFiles(options, {file.name}, 2).ok();
    });
  };
  return (store.levels[1].size > 2 * unit && from_level_1()) || from_level_0() || from_level_1();
}

// CompactRange reads levels 0 and 1 all at once, which may not fit. So this moves their files down
// one at a time. It turns off RocksDB's own compactions, which would take those files and the room.
// The caller must turn them on again.
inline void ShrinkFirstLevels(rocksdb::DB* db, uint64_t unit, const std::atomic<bool>& stopped) {
  constexpr int kStepsMax = 1024;
  db->SetOptions({{"disable_auto_compactions", "true"}}).PermitUncheckedError();
  for (int step = 0; step < kStepsMax && !stopped && BytesInFirstLevels(db) > 3 * unit; ++step) {
    if (!MoveOneFileDown(db, unit)) {
      return;
    }
  }
}

}  // namespace quorate

#endif  // SERVER_STORAGE_FIRST_LEVELS_H_
