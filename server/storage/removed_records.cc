#include "server/storage/removed_records.h"

#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/metadata.h>
#include <rocksdb/sst_file_writer.h>

#include <algorithm>
#include <iterator>
#include <ranges>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "server/storage/data_store.h"
#include "server/storage/disk_space.h"
#include "server/storage/key_format.h"
#include "server/storage/log_store.h"
#include "server/storage/rocks.h"
#include "server/storage/rocks_metrics.h"

namespace quorate {
namespace {

// Erases a range between two replicas. RocksDB skips one in which no file has a record or a range
// deletion, so most neighbours are not rewritten.
absl::Status EraseGap(const std::string& begin, const std::string& end, rocksdb::DB* db,
                      DiskSpace* space) {
  const auto version = [db] {
    return ReadRocksProperty(db, rocksdb::DB::Properties::kCurrentSuperVersionNumber);
  };
  // The second pass tells whether the first has left something.
  for (int pass = 0; pass < 2; ++pass) {
    const uint64_t before = version();
    RETURN_IF_ERROR(begin < end ? space->Compact(DiskSpace::Store::kData, begin, end)
                                : absl::OkStatus());
    if (version() == before) {
      return absl::OkStatus();
    }
  }
  // Those are range deletions, whose bounds can be users' keys. RocksDB 7 drops them only in its
  // last level, and compacts down to there only if the range includes something of that level.
  rocksdb::ColumnFamilyMetaData store;
  db->GetColumnFamilyMetaData(&store);
  for (const rocksdb::LevelMetaData& level : store.levels | std::views::reverse) {
    if (!level.files.empty()) {
      const auto& nearest = *std::ranges::find_if(
          level.files.begin(), level.files.end() - 1,
          [&begin](const rocksdb::SstFileMetaData& file) { return file.largestkey >= begin; });
      return space->Compact(DiskSpace::Store::kData, std::min(begin, nearest.smallestkey),
                            std::max(end, nearest.largestkey));
    }
  }
  return absl::OkStatus();
}

// Small replicas share their files, so their tables are compacted together.
absl::Status EraseEvictedAnswers(const std::set<ReplicaId>& replicas, rocksdb::DB* db,
                                 DiskSpace* space) {
  const uint64_t joined_bytes_max = 4 * db->GetOptions().target_file_size_base;
  const auto end_of = [](ReplicaId each) { return RecordKindEnd(each, RecordKind::kDedup); };
  for (auto next = replicas.begin(); next != replicas.end();) {
    const std::string begin = DedupKey(*next, 0);
    next = std::find_if(std::next(next), replicas.end(), [&](ReplicaId each) {
      return ApproximateBytesOf(db, begin, end_of(each)) > joined_bytes_max;
    });
    RETURN_IF_ERROR(space->Compact(DiskSpace::Store::kData, begin, end_of(*std::prev(next))));
  }
  return absl::OkStatus();
}

absl::Status EraseFromDataFiles(const SharedRecords& shared, DataStore* data, DiskSpace* space) {
  RETURN_IF_ERROR(data->Flush());
  ASSIGN_OR_RETURN(const std::vector<ReplicaId> replicas, data->ListReplicas());
  std::string behind = ReplicaEnd(kStoreRecords);
  for (const ReplicaId replica : replicas) {
    // A compaction includes its end, and a snapshot's range deletion begins at ReplicaBegin.
    const std::string before = ReplicaBegin(ReplicaId(replica.value() - 1)) + '\xff';
    RETURN_IF_ERROR(
        EraseGap(std::exchange(behind, ReplicaEnd(replica)), before, data->rocks(), space));
    if (replica >= shared.first_replica) {
      RETURN_IF_ERROR(space->Compact(DiskSpace::Store::kData, ReplicaBegin(replica), behind));
    }
  }
  RETURN_IF_ERROR(EraseGap(behind, std::string(kRecordPrefixSize, '\xff'), data->rocks(), space));
  return EraseEvictedAnswers(shared.answers_in, data->rocks(), space);
}

// The file has only a tombstone behind all records, so one that a crash leaves does no harm.
absl::Status AddAndDeleteFile(rocksdb::DB* db, size_t key_bytes) {
  const rocksdb::Options options = db->GetOptions();
  const std::string padding(key_bytes, '\xff');
  const rocksdb::Slice key(padding);
  const std::string path = db->GetName() + "/padding";
  rocksdb::SstFileWriter writer(rocksdb::EnvOptions(options), options);
  rocksdb::Status status = writer.Open(path);
  status = status.ok() ? writer.Delete(key) : status;
  status = status.ok() ? writer.Finish() : status;
  status = status.ok() ? db->IngestExternalFile({path}, {}) : status;
  options.env->DeleteFile(path).PermitUncheckedError();
  if (status.ok()) {
    status = rocksdb::DeleteFilesInRange(db, db->DefaultColumnFamily(), &key, &key);
  }
  return StatusFromRocks(status, "begin a new MANIFEST");
}

// The MANIFEST names the first and last key of every file that there ever was. RocksDB begins a new
// one only at the first change after it has outgrown its limit, which is fixed while the store is
// open. A file whose key is that long makes it do so. The new MANIFEST still names that file, so
// one more change replaces it with a small one.
absl::Status BeginNewManifest(rocksdb::DB* db) {
  RETURN_IF_ERROR(AddAndDeleteFile(db, db->GetOptions().max_manifest_file_size / 2));
  return AddAndDeleteFile(db, kRecordPrefixSize);
}

std::vector<rocksdb::BlobMetaData> BlobFilesOf(rocksdb::DB* db) {
  rocksdb::ColumnFamilyMetaData store;
  db->GetColumnFamilyMetaData(&store);
  return std::move(store.blob_files);
}

absl::Status RewriteLogStore(rocksdb::DB* db, DiskSpace* space) {
  rocksdb::FlushOptions flush;
  flush.allow_write_stall = true;  // else it waits for compactions, which may not fit the disk
  RETURN_IF_ERROR(StatusFromRocks(db->Flush(flush), "flush the log store"));
  uint64_t last_old = 0;
  for (const rocksdb::BlobMetaData& blob : BlobFilesOf(db)) {
    last_old = std::max(last_old, blob.blob_file_number);
  }
  RETURN_IF_ERROR(space->Compact(DiskSpace::Store::kLog, "", ""));
  // That skips what RocksDB's own compactions write meanwhile, and they move only some blobs.
  const bool is_left = std::ranges::any_of(BlobFilesOf(db), [last_old](const auto& blob) {
    return blob.blob_file_number <= last_old && blob.garbage_blob_count > 0;
  });
  return is_left ? absl::UnavailableError("an old file of the log store is still in use")
                 : absl::OkStatus();
}

}  // namespace

bool HasEntriesThrough(const LogStore& log, GroupId group, raft::LogIndex last) {
  RangeIterator entries(log.rocks(), LogEntryKey(group, last.Next()), rocksdb::ReadOptions());
  entries.Seek(LogEntryKey(group, raft::LogIndex()));
  return entries->Valid() || !entries->status().ok();
}

uint64_t MarkRemovals(const DataStore& data) { return data.rocks()->GetLatestSequenceNumber(); }

absl::Status EraseRemovedRecords(uint64_t mark, const SharedRecords& shared, DataStore* data,
                                 const LogStore& log, DiskSpace* space) {
  RETURN_IF_ERROR(log.Health());
  // The flushes could fill the disk, and the reclaimer needs the loop to make room.
  if (space->state().level != DiskLevel::kHasRoom) {
    return absl::ResourceExhaustedError("the disk is short of space");
  }
  const uint64_t oldest =
      ReadRocksProperty(data->rocks(), rocksdb::DB::Properties::kOldestSnapshotSequence);
  if (oldest != 0 && oldest < mark) {
    return absl::UnavailableError("a backup, copy or scan that began earlier is still reading");
  }
  RETURN_IF_ERROR(EraseFromDataFiles(shared, data, space));
  RETURN_IF_ERROR(BeginNewManifest(data->rocks()));
  return RewriteLogStore(log.rocks(), space);
}

}  // namespace quorate
