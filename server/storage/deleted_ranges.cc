#include "server/storage/deleted_ranges.h"

#include <rocksdb/db.h>

#include <algorithm>
#include <utility>

#include "common/random.h"
#include "server/storage/data_store.h"
#include "server/storage/key_format.h"
#include "server/storage/rocks.h"
#include "server/storage/rocks_metrics.h"

namespace quorate {
namespace {

using LiveFiles = std::vector<rocksdb::LiveFileMetaData>;

constexpr size_t kProbedFilesMax = 256;
constexpr size_t kDeletedRangesMax = 8;
// A range reaches over at most this many files to either side, since finding its ends reads it.
constexpr size_t kFilesAroundProbeMax = 16;

bool HasTombstones(rocksdb::DB* db, const LiveFiles& files) {
  return ReadRocksProperty(db, rocksdb::DB::Properties::kNumDeletesActiveMemTable) > 0 ||
         std::ranges::any_of(files, [](const auto& file) { return file.num_deletions > 0; });
}

// Narrows the range to what lies between the live neighbours of `key`. Returns false if it is live.
bool NarrowToDeleted(rocksdb::DB* db, const std::string& key, DeletedRange* range) {
  const rocksdb::Slice lower_bound = range->begin;
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  options.iterate_lower_bound = &lower_bound;
  RangeIterator it(db, range->end, options);
  if (it.Seek(key); it->Valid()) {
    range->end = it.key();
  }
  if (range->end == key || !it->status().ok()) {
    return false;
  }
  if (it->SeekForPrev(key); it->Valid()) {
    range->begin = std::string(it.key()) + '\0';
  }
  return it->status().ok();
}

uint64_t RecordsOfFilesOver(const DeletedRange& range, const LiveFiles& files) {
  uint64_t records = 0;
  for (const rocksdb::LiveFileMetaData& file : files) {
    const bool overlaps = file.smallestkey < range.end && range.begin <= file.largestkey;
    records += overlaps ? file.num_entries : 0;
  }
  return records;
}

}  // namespace

std::vector<DeletedRange> FindDeletedRanges(const DataStore& data, DeletedRangeSearch search) {
  rocksdb::DB* const db = data.rocks();
  LiveFiles files;
  db->GetLiveFilesMetaData(&files);
  if (!HasTombstones(db, files)) {
    return {};
  }
  std::ranges::sort(files, {}, &rocksdb::LiveFileMetaData::smallestkey);
  const auto replicas = data.ListReplicas().value_or(std::vector<ReplicaId>());
  std::vector<DeletedRange> ranges;
  std::string reached;
  const size_t stride = (files.size() / kProbedFilesMax) + 1;
  for (size_t i = SeededRandom(search.seed).Next() % stride;
       i < files.size() && ranges.size() < kDeletedRangesMax; i += stride) {
    const std::string& key = files[i].smallestkey;
    const auto parsed = ParseRecordKey(key);
    if (key < reached || !parsed || !std::ranges::binary_search(replicas, parsed->replica) ||
        (parsed->kind != RecordKind::kData && parsed->kind != RecordKind::kDedup)) {
      continue;
    }
    DeletedRange range{
        .replica = parsed->replica,
        .begin = std::max({reached, RecordKey(parsed->replica, parsed->kind, ""),
                           files[i - std::min(i, kFilesAroundProbeMax)].smallestkey}),
        .end = RecordKindEnd(parsed->replica, parsed->kind)};
    if (i + kFilesAroundProbeMax < files.size()) {
      range.end = std::min(range.end, files[i + kFilesAroundProbeMax].smallestkey);
    }
    if (!NarrowToDeleted(db, key, &range)) {
      continue;
    }
    reached = range.end;
    if (ApproximateBytesOf(db, range.begin, range.end) >= search.bytes_min) {
      range.deletions = parsed->kind == RecordKind::kData ? RecordsOfFilesOver(range, files) : 0;
      ranges.push_back(std::move(range));
    }
  }
  return ranges;
}

}  // namespace quorate
