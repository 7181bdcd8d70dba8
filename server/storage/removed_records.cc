#include "server/storage/removed_records.h"

#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/metadata.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>
#include <rocksdb/sst_file_writer.h>

#include <algorithm>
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

// Returns whether a file has a record or a tombstone in the range, though a range deletion hides
// it. Most ranges between two replicas never had any, and their neighbours need no rewriting.
bool HasHiddenRecords(rocksdb::DB* db, const std::string& begin, const std::string& end) {
  rocksdb::ReadOptions options;
  options.ignore_range_deletions = true;
  options.fill_cache = false;
  options.max_skippable_internal_keys = 1;
  RangeIterator it(db, end, options);
  // Only this counter reveals a single tombstone.
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount);
  const uint64_t skipped = rocksdb::get_perf_context()->internal_delete_skipped_count;
  it.Seek(begin);
  StopPerfCounting();
  return it->Valid() || !it->status().ok() ||
         rocksdb::get_perf_context()->internal_delete_skipped_count != skipped;
}

absl::Status EraseFromDataFiles(ReplicaId first_shared, DataStore* data, DiskSpace* space) {
  RETURN_IF_ERROR(data->Flush());
  ASSIGN_OR_RETURN(const std::vector<ReplicaId> replicas, data->ListReplicas());
  const auto erase = [data, space](const std::string& begin, const std::string& end) {
    return begin < end && HasHiddenRecords(data->rocks(), begin, end)
               ? space->Compact(DiskSpace::Store::kData, begin, end)
               : absl::OkStatus();
  };
  std::string behind = ReplicaEnd(kStoreRecords);
  for (const ReplicaId replica : replicas) {
    RETURN_IF_ERROR(erase(std::exchange(behind, ReplicaEnd(replica)), ReplicaBegin(replica)));
    if (replica >= first_shared) {
      RETURN_IF_ERROR(space->Compact(DiskSpace::Store::kData, ReplicaBegin(replica), behind));
    }
  }
  return erase(behind, std::string(kRecordPrefixSize, '\xff'));
}

// The MANIFEST names the first and last key of every file that there ever was. RocksDB begins a new
// one only at the first change after it has outgrown its limit, which is fixed while the store is
// open. So this adds a file whose key is that long, and deletes it. The file has only a tombstone
// behind all records, so one that a crash leaves does no harm.
absl::Status BeginNewManifest(rocksdb::DB* db) {
  const rocksdb::Options options = db->GetOptions();
  const std::string padding(options.max_manifest_file_size / 2, '\xff');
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

uint64_t MarkRemovals(const DataStore& data) { return data.rocks()->GetLatestSequenceNumber(); }

absl::Status EraseRemovedRecords(uint64_t mark, ReplicaId first_shared, DataStore* data,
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
  RETURN_IF_ERROR(EraseFromDataFiles(first_shared, data, space));
  RETURN_IF_ERROR(BeginNewManifest(data->rocks()));
  return RewriteLogStore(log.rocks(), space);
}

}  // namespace quorate
