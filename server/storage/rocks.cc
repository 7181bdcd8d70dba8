#include "server/storage/rocks.h"

#include <fmt/format.h>
#include <rocksdb/env.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/flush_block_policy.h>
#include <rocksdb/listener.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdarg>
#include <cstdio>
#include <cstring>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "server/runtime/log.h"
#include "server/storage/memtable.h"

namespace quorate {
namespace {

class FullDiskPolicy final : public rocksdb::EventListener {
 public:
  // Another program may take the space that a compaction counted on. Its input is still whole, so
  // the store goes on. RocksDB deletes the output and tries again later. CompactFiles reports a
  // failed write of the manifest under the same reason.
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override {
    if (reason == rocksdb::BackgroundErrorReason::kCompaction && error->IsNoSpace() &&
        error->ToString().find("MANIFEST") == std::string::npos) {
      *error = rocksdb::Status::OK();
    }
  }
  // After any other write, RocksDB would resume despite max_bgerror_resume_count.
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason /*reason*/, rocksdb::Status /*error*/,
                            bool* auto_recovery) override {
    *auto_recovery = false;
  }
};

// In the place of RocksDB's file LOG. Debian's RocksDB 7.8 aborts the process at the next line
// after one could not be written there, as on a full disk.
class NodeLogAdapter final : public rocksdb::Logger {
 public:
  explicit NodeLogAdapter(std::string path) : Logger(rocksdb::WARN_LEVEL), path_(std::move(path)) {}

  // Messages without a level only list RocksDB's version and options.
  void Logv(const char* /*format*/, va_list /*values*/) override {}
  [[gnu::format(printf, 3, 0)]] void Logv(rocksdb::InfoLogLevel level, const char* format,
                                          va_list values) override {
    if (level < rocksdb::WARN_LEVEL || level > rocksdb::FATAL_LEVEL) {
      return;
    }
    std::array<char, 1024> text{};
    std::vsnprintf(text.data(), text.size(), format, values);
    // A healthy store has some warnings, and tries a compaction that does not fit every second.
    if (level == rocksdb::WARN_LEVEL ||
        std::strstr(text.data(), "Compaction too large") != nullptr) {
      LogDebug("rocksdb/warning", {{"store", path_}, {"text", text.data()}});
    } else {
      LogWarning("rocksdb/error", {{"store", path_}, {"text", text.data()}});
    }
  }

 private:
  const std::string path_;
};

rocksdb::Options CommonOptions(const StoreOptions& options) {
  rocksdb::Options rocks;
  rocks.create_if_missing = true;
  if (options.env != nullptr) {
    rocks.env = options.env;
  }
  rocks.paranoid_checks = true;
  // RocksDB must not go on by itself after a failed write or flush: what the disk holds is unknown.
  rocks.max_bgerror_resume_count = 0;
  rocks.listeners.push_back(std::make_shared<FullDiskPolicy>());
  rocks.write_buffer_size = options.write_buffer_bytes;
  // ShrinkFirstLevels needs level 1 to be in use. The default depends on RocksDB's version.
  rocks.level_compaction_dynamic_level_bytes = false;
  // The pools have threads for both stores, so that neither waits for the other.
  rocks.max_background_compactions = static_cast<int>(options.compaction_jobs);
  rocks.max_background_flushes = 1;
  rocks.env->IncBackgroundThreadsIfNeeded(2 * rocks.max_background_compactions,
                                          rocksdb::Env::Priority::LOW);
  rocks.env->IncBackgroundThreadsIfNeeded(2, rocksdb::Env::Priority::HIGH);
  UseBTreeMemtables(&rocks);
  rocks.compression = rocksdb::kLZ4Compression;
  rocks.bytes_per_sync = 1 << 20;
  // A simulated disk has a logger of its own.
  if (rocks.env == rocksdb::Env::Default()) {
    rocks.info_log = std::make_shared<NodeLogAdapter>(options.path);
  }
  rocks.info_log_level = rocksdb::WARN_LEVEL;
  rocks.keep_log_file_num = 1;  // of those that earlier versions wrote
  rocks.stats_dump_period_sec = 0;
  rocks.stats_persist_period_sec = 0;
  return rocks;
}

// Ends a file's block before a large value, so that the value gets its own block. A read of a small
// record then need not read the value beside it, which may be a thousand times as long.
class LargeValuesApart final : public rocksdb::FlushBlockPolicy {
 public:
  explicit LargeValuesApart(std::unique_ptr<rocksdb::FlushBlockPolicy> by_size)
      : by_size_(std::move(by_size)) {}

