#include "server/storage/space_reclaimer.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "server/runtime/log.h"
#include "server/storage/data_store.h"
#include "server/storage/deleted_ranges.h"
#include "server/storage/key_format.h"
#include "server/storage/log_store.h"
#include "server/storage/rocks.h"
#include "server/storage/rocks_metrics.h"

namespace quorate {
namespace {

constexpr int kRestPerWork = 9;
constexpr Duration kRestWithoutSpaceMax = std::chrono::seconds(10);
// A Redis queue counts as draining for this long after a deleted range was last found in it.
constexpr Duration kDrainsFor = std::chrono::seconds(10);
constexpr Duration kRestWhileDrainingMin = std::chrono::milliseconds(250);
// The changes of many partitions add up, though values lie between them.
constexpr uint64_t kChangesGainMin = uint64_t{256} << 10;
constexpr int kPollsUnflushedMax = 4;
// RocksDB soon compacts by itself a log store that gets more records between two full polls.
constexpr uint64_t kIdleLogRecords = 60'000;
// A replica is compacted once it has deleted one of this many parts of its keys.
constexpr uint64_t kParts = 5;
constexpr uint64_t kUrgentParts = 50;
// Estimating its gain reads no more keys than that needs, or this many if that is more.
constexpr uint64_t kEstimateKeysMin = 1024;
// Merged ranges stay below this size, so that compacting a large store needs little free space.
constexpr uint64_t kJoinedBytesMax = uint64_t{1} << 30;

std::string ValuesBegin(ReplicaId replica) { return DataKey(replica, ""); }
std::string ValuesEnd(ReplicaId replica) { return RecordKindEnd(replica, RecordKind::kData); }

// Kept changes and the like are no garbage while the replica lives, however few values it has.
std::pair<std::string, std::string> RangeOfDeletions(ReplicaId replica, uint64_t values) {
  return values >= DataStore::kAllRemoved ? std::pair(ReplicaBegin(replica), ReplicaEnd(replica))
                                          : std::pair(ValuesBegin(replica), ValuesEnd(replica));
}

bool HasSnapshotBefore(rocksdb::DB* db, uint64_t sequence) {
  const uint64_t oldest = ReadRocksProperty(db, rocksdb::DB::Properties::kOldestSnapshotSequence);
  return oldest != 0 && oldest < sequence;
}

uint64_t MemoryBytesOf(rocksdb::DB* db) {
  return ReadRocksProperty(db, rocksdb::DB::Properties::kCurSizeAllMemTables);
}

// What is in the log store's memory is in its write-ahead files too.
uint64_t HeldBytesOf(rocksdb::DB* db) {
  return ReadRocksProperty(db, rocksdb::DB::Properties::kLiveSstFilesSize) +
         ReadRocksProperty(db, rocksdb::DB::Properties::kLiveBlobFileSize) + MemoryBytesOf(db);
}

bool IsRedis(DataStore& data, ReplicaId replica) {
  const auto meta = data.ReadMeta(data.Snapshot(), replica);
  return meta.ok() && meta->last_effects() != 0;
}

// Returns how many deletions it has dealt with, for each replica of which it has compacted a range.
std::map<ReplicaId, uint64_t> CompactDeletedRanges(const SpaceReclaimer::Parts& parts) {
  constexpr uint64_t kRangeBytesMinOfLargeDisk = uint64_t{32} << 20;
  const DeletedRangeSearch search{
      .bytes_min = std::min(parts.space->KeptLogBytesMax() / 4, kRangeBytesMinOfLargeDisk),
      .seed = static_cast<uint64_t>(parts.clock->Now().time_since_epoch().count())};
  std::map<ReplicaId, uint64_t> compacted;
  for (const DeletedRange& range : FindDeletedRanges(*parts.data, search)) {
    const uint64_t before = HeldBytesOf(parts.data->rocks());
    absl::Status status = parts.space->Compact(DiskSpace::Store::kData, range.begin, range.end);
    if (absl::IsResourceExhausted(status)) {  // pops may have taken the room that it counted on
      status = parts.space->Compact(DiskSpace::Store::kData, range.begin, range.end);
    }
    LogInfo("space_reclaimer/compacted", {{"store", "data"},
                                          {"replica", range.replica.value()},
                                          {"bytes_before", before},
                                          {"bytes_after", HeldBytesOf(parts.data->rocks())},
                                          {"result", status.ToString()}});
    if (!status.ok()) {
      return {};
    }
    compacted[range.replica] += range.deletions;
  }
  return compacted;
}

}  // namespace

SpaceReclaimer::SpaceReclaimer(Parts parts)
    : parts_(std::move(parts)), next_full_poll_(parts_.clock->Now() + kFullPollInterval) {
  poller_.StartAt(parts_.loop, parts_.clock->Now() + kPollInterval, [this] { return Poll(); });
}

PeriodicTask::NextRun SpaceReclaimer::Poll() {
  if (stopped_) {
    return std::nullopt;
  }
  const MonotonicTime begun = parts_.clock->Now();
  is_urgent_ = parts_.space->NeedsSpace();
  const bool is_due = begun >= next_full_poll_;
  if (is_due || is_urgent_) {
    FlushOldData();
    CompactLog();
  }
  std::map<ReplicaId, uint64_t> compacted;
  if (is_urgent_ && !HasSnapshotBefore(parts_.data->rocks(), data_sequence_)) {
    compacted = CompactDeletedRanges(parts_);
  }
  for (const auto& [replica, values] : parts_.data->TakeRemovals()) {
    deletions_[replica].values += values;
  }
  for (const auto& [replica, values] : compacted) {
    if (IsRedis(*parts_.data, replica)) {
      drains_until_ = parts_.clock->Now() + kDrainsFor;
    }
    if (Deletions& left = deletions_[replica]; values > 0 && left.values < DataStore::kAllRemoved) {
      left = {.values = left.values - std::min(left.values, values)};
    }
  }
  // A queue's consumers would run out of room long before a whole replica is compacted.
  if (is_due || (is_urgent_ && compacted.empty())) {
    CompactInherited();
    CompactReplicas(/*thorough=*/true);
    next_full_poll_ = parts_.clock->Now() + kFullPollInterval;
  } else if (compacted.empty()) {
    CompactReplicas(/*thorough=*/false);
  }
  CompactDroppedChanges();
  const MonotonicTime now = parts_.clock->Now();
  const Duration work = now - begun;
  const Duration rest_max = !parts_.space->NeedsSpace() ? Duration::max()
                            : is_urgent_                ? work
                                                        : std::max(work, kRestWithoutSpaceMax);
  // Pops fill the log store with garbage, and then wait for the next poll.
  if (begun < drains_until_ && parts_.space->NeedsSpace()) {
    return now + std::clamp(work, kRestWhileDrainingMin, kPollInterval);
  }
  return now + std::max(kPollInterval, std::min(kRestPerWork * work, rest_max));
}

void SpaceReclaimer::FlushOldData() {
  const uint64_t bytes = MemoryBytesOf(parts_.data->rocks());
  const bool was_flushed = bytes < std::exchange(memory_bytes_, bytes);
  polls_unflushed_ = was_flushed || bytes < kGainMin ? 0 : polls_unflushed_ + 1;
  if (polls_unflushed_ >= kPollsUnflushedMax) {
    (void)parts_.data->Flush();  // a failure is the next write's, too
  }
}

std::vector<SpaceReclaimer::Span> SpaceReclaimer::InheritedSpans() const {
  rocksdb::DB* const db = parts_.data->rocks();
  std::map<std::string, std::string> sums;
  const auto replicas = parts_.data->ListReplicas();
  if (!replicas.ok() ||
      !db->GetMapProperty(rocksdb::DB::Properties::kAggregatedTableProperties, &sums)) {
    return {};
  }
  const bool has_lost_much = std::strtod(sums["num_deletions"].c_str(), nullptr) >
                             std::strtod(sums["num_entries"].c_str(), nullptr) / 4;
  std::vector<Span> spans;
  const auto add = [&](const std::string& begin, const std::string& end, uint64_t share) {
    AddSpan({.begin = begin, .end = end, .gain = ApproximateBytesOf(db, begin, end) / share},
            &spans);
  };
  // Between replicas lie those that were destroyed.
  std::string behind = ReplicaEnd(kStoreRecords);
  for (const ReplicaId replica : *replicas) {
    add(std::exchange(behind, ReplicaEnd(replica)), ReplicaBegin(replica), 1);
    if (has_lost_much) {
      add(ValuesBegin(replica), ValuesEnd(replica), 2);
    }
  }
  add(behind, std::string(kRecordPrefixSize, '\xff'), 1);
  return spans;
}

void SpaceReclaimer::CompactInherited() {
  if (!inherited_) {
    inherited_ = InheritedSpans();
  }
  std::erase_if(*inherited_, [this](const Span& span) {
    return span.gain < GainMin() || Compact(parts_.data->rocks(), span);
  });
}

void SpaceReclaimer::AddSpan(Span span, std::vector<Span>* spans) const {
  if (span.gain == 0 || stopped_) {
    return;
  }
  rocksdb::DB* const db = parts_.data->rocks();
  span.bytes = ApproximateBytesOf(db, span.begin, span.end);
  if (!spans->empty()) {
    Span& last = spans->back();
    // Only what is new: an estimate takes a step for each key in memory.
    const uint64_t bytes = last.bytes + ApproximateBytesOf(db, last.end, span.end);
    if (bytes <= kJoinedBytesMax && last.gain + span.gain >= bytes / 5) {
      last = {.begin = last.begin, .end = span.end, .bytes = bytes, .gain = last.gain + span.gain};
      return;
    }
  }
  spans->push_back(std::move(span));
}

uint64_t SpaceReclaimer::GainOf(ReplicaId replica, Deletions* deletions) const {
  const auto [begin, end] = RangeOfDeletions(replica, deletions->values);
  const uint64_t held = ApproximateBytesOf(parts_.data->rocks(), begin, end);
  const uint64_t parts = is_urgent_ ? kUrgentParts : kParts;
  const uint64_t keys_max = std::max((parts - 1) * deletions->values, kEstimateKeysMin);
  const auto left = parts_.data->Sample(replica, {.keys_max = keys_max, .cancelled = &stopped_});
  deletions->estimated_at = deletions->values;
  deletions->estimated_urgently = is_urgent_;
  deletions->sequence = parts_.data->rocks()->GetLatestSequenceNumber();
  if (!left.ok() || !left->exact) {
    return 0;
  }
  const double lost =
      static_cast<double>(deletions->values) / static_cast<double>(deletions->values + left->keys);
  const uint64_t by_keys = lost * static_cast<double>(parts) < 1
                               ? 0
                               : static_cast<uint64_t>(lost * static_cast<double>(held));
  // Keys that come and go count each time, though RocksDB may have dropped them long since. Files
  // are compressed, so this is no bound on what stays; but it is rarely less than a tenth.
  const uint64_t most = held - std::min(held, left->bytes / 10);
  return std::min(most, std::max(by_keys, held / 2 > left->bytes ? held - left->bytes : 0));
}

void SpaceReclaimer::CompactReplicas(bool thorough) {
  rocksdb::DB* const db = parts_.data->rocks();
  std::vector<Span> spans;
  for (auto& [replica, deletions] : deletions_) {
    const bool has_grown =
        deletions.values >= deletions.estimated_at + (deletions.estimated_at + 3) / 4;
    const bool slows_scans =
        deletions.values >= kTombstonesMany && deletions.values < DataStore::kAllRemoved;
    const bool is_awaited =
        deletions.values >= DataStore::kAllRemoved && parts_.space->IsOverHalfFull();
    if (!thorough && !(has_grown && (slows_scans || is_awaited))) {
      continue;
    }
    if ((has_grown || (is_urgent_ && !deletions.estimated_urgently)) && !stopped_) {
      deletions.gain = GainOf(replica, &deletions);
    }
    if ((thorough || is_awaited) && HasSnapshotBefore(db, deletions.sequence)) {
      continue;
    }
    const auto [begin, end] = RangeOfDeletions(replica, deletions.values);
    // Nothing else is freed while a whole replica is rewritten, so a small gain must wait.
    if (parts_.clock->Now() < drains_until_ && IsRedis(*parts_.data, replica) &&
        deletions.gain < ApproximateBytesOf(db, begin, end) / kParts) {
      continue;
    }
    AddSpan({.begin = begin, .end = end, .gain = deletions.gain}, &spans);
  }
  for (const Span& span : spans) {
    if ((span.gain >= GainMin() || !thorough) && Compact(db, span)) {
      std::erase_if(deletions_, [&span](const auto& entry) {
        const std::string begin = ValuesBegin(entry.first);
        return begin >= span.begin && begin < span.end;
      });
    }
  }
  // Else every replica that ever was here would be remembered.
  std::erase_if(deletions_, [db, thorough](const auto& entry) {
    return thorough && entry.second.values >= DataStore::kAllRemoved &&
           ApproximateBytesOf(db, ReplicaBegin(entry.first), ReplicaEnd(entry.first)) == 0;
  });
}

uint64_t SpaceReclaimer::GainMin() const {
  return std::min(kGainMin, parts_.space->KeptLogBytesMax() / 2);
}

void SpaceReclaimer::CompactDroppedChanges() {
  DataStore& data = *parts_.data;
  // A snapshot that lasts may still hold them.
  const uint64_t last_poll = std::exchange(data_sequence_, data.rocks()->GetLatestSequenceNumber());
  if (!parts_.space->NeedsSpace() || HasSnapshotBefore(data.rocks(), last_poll)) {
    return;
  }
  std::vector<Span> spans;
  for (const ReplicaId replica : data.ListReplicas().value_or(std::vector<ReplicaId>())) {
    if (data.ApproximateChangeBytes(replica) == 0) {
      continue;
    }
    if (const auto meta = data.ReadMeta(data.Snapshot(), replica); meta.ok()) {
      // From the bare prefix, the estimate may count each file's last block before the changes.
      const std::string begin = ChangesKey(replica, 0);
      const std::string end = ChangesKey(
          replica, meta->has_history() ? meta->history().after_stamp() : meta->last_stamp());
      AddSpan({.begin = begin, .end = end, .gain = ApproximateBytesOf(data.rocks(), begin, end)},
              &spans);
    }
  }
  for (const Span& span : spans) {
    if (!stopped_ && span.gain >= std::min(GainMin(), kChangesGainMin)) {
      Compact(data.rocks(), span);
    }
  }
}

void SpaceReclaimer::CompactLog() {
  rocksdb::DB* const db = parts_.log->rocks();
  const uint64_t sequence = db->GetLatestSequenceNumber();
  const bool is_idle = sequence - std::exchange(log_sequence_, sequence) < kIdleLogRecords;
  const uint64_t held = HeldBytesOf(db);
  const uint64_t needed = parts_.log->EntryBytes();
  if ((is_idle || is_urgent_) && held > 2 * needed + log_excess_ + GainMin() &&
      parts_.log->Health().ok() && Compact(db, {.bytes = held, .gain = held - needed})) {
    const uint64_t left = HeldBytesOf(db);
    // Entries that came meanwhile are no overhead, and a full disk cannot afford to keep as many.
    const bool is_unknown = parts_.space->state().level != DiskLevel::kHasRoom &&
                            db->GetLatestSequenceNumber() != sequence;
    log_excess_ = is_unknown ? 0 : left - std::min(left, parts_.log->EntryBytes());
  }
}

bool SpaceReclaimer::Compact(rocksdb::DB* db, const Span& span) {
  const uint64_t before = HeldBytesOf(db);
  const bool is_log = db == parts_.log->rocks();
  // The first try counts on the gain, and the next takes the slow way that needs less room.
  const absl::Status status =
      parts_.space->Compact(is_log ? DiskSpace::Store::kLog : DiskSpace::Store::kData, span.begin,
                            span.end, is_log || lacked_room_ ? 0 : span.gain);
  lacked_room_ = is_log ? lacked_room_ : !status.ok();
  is_urgent_ = is_urgent_ && (status.ok() || is_log);
  if (absl::IsResourceExhausted(status)) {
    LogInfo("space_reclaimer/lacks_room",
            {{"gain_bytes", span.gain}, {"needs_free_bytes", span.bytes}});
    return false;
  }
  LogInfo("space_reclaimer/compacted", {{"store", is_log ? "log" : "data"},
                                        {"bytes_before", before},
                                        {"bytes_after", HeldBytesOf(db)},
                                        {"result", status.ToString()}});
  return status.ok();
}

}  // namespace quorate
