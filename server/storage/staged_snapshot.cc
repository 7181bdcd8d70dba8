#include "server/storage/staged_snapshot.h"

#include <fmt/format.h>
#include <rocksdb/env.h>

#include <utility>

#include "common/status_macros.h"
#include "server/storage/byte_codec.h"
#include "server/storage/key_format.h"
#include "server/storage/value_record.h"

namespace quorate {
namespace {

absl::Status InvalidSnapshot(std::string_view why) {
  return absl::DataLossError(fmt::format("invalid snapshot: {}", why));
}

}  // namespace

StagedSnapshot::StagedSnapshot(const rocksdb::Options& options, std::string prefix,
                               ReplicaId replica, DiskSpace* space)
    : options_(options),
      prefix_(std::move(prefix)),
      replica_(replica),
      space_(space),
      writer_(rocksdb::EnvOptions(options), options),
      range_begin_(ReplicaBegin(replica)) {}

StagedSnapshot::~StagedSnapshot() {
  for (const std::string& path : paths_) {
    (void)options_.env->DeleteFile(path);
  }
}

absl::Status StagedSnapshot::Begin() {
  paths_.push_back(fmt::format("{}-{}.sst", prefix_, paths_.size()));
  return StatusFromRocks(writer_.Open(paths_.back()), "begin a snapshot's file");
}

absl::Status StagedSnapshot::FinishFile(std::string_view range_end) {
  // This deletes the replica's old records but not those in this file: they share its sequence
  // number, and a deletion covers only lower ones.
  const rocksdb::Status status = writer_.DeleteRange(range_begin_, ToSlice(range_end));
  range_begin_ = range_end;
  finished_bytes_ += writer_.FileSize();
  return StatusFromRocks(status.ok() ? writer_.Finish() : status, "finish a snapshot's file");
}

absl::Status StagedSnapshot::Add(std::string_view content) {
  if (space_ != nullptr) {
    RETURN_IF_ERROR(space_->CheckSnapshotFits(replica_, finished_bytes_ + writer_.FileSize(),
                                              pending_.size() + content.size()));
  }
  checksum_.Update(content);
  pending_.append(content);
  size_t read = 0;
  while (true) {
    ByteReader reader(std::string_view(pending_).substr(read));
    uint64_t kind = 0;
    std::string_view suffix;
    std::string_view value;
    if (!reader.Read<1>(&kind) || !reader.ReadLengthPrefixed(&suffix) ||
        !reader.ReadLengthPrefixed(&value)) {
      break;  // the record continues in the next chunk; kRecordBytesMax catches a bad length
    }
    RETURN_IF_ERROR(AddRecord(kind, suffix, value));
    read = pending_.size() - reader.rest().size();
  }
  pending_.erase(0, read);
  return pending_.size() > kRecordBytesMax ? InvalidSnapshot("a record is too long")
                                           : absl::OkStatus();
}

absl::Status StagedSnapshot::AddRecord(uint64_t kind, std::string_view suffix,
                                       std::string_view content) {
  const auto known = static_cast<RecordKind>(kind);
  const std::string key = RecordKey(replica_, known, suffix);
  if (known == RecordKind::kData) {
    RETURN_IF_ERROR(DecodeValueRecord(content).status());
    return Write(key, content);
  }
  if (known == RecordKind::kExpiry) {
    return Write(key, content);
  }
  if (known != RecordKind::kMeta && known != RecordKind::kChanges && known != RecordKind::kDedup) {
    return InvalidSnapshot(fmt::format("a record of unknown kind {}", kind));
  }
  std::string sealed(content);
  if (known == RecordKind::kMeta && suffix == kReplicaMetaName) {
    has_meta_ = meta_.ParseFromArray(content.data(), static_cast<int>(content.size()));
    if (!has_meta_) {
      return InvalidSnapshot("the replica's own record cannot be read");
    }
    meta_.set_installed(true);
    sealed = meta_.SerializeAsString();
  }
  AppendChecksum(&sealed, replica_.value());
  return Write(key, sealed);
}

absl::Status StagedSnapshot::Write(std::string_view key, std::string_view value) {
  if (key <= last_key_) {
    return InvalidSnapshot("its records are out of order");
  }
  last_key_ = key;
  if (writer_.FileSize() >= options_.target_file_size_base) {
    absl::Status status = FinishFile(key);
    if (status = status.ok() ? Begin() : status; !status.ok()) {
      return status;
    }
  }
  return StatusFromRocks(writer_.Put(ToSlice(key), ToSlice(value)), "write a snapshot's file");
}

absl::Status StagedSnapshot::Finish(uint64_t stream_checksum) {
  if (stream_checksum != checksum_.Value()) {
    return InvalidSnapshot("its checksum does not match");
  }
  if (!pending_.empty()) {
    return InvalidSnapshot("it ends within a record");
  }
  if (!has_meta_) {
    return InvalidSnapshot("the replica's own record is missing");
  }
  return FinishFile(ReplicaEnd(replica_));
}

}  // namespace quorate