  bool Update(const rocksdb::Slice& key, const rocksdb::Slice& value) override {
    const bool ends = by_size_->Update(key, value);  // not before the file's first record
    return ends || (!std::exchange(is_first_, false) && value.size() >= kLargeValueBytes);
  }

 private:
  static constexpr size_t kLargeValueBytes = size_t{32} << 10;

  const std::unique_ptr<rocksdb::FlushBlockPolicy> by_size_;
  bool is_first_ = true;
};

class LargeValuesApartFactory final : public rocksdb::FlushBlockBySizePolicyFactory {
 public:
  [[nodiscard]] rocksdb::FlushBlockPolicy* NewFlushBlockPolicy(
      const rocksdb::BlockBasedTableOptions& table,
      const rocksdb::BlockBuilder& block) const override {
    return new LargeValuesApart(std::unique_ptr<rocksdb::FlushBlockPolicy>(
        FlushBlockBySizePolicyFactory::NewFlushBlockPolicy(table, block)));
  }
};

rocksdb::BlockBasedTableOptions TableOptions() {
  rocksdb::BlockBasedTableOptions table;
  table.checksum = rocksdb::kXXH3;
  table.format_version = 5;
  table.flush_block_policy_factory = std::make_shared<LargeValuesApartFactory>();
  return table;
}

bool HasSuffix(std::string_view text, std::string_view suffix) {
  return text.size() >= suffix.size() && text.substr(text.size() - suffix.size()) == suffix;
}

// Without CURRENT, RocksDB would treat the directory as new and delete the other files.
absl::Status CheckCurrentFile(rocksdb::Env* env, const std::string& path) {
  if (env->FileExists(path + "/CURRENT").ok()) {
    return absl::OkStatus();
  }
  std::vector<std::string> files;
  if (!env->GetChildren(path, &files).ok()) {
    return absl::OkStatus();  // the directory does not exist yet
  }
  for (const std::string& file : files) {
    if (HasSuffix(file, ".sst") || HasSuffix(file, ".log")) {
      return AdviseIfDamaged(
          absl::DataLossError(fmt::format("{} holds {} but no file CURRENT", path, file)));
    }
  }
  return absl::OkStatus();
}

absl::Status OpenError(const rocksdb::Status& status, const std::string& path) {
  const std::string text = status.ToString();
  // The words of rocksdb's PosixFileSystem::LockFile, and of its memory file system.
  if (text.contains("lock hold by current process") || text.contains("While lock file") ||
      text.contains("lock is already held")) {
    return absl::AbortedError(
        fmt::format("{} is in use by another process. Stop it, or use another data directory ({})",
                    path, text));
  }
  if (status.IsIOError() && !status.IsPathNotFound()) {
    return absl::UnavailableError(fmt::format(
        "cannot open {}: {}. Check that the disk has room and that this user may write there", path,
        text));
  }
  return AdviseIfDamaged(absl::DataLossError(fmt::format("{} is unreadable: {}", path, text)));
}

// RocksDB syncs its own directory but not the parents. Without this, a power loss could remove the
// whole directory, including its synced files.
rocksdb::Status CreateDurableDirectory(rocksdb::Env* env, const std::string& path) {
  rocksdb::Status status = env->CreateDirIfMissing(path);
  std::string folder = path;
  // Sync two levels, because the node's data directory may be just as new.
  for (int above = 0; status.ok() && above < 2; ++above) {
    folder.erase(folder.find_last_not_of('/') + 1);
    if (folder.empty()) {
      break;
    }
    const size_t slash = folder.find_last_of('/');
    folder = slash == std::string::npos ? "." : folder.substr(0, std::max<size_t>(slash, 1));
    std::unique_ptr<rocksdb::Directory> directory;
    status = env->NewDirectory(folder, &directory);
    if (status.ok()) {
      status = directory->Fsync();
    } else if (above == 1 && status.ToString().ends_with("Permission denied")) {
      // This user may only traverse the parent, so someone else created the data directory.
      return rocksdb::Status::OK();
    }
  }
  return status;
}

// RocksDB makes this check only for SST files.
rocksdb::Status CheckBlobFiles(rocksdb::DB* db, const std::string& path) {
  rocksdb::Status status = db->DisableFileDeletions();
  rocksdb::ColumnFamilyMetaData store;
  db->GetColumnFamilyMetaData(&store);
  for (const rocksdb::BlobMetaData& blob : store.blob_files) {
    const std::string file = fmt::format("{}/{:06}.blob", path, blob.blob_file_number);
    if (uint64_t bytes = 0;
        !db->GetEnv()->GetFileSize(file, &bytes).ok() || bytes != blob.blob_file_size) {
      status = rocksdb::Status::Corruption(file, "the file is missing or has the wrong size");
    }
  }
  EnableFileDeletions(db);
  return status;
}

rocksdb::ReadOptions RangeOptions(const rocksdb::Snapshot* snapshot, bool whole_range) {
  rocksdb::ReadOptions options;
  options.snapshot = snapshot;
  if (whole_range) {
    // A long scan must not push what requests need out of the cache.
    options.fill_cache = false;
    options.readahead_size = 1 << 20;
  }
  return options;
}

}  // namespace

