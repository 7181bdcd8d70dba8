// DataStore: snapshots for reads, and those of single replicas, out of the store and into it.
#include <fmt/format.h>
#include <rocksdb/env.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "server/storage/data_store.h"
#include "server/storage/key_format.h"
#include "server/storage/replica_snapshot.h"
#include "server/storage/rocks.h"
#include "server/storage/staged_snapshot.h"

namespace quorate {
namespace {

// If a snapshot replaces less, a compaction to free that is not worth it.
constexpr uint64_t kReplacedBytesMin = uint64_t{1} << 20;

// This is outside RocksDB's directory but on the same file system, so that an install links the
// file instead of copying it.
std::string StagingDirectory(const StoreOptions& options) { return options.path + "-incoming"; }

rocksdb::Env* EnvOf(const StoreOptions& options) {
  return options.env != nullptr ? options.env : rocksdb::Env::Default();
}

}  // namespace

DataSnapshot::DataSnapshot(DataSnapshot&& other) noexcept
    : db_(other.db_), snapshot_(std::exchange(other.snapshot_, nullptr)) {}

DataSnapshot& DataSnapshot::operator=(DataSnapshot&& other) noexcept {
  if (this != &other) {
    Release();
    db_ = other.db_;
    snapshot_ = std::exchange(other.snapshot_, nullptr);
  }
  return *this;
}

DataSnapshot::~DataSnapshot() { Release(); }

void DataSnapshot::Release() {
  if (snapshot_ != nullptr) {
    db_->ReleaseSnapshot(std::exchange(snapshot_, nullptr));
  }
}

absl::Status DataStore::ClearStage() const {
  rocksdb::Env* const env = EnvOf(options_);
  const std::string folder = StagingDirectory(options_);
  std::vector<std::string> names;
  const rocksdb::Status listed = env->GetChildren(folder, &names);
  if (listed.IsNotFound() || listed.IsPathNotFound()) {
    return absl::OkStatus();
  }
  if (!listed.ok()) {
    return StatusFromRocks(listed, "list " + folder);
  }
  for (const std::string& name : names) {
    if (name == "." || name == "..") {
      continue;
    }
    const rocksdb::Status removed = env->DeleteFile(folder + "/" + name);
    if (!removed.ok()) {
      return StatusFromRocks(removed, "remove an incomplete snapshot");
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<SnapshotReader>> DataStore::ReadReplica(ReplicaId replica) const {
  ASSIGN_OR_RETURN(const auto meta, LoadMeta(replica));
  if (!meta.has_value()) {
    return absl::NotFoundError(fmt::format("replica {} has no data yet", replica.value()));
  }
  return std::make_unique<SnapshotReader>(db_.get(), Snapshot(), replica);
}

absl::StatusOr<std::unique_ptr<StagedSnapshot>> DataStore::StageSnapshot(ReplicaId replica) {
  const std::string folder = StagingDirectory(options_);
  const rocksdb::Status made = EnvOf(options_)->CreateDirIfMissing(folder);
  if (!made.ok()) {
    return StatusFromRocks(made, "make " + folder);
  }
  rocksdb::Options rocks = DataRocksOptions(options_, cache_);
  // Files that overlap old records may all land in level 0, and many there stop all writes.
  const auto meta = LoadMeta(replica);
  const bool is_empty = meta.ok() && !meta->has_value();
  rocks.target_file_size_base = is_empty ? db_->GetOptions().target_file_size_base : UINT64_MAX;
  // Each file has a name of its own: an earlier one of the replica may still wait to be removed, or
  // installed.
  auto staged = std::make_unique<StagedSnapshot>(
      rocks, fmt::format("{}/{}-{}", folder, replica.value(), ++staged_), replica, options_.space);
  RETURN_IF_ERROR(staged->Begin());
  return staged;
}

// Memtables are left out, because RocksDB's estimate for its skip list is randomized.
uint64_t DataStore::ApproximateBytes(ReplicaId replica) const {
  const std::string begin = ReplicaBegin(replica);
  const std::string end = ReplicaEnd(replica);
  const rocksdb::Range range(begin, end);
  uint64_t bytes = 0;
  (void)db_->GetApproximateSizes(&range, 1, &bytes);
  const std::string folder = StagingDirectory(options_);
  std::vector<std::string> names;
  if (staged_ == 0 || !EnvOf(options_)->GetChildren(folder, &names).ok()) {
    return bytes;
  }
  uint64_t all_staged = 0;
  for (const std::string& name : names) {
    uint64_t staged = 0;
    if (name.starts_with(fmt::format("{}-", replica.value())) &&
        EnvOf(options_)->GetFileSize(fmt::format("{}/{}", folder, name), &staged).ok()) {
      all_staged += staged;
    }
  }
  return std::max(bytes, all_staged);  // it will take the place of what is there
}

absl::Status DataStore::InstallSnapshot(StagedSnapshot& snapshot) {
  rocksdb::IngestExternalFileOptions options;
  options.move_files = true;
  options.failed_move_fall_back_to_copy = true;
  // The manifest records the sequence number, so the synced file need not be modified.
  options.write_global_seqno = false;
  options.verify_checksums_before_ingest = true;
  const uint64_t replaced = ApproximateBytesOf(db_.get(), ReplicaBegin(snapshot.replica()),
                                               ReplicaEnd(snapshot.replica()));
  const rocksdb::Status status = db_->IngestExternalFile(snapshot.paths(), options);
  if (!status.ok()) {
    return StatusFromRocks(status, "install a snapshot");
  }
  if (replaced >= kReplacedBytesMin) {
    NoteRemovals(snapshot.replica(), kAllRemoved);
  }
  // RocksDB flushed what was in memory of the replica: it would lie above the files.
  marks_->Durable(snapshot.replica(), snapshot.meta().applied_index());
  return absl::OkStatus();
}

}  // namespace quorate
