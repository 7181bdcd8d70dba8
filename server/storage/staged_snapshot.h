#ifndef SERVER_STORAGE_STAGED_SNAPSHOT_H_
#define SERVER_STORAGE_STAGED_SNAPSHOT_H_

#include <rocksdb/options.h>
#include <rocksdb/sst_file_writer.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "internal/v1/command.pb.h"
#include "raft/types.h"
#include "server/storage/disk_space.h"
#include "server/storage/replica_snapshot.h"

namespace quorate {

// Writes an incoming snapshot to SST files, which DataStore::InstallSnapshot ingests atomically.
// Each ends at the target file size, so that compacting one needs little free space. Each has a
// range deletion of the old records in its part of the replica. It sets ReplicaMeta.installed,
// because the replica's log may predate the snapshot. Files that are not installed are removed by
// the destructor, or at the next start.
//
// Created by DataStore::StageSnapshot, it must not outlive the store's env. It is not thread-safe,
// and blocks on the disk.
class StagedSnapshot {
 public:
  // The files' paths begin with `prefix`.
  StagedSnapshot(const rocksdb::Options& options, std::string prefix, ReplicaId replica,
                 DiskSpace* space);
  ~StagedSnapshot();
  StagedSnapshot(const StagedSnapshot&) = delete;
  StagedSnapshot& operator=(const StagedSnapshot&) = delete;

  // Call Begin, then Add for each chunk, then Finish. They return kDataLoss for an invalid stream
  // and kUnavailable for a disk error. After an error, the object can only be destroyed.
  absl::Status Begin();
  absl::Status Add(std::string_view content);
  absl::Status Finish(uint64_t stream_checksum);

  [[nodiscard]] ReplicaId replica() const { return replica_; }
  // Returns the snapshot's metadata, with its index and term. It is valid after Finish.
  [[nodiscard]] const internal::v1::ReplicaMeta& meta() const { return meta_; }
  [[nodiscard]] const std::vector<std::string>& paths() const { return paths_; }

 private:
  absl::Status AddRecord(uint64_t kind, std::string_view suffix, std::string_view content);
  absl::Status Write(std::string_view key, std::string_view value);
  absl::Status FinishFile(std::string_view range_end);

  // The longest record: a value of 16 MiB, or the answers to an atomic batch, with room to grow.
  static constexpr size_t kRecordBytesMax = size_t{64} << 20;

  const rocksdb::Options options_;
  const std::string prefix_;
  const ReplicaId replica_;
  DiskSpace* const space_;  // may be null
  rocksdb::SstFileWriter writer_;
  std::vector<std::string> paths_;  // the last one is being written
  std::string range_begin_;         // of that file
  uint64_t finished_bytes_ = 0;     // of the others
  StreamChecksum checksum_;
  std::string pending_;  // the start of a record whose end has not arrived
  std::string last_key_;
  internal::v1::ReplicaMeta meta_;
  bool has_meta_ = false;
};

}  // namespace quorate

#endif  // SERVER_STORAGE_STAGED_SNAPSHOT_H_