absl::Status StatusFromRocks(const rocksdb::Status& status, std::string_view doing) {
  if (status.ok()) {
    return absl::OkStatus();
  }
  const std::string text = fmt::format("{}: {}", doing, status.ToString());
  if (status.IsCorruption()) {
    return absl::DataLossError(text);
  }
  if (status.IsIOError()) {
    return absl::UnavailableError(text);
  }
  return absl::InternalError(text);
}

absl::Status AdviseIfDamaged(const absl::Status& status) {
  if (status.code() != absl::StatusCode::kDataLoss) {
    return status;
  }
  return absl::DataLossError(
      fmt::format("{}. {}", std::string(status.message()), kDamagedStoreAdvice));
}

rocksdb::Options DataRocksOptions(const StoreOptions& options,
                                  std::shared_ptr<rocksdb::Cache> cache) {
  rocksdb::Options rocks = CommonOptions(options);
  rocks.max_write_buffer_number = 3;
  // An erasure fills the MANIFEST up to this, to get a new one (removed_records.cc).
  rocks.max_manifest_file_size = 4 << 20;
  rocks.bottommost_compression = rocksdb::kZSTD;
  // In blocks of 4 KiB the default level, 3, finds little more and takes much longer.
  rocks.bottommost_compression_opts.enabled = true;
  rocks.bottommost_compression_opts.level = 1;
  rocksdb::BlockBasedTableOptions table = TableOptions();
  table.block_cache = std::move(cache);
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  table.cache_index_and_filter_blocks = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  // Partition indexes and filters. Whole, they take a megabyte per file, and once they outgrow the
  // cache, a read would fetch and unpack that much for one record.
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  table.enable_index_compression = false;
  // With long common key prefixes, even the top-level index would be as large as the records.
  table.index_block_restart_interval = 16;
  table.metadata_cache_options.top_level_index_pinning = rocksdb::PinningTier::kFlushedAndSimilar;
  rocks.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  // No write-ahead log, hence nothing else would bring the memtable to the disk at a clean stop.
  rocks.avoid_flush_during_shutdown = false;
  if (options.adjust) {
    options.adjust(rocks);
  }
  return rocks;
}

rocksdb::Options LogRocksOptions(const StoreOptions& options) {
  rocksdb::Options rocks = CommonOptions(options);
  // A torn last record was never acknowledged and is cut; damage before it stops the start. The
  // other modes would silently drop acknowledged entries behind the damage.
  rocks.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  // A lost log file is noticed, too.
  rocks.track_and_verify_wals_in_manifest = true;
  rocks.max_write_buffer_number = 4;
  rocks.level0_file_num_compaction_trigger = 8;
  // Compactions then rewrite only keys, and a blob file goes once all its entries are truncated.
  // Garbage collection moves the few entries with which idle groups would keep the oldest files.
  rocks.enable_blob_files = true;
  rocks.enable_blob_garbage_collection = true;
  rocks.min_blob_size = 1 << 10;
  rocks.blob_compression_type = rocksdb::kLZ4Compression;
  rocks.advise_random_on_open = false;  // a log is read in order, and needs the kernel's readahead
  rocksdb::BlockBasedTableOptions table = TableOptions();
  table.block_cache = rocksdb::NewLRUCache(8 << 20);
  // Where a search ends between two blocks of a file, none of them is read.
  table.index_type = rocksdb::BlockBasedTableOptions::kBinarySearchWithFirstKey;
  // Also behind the last entry that a file has of a group.
  table.index_shortening = rocksdb::BlockBasedTableOptions::IndexShorteningMode::kNoShortening;
  rocks.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  if (options.adjust) {
    options.adjust(rocks);
  }
  return rocks;
}

absl::StatusOr<std::unique_ptr<rocksdb::DB>> OpenRocks(const rocksdb::Options& options,
                                                       const std::string& path) {
  RETURN_IF_ERROR(CheckCurrentFile(options.env, path));
  rocksdb::DB* db = nullptr;
  rocksdb::Status status = CreateDurableDirectory(options.env, path);
  if (status.ok()) {
    status = rocksdb::DB::Open(options, path, &db);
  }
  if (!status.ok()) {
    return OpenError(status, path);
  }
  std::unique_ptr<rocksdb::DB> opened(db);
  if (status = CheckBlobFiles(db, path); !status.ok()) {
    return OpenError(status, path);
  }
  return opened;
}

absl::Status CheckFormatText(std::string_view text, std::string_view kind, int newest,
                             const std::string& path) {
  const size_t space = text.find(' ');
  int format = 0;
  if (space != std::string_view::npos) {
    std::from_chars(text.data() + space + 1, text.data() + text.size(), format);
  }
  if (format < 1 || text.substr(0, space) != kind) {
    return absl::DataLossError(
        fmt::format("{} is not a Quorate {} store: its format record is damaged or foreign. {}",
                    path, kind, kDamagedStoreAdvice));
  }
  if (format > newest) {
    return absl::FailedPreconditionError(
        fmt::format("{} has {} format {}, this version knows up to {}. Start the newer version of "
                    "Quorate that wrote it",
                    path, kind, format, newest));
  }
  return absl::OkStatus();
}

uint64_t ApproximateBytesOf(rocksdb::DB* db, std::string_view begin, std::string_view end) {
  rocksdb::SizeApproximationOptions options;
  options.include_memtables = true;
  const rocksdb::Range range(ToSlice(begin), ToSlice(end));
  uint64_t bytes = 0;
  (void)db->GetApproximateSizes(options, db->DefaultColumnFamily(), &range, 1, &bytes);
  return bytes;
}

RangeIterator::RangeIterator(rocksdb::DB* db, std::string end, const rocksdb::Snapshot* snapshot,
                             bool whole_range)
    : RangeIterator(db, std::move(end), RangeOptions(snapshot, whole_range)) {}

RangeIterator::RangeIterator(rocksdb::DB* db, std::string end, rocksdb::ReadOptions options)
    : end_(std::move(end)), end_slice_(end_) {
  options.iterate_upper_bound = &end_slice_;
  iterator_.reset(db->NewIterator(options));
}

std::optional<std::string> RangeIterator::StoppedAt() const {
  std::string key;
  if (!iterator_->status().IsIncomplete() ||
      !iterator_->GetProperty("rocksdb.iterator.internal-key", &key).ok()) {
    return std::nullopt;
  }
  return key;
}

void EnableFileDeletions(rocksdb::DB* db) {
#if ROCKSDB_MAJOR >= 9
  db->EnableFileDeletions().PermitUncheckedError();
#else
  db->EnableFileDeletions(/*force=*/false).PermitUncheckedError();
#endif
}

}  // namespace quorate
