#include "server/storage/disk_space.h"

#include <rocksdb/db.h>
#include <rocksdb/listener.h>
#include <rocksdb/sst_file_manager.h>
#include <rocksdb/version.h>
#include <algorithm>
#include <cstdlib>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "server/runtime/log.h"
#include "server/runtime/volume.h"
#include "server/storage/first_levels.h"
#include "server/storage/gap_partitioner.h"
#include "server/storage/key_format.h"
#include "server/storage/rocks.h"
#include "server/storage/rocks_metrics.h"

namespace quorate {
namespace {

// The units of room below which each DiskLevel from kLow on begins. It ends two units higher,
// but kExhausted also ends after kLastingAfter above its limit: only deletes can free more space.
constexpr std::array<int64_t, 3> kLevelUnits = {kDiskUnitsForCopies, 16, 4};
constexpr int64_t kRecoveryUnits = 2;
// The units that each Use must leave. A follower takes whatever an equally full leader has taken.
constexpr std::array<int64_t, 6> kUseUnits = {16, kDiskUnitsForSnapshots, 7, 4, 3, 2};
// Compact must leave half of the room, within these limits.
constexpr int64_t kWatchdogUnitsMin = 1;
constexpr int64_t kWatchdogUnitsMax = 6;
// Blob files may hold this many write buffers of truncated entries.
constexpr uint64_t kBlobGarbageBuffers = 32;
constexpr Duration kSnapshotRetryInterval = std::chrono::minutes(10);
// A replica lacks room once snapshots were refused for this long, without a gap of half that.
constexpr Duration kRefusalsLastFrom = std::chrono::seconds(10);
// A snapshot that fits, but could not be compacted, waits this long for a rebuild in its place.
constexpr Duration kRebuildAwaitedFor = std::chrono::seconds(30);
// A value may be in the log's two kinds of files, in the data and in the kept changes at once.
constexpr int64_t kCopiesOfValue = 4;
constexpr int64_t kCopiesInData = 2;
constexpr int64_t kWriteOverheadBytes = 256;
constexpr int64_t kMeasureEveryBytesMax = int64_t{64} << 20;
constexpr Duration kLastingAfter = std::chrono::seconds(4);
// Each limit that a full disk passes restarts that wait, but only so often, since it may hover
// there.
constexpr Duration kLastingRestartInterval = std::chrono::seconds(20);
constexpr Duration kRewriteRetriedWithin = std::chrono::seconds(2);
constexpr Duration kBallastInterval = std::chrono::minutes(1);
// RocksDB fails a store whose files exceed its limit, and only postpones a compaction that comes
// within a buffer of the limit. So both are raised by more than any disk holds.
constexpr uint64_t kBeyondAnyDisk = uint64_t{1} << 60;

// Scales the sizes so that one compaction reads about eight units at most. When space is short,
// compactions may have to wait, and writes must not wait for them: drops are writes too.
void ScaleOptions(uint64_t unit, bool is_short, bool uses_blobs, rocksdb::Options* options) {
  options->enable_blob_files &= uses_blobs;
  options->enable_blob_garbage_collection &= uses_blobs;
  options->write_buffer_size = std::min(options->write_buffer_size, unit);
  options->arena_block_size =
      std::clamp<size_t>(options->write_buffer_size >> 15 << 12, 1 << 12, 1 << 20);
  options->target_file_size_base = std::min(options->target_file_size_base, unit / 2);
  options->max_bytes_for_level_base = std::min(options->max_bytes_for_level_base, 2 * unit);
  options->max_compaction_bytes = std::min(25 * options->target_file_size_base, 3 * unit);
  options->manifest_preallocation_size = std::min(options->manifest_preallocation_size, unit / 4);
  if (is_short) {
    options->level0_slowdown_writes_trigger = options->level0_stop_writes_trigger = 1 << 30;
    options->soft_pending_compaction_bytes_limit = options->hard_pending_compaction_bytes_limit = 0;
  }
}

// Returns whether RocksDB is about to stall writes.
bool HasBacklog(rocksdb::DB* db, const rocksdb::Options& options) {
  std::string files;
  db->GetProperty(rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &files);
  return std::strtol(files.c_str(), nullptr, 10) >= options.level0_slowdown_writes_trigger - 4 ||
         ReadRocksProperty(db, rocksdb::DB::Properties::kNumImmutableMemTable) + 1 >=
             static_cast<uint64_t>(options.max_write_buffer_number);
}

// Returns the most that the running compactions may still write.
uint64_t BytesBeingCompacted(rocksdb::DB* db) {
  std::vector<rocksdb::LiveFileMetaData> files;
  if (ReadRocksProperty(db, rocksdb::DB::Properties::kNumRunningCompactions) > 0) {
    db->GetLiveFilesMetaData(&files);
  }
  uint64_t bytes = 0;
  for (const rocksdb::LiveFileMetaData& file : files) {
    bytes += file.being_compacted ? file.size : 0;
  }
  return bytes;
}

// Returns keys that divide the range into pieces of about this size, and then `end`. RocksDB's own
// pieces have no bound: they include all that lies below the gap between two files.
std::vector<std::string> EndsOfPieces(rocksdb::DB* db, const std::string& begin,
                                      const std::string& end, uint64_t piece_bytes) {
  std::vector<rocksdb::LiveFileMetaData> files;
  db->GetLiveFilesMetaData(&files);
  std::ranges::sort(files, {}, &rocksdb::LiveFileMetaData::largestkey);
  std::vector<std::string> ends;
  uint64_t bytes = 0;
  for (const rocksdb::LiveFileMetaData& file : files) {
    bytes += begin < file.largestkey && (end.empty() || file.largestkey < end) ? file.size : 0;
    if (bytes >= piece_bytes) {
      ends.push_back(file.largestkey);
      bytes = 0;
    }
  }
  ends.push_back(end);
  return ends;
}

// RocksDB keeps the output of a cancelled compaction for hours, unless it is made to look for it.
void DeleteStrayFiles(rocksdb::DB* db) {
  db->DisableFileDeletions().PermitUncheckedError();
  EnableFileDeletions(db);
}

uint64_t FileBytesOf(rocksdb::DB* data, ReplicaId replica) {
  const std::string begin = ReplicaBegin(replica);
  const std::string end = ReplicaEnd(replica);
  const rocksdb::Range range(begin, end);
  uint64_t bytes = 0;
  data->GetApproximateSizes(&range, 1, &bytes).PermitUncheckedError();
  return bytes;
}

// Unlike a level, it recovers at once: a lock must outlast the dip that a compaction causes.
TouchRoom TouchRoomOf(int64_t room, int64_t unit) {
  const auto fits = [&](DiskSpace::Use use) {
    return room >= unit * kUseUnits[static_cast<size_t>(use)];
  };
  return fits(DiskSpace::Use::kValue)     ? TouchRoom::kAny
         : fits(DiskSpace::Use::kRenewal) ? TouchRoom::kRenewalsOnly
                                          : TouchRoom::kNone;
}

int64_t CostOf(DiskSpace::Use use, size_t bytes) {
  return static_cast<int64_t>(bytes) *
         (use == DiskSpace::Use::kRewrite ? kCopiesInData : kCopiesOfValue);
}

}  // namespace

// Looks at the disk after each new file, because the output of Compact cannot be foreseen.
class DiskSpace::Watchdog final : public rocksdb::EventListener {
 public:
  explicit Watchdog(DiskSpace* space) : space_(space) {}

  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& /*file*/) override {
    if (space_->watchdog_bytes_ == 0) {
      return;
    }
    if (space_->IsOutOfRoom()) {
      space_->cancels_compaction_ = true;
    }
    space_->Refresh();
  }

 private:
  DiskSpace* const space_;
};

DiskSpace::DiskSpace(const Runtime& runtime, Options options)
    : runtime_(runtime),
      env_(runtime.env != nullptr ? runtime.env : rocksdb::Env::Default()),
      options_(std::move(options)) {
  has_ballast_ = true;
  DeleteBallast();
  if (const VolumeSpace space = SpaceOfVolume(env_, options_.folder); space.total_bytes != 0) {
    room_ = static_cast<int64_t>(space.free_bytes);
    unit_ = DiskUnitFor(
        static_cast<int64_t>(space.free_bytes + SizeOfDirectory(env_, options_.folder)));
    for (Tracked& store : stores_) {
      store.files.reset(rocksdb::NewSstFileManager(env_));
      store.files->SetCompactionBufferSize(kBeyondAnyDisk);
      store.files->SetMaxAllowedSpaceUsage(kBeyondAnyDisk);  // until the files have been counted
    }
  }
}

DiskSpace::~DiskSpace() = default;

void DiskSpace::Configure(Store store, rocksdb::Options* options) {
  Tracked& tracked = stores_[static_cast<size_t>(store)];
  tracked.configured = std::make_shared<const rocksdb::Options>(*options);
  if (unit_ != 0) {
    ScaleOptions(static_cast<uint64_t>(unit_), room_ < kLevelUnits[0] * unit_, uses_blobs_,
                 options);
#if ROCKSDB_MAJOR < 9  // later versions have no such option
    options->ignore_max_compaction_bytes_for_input = false;
#endif
    // RocksDB would preallocate up to two units for a new file, before the watchdog can look. The
    // log store goes on doing so, for the speed of its write-ahead files.
    options->allow_fallocate = store == Store::kLog;
    options->sst_partitioner_factory = std::make_shared<GapPartitionerFactory>();
    options->sst_file_manager = tracked.files;
    options->listeners.push_back(std::make_shared<Watchdog>(this));
    if (room_ > unit_ * kDiskUnitsInCapacity / 2) {
      tracked.files->SetMaxAllowedSpaceUsage(0);
    }
  }
}

void DiskSpace::Start(rocksdb::DB* log, rocksdb::DB* data) {
  stores_[static_cast<size_t>(Store::kLog)].db = log;
  stores_[static_cast<size_t>(Store::kData)].db = data;
  Measure();
}

void DiskSpace::Stop() { cancels_compaction_ = stopped_ = true; }

void DiskSpace::Refresh() {
  if (unit_ != 0 && !measure_scheduled_.exchange(true)) {
    runtime_.log_writer->Post([this] { Measure(); });
  }
}

void DiskSpace::Measure() {
  measure_scheduled_ = false;
  if (unit_ == 0) {
    return;
  }
  const int64_t taken = taken_;
  const int64_t applied = applied_;
  uint64_t in_memory = 0;
  uint64_t in_files = 0;
  bool has_backlog = false;
  bool stuck_changes = false;
  for (Tracked& store : stores_) {
    in_memory += ReadRocksProperty(store.db, rocksdb::DB::Properties::kCurSizeAllMemTables);
    // The file manager does not know the files of installed snapshots.
    in_files += std::max(store.files->GetTotalSize(),
                         ReadRocksProperty(store.db, rocksdb::DB::Properties::kLiveSstFilesSize));
    const bool is_behind = HasBacklog(store.db, *store.configured);
    const bool is_stuck = is_behind && BytesInFirstLevels(store.db) > CompactionBytesMax(store);
    stuck_changes |= store.stuck.exchange(is_stuck) != is_stuck;
    has_backlog = has_backlog || (is_behind && !is_stuck);
  }
  const VolumeSpace space = SpaceOfVolume(env_, options_.folder);
  if (space.total_bytes == 0) {
    return;
  }
  memtable_bytes_ = static_cast<int64_t>(in_memory);
  room_ = static_cast<int64_t>(space.free_bytes) - memtable_bytes_;
  capacity_ = static_cast<int64_t>(space.free_bytes + in_files);
  taken_before_ = taken + RoomOfCompactions();
  taken_ -= taken;
  applied_ -= applied;
  const bool was_short = state().level != DiskLevel::kHasRoom;
  const bool unit_changes = std::abs(DiskUnitFor(capacity_) - unit_) > unit_ / 4;
  unit_ = unit_changes ? DiskUnitFor(capacity_) : unit_.load();
  SetLevel(room_, unit_);
  LimitCompactions();
  const bool is_short = state().level != DiskLevel::kHasRoom;
  runtime_.pressure->SetBacklog(has_backlog && !is_short);
  if (state().level == DiskLevel::kExhausted) {
    DeleteBallast();
  } else if (const MonotonicTime now = runtime_.clock->Now();
             !is_short && !has_ballast_ && now >= next_ballast_at_) {
    next_ballast_at_ = now + kBallastInterval;
    runtime_.background->Post([this] { MakeBallast(); });
  }
  const bool used_blobs = uses_blobs_.exchange(HasRoomForBlobs());
  if ((unit_changes || stuck_changes || used_blobs != uses_blobs_ || is_short != was_short) &&
      !resize_scheduled_.exchange(true)) {
    runtime_.background->Post([this] { Resize(); });
  }
}

// A compaction was promised its room when it began. No later write may take that, not even a delete
// or a follower's append: the disk would fill, and the next write would fail its store.
int64_t DiskSpace::RoomOfCompactions() const {
  uint64_t bytes = 0;
  for (const Tracked& store : stores_) {
    bytes += IsOverHalfFull() && !store.forced ? BytesBeingCompacted(store.db) : 0;
  }
  return std::max<int64_t>(static_cast<int64_t>(bytes) - (kLevelUnits[2] * unit_), 0);
}

// A compaction may move all blobs, but RocksDB does not count them when it checks for room.
bool DiskSpace::HasRoomForBlobs() const {
  const Tracked& log = stores_[static_cast<size_t>(Store::kLog)];
  const int64_t units = kLevelUnits[0] + (uses_blobs_ ? 0 : kRecoveryUnits);
  return std::cmp_greater(
      room_ - (units * unit_),
      log.files->GetTotalSize() + (kBlobGarbageBuffers * log.configured->write_buffer_size));
}

void DiskSpace::SetLevel(int64_t room, int64_t unit) {
  const DiskLevel before = state().level;
  const MonotonicTime now = runtime_.clock->Now();
  if (room < unit * kLevelUnits[2]) {
    exhausted_until_ = now + kLastingAfter;
  }
  const DiskLevel held = now < exhausted_until_ ? before : std::min(before, DiskLevel::kFull);
  size_t reached = 0;
  while (reached < kLevelUnits.size() &&
         room < unit * (kLevelUnits[reached] +
                        (reached < static_cast<size_t>(held) ? kRecoveryUnits : 0))) {
    ++reached;
  }
  // While a replica waits for room, its node must free some, and hand over its leaders.
  if (now < rewrite_waits_until_.load()) {
    reached = std::max(reached, static_cast<size_t>(DiskLevel::kFull));
  }
  const auto level = static_cast<DiskLevel>(reached);
  const TouchRoom touches = TouchRoomOf(room, unit);
  MonotonicTime& next_restart_at = next_restart_at_[reached + static_cast<size_t>(touches)];
  if ((level > before || touches > state().touches) &&
      (before < DiskLevel::kFull || now >= next_restart_at)) {
    level_rose_at_ = now;
    next_restart_at = now + kLastingRestartInterval;
  }
  state_ = {.level = level,
            .lasting = reached > 0 && now - level_rose_at_ >= kLastingAfter,
            .touches = touches};
  if (level != before) {
    constexpr std::array kNames = {"has room", "low", "full", "exhausted"};
    LogWarning("disk_space/level", {{"disk", kNames[reached]},
                                    {"room_bytes", room},
                                    {"full_below_bytes", unit * kLevelUnits[1]}});
  }
}

uint64_t DiskSpace::CompactionBytesMax(const Tracked& store) const {
  const auto quarter =
      static_cast<uint64_t>(std::max<int64_t>(room_ - applying_ - (kLevelUnits[2] * unit_), 0) / 4);
  return &store == &stores_[static_cast<size_t>(Store::kData)] ? 3 * quarter : quarter;
}

void DiskSpace::LimitCompactions() {
  const MutexLock lock(&mutex_);
  for (const Tracked& store : stores_) {
    store.files->SetMaxAllowedSpaceUsage(
        store.forced ? 0
                     : kBeyondAnyDisk + store.files->GetTotalSize() + CompactionBytesMax(store));
  }
}

// The watchdog cannot cancel RocksDB's own compactions, so none may start while there is no limit.
void DiskSpace::Force(Tracked* store, bool forced) {
  if (forced) {
    store->db->SetOptions({{"disable_auto_compactions", "true"}}).PermitUncheckedError();
  }
  store->forced = forced;
  LimitCompactions();
  if (!forced) {
    store->db->SetOptions({{"disable_auto_compactions", "false"}}).PermitUncheckedError();
  }
}

void DiskSpace::Resize() {
  resize_scheduled_ = false;
  for (const Tracked& store : stores_) {
    rocksdb::Options now = *store.configured;
    ScaleOptions(static_cast<uint64_t>(unit_), state().level != DiskLevel::kHasRoom || store.stuck,
                 uses_blobs_, &now);
    using std::to_string;
    const rocksdb::Status status = store.db->SetOptions(
        {{"write_buffer_size", to_string(now.write_buffer_size)},
         {"enable_blob_files", fmt::to_string(now.enable_blob_files)},
         {"enable_blob_garbage_collection", fmt::to_string(now.enable_blob_garbage_collection)},
         {"arena_block_size", to_string(now.arena_block_size)},
         {"target_file_size_base", to_string(now.target_file_size_base)},
         {"max_bytes_for_level_base", to_string(now.max_bytes_for_level_base)},
         {"max_compaction_bytes", to_string(now.max_compaction_bytes)},
         {"level0_slowdown_writes_trigger", to_string(now.level0_slowdown_writes_trigger)},
         {"level0_stop_writes_trigger", to_string(now.level0_stop_writes_trigger)},
         {"soft_pending_compaction_bytes_limit",
          to_string(now.soft_pending_compaction_bytes_limit)},
         {"hard_pending_compaction_bytes_limit",
          to_string(now.hard_pending_compaction_bytes_limit)}});
    if (!status.ok()) {
      LogWarning("disk_space/not_resized", {{"error", status.ToString()}});
    }
  }
}

void DiskSpace::MakeBallast() {
  const VolumeSpace space = SpaceOfVolume(env_, options_.folder);
  const uint64_t bytes =
      std::min(options_.ballast_bytes_max,
               std::max(space.total_bytes / 100, static_cast<uint64_t>(kLevelUnits[2] * unit_)));
  if (bytes > 0 && room_ - (kLevelUnits[0] * unit_) > 4 * static_cast<int64_t>(bytes)) {
    has_ballast_ = ReserveSpace(env_, options_.folder + "/ballast", bytes);
  }
}

void DiskSpace::DeleteBallast() {
  const std::string path = options_.folder + "/ballast";
  if (has_ballast_.exchange(false) && env_->FileExists(path).ok()) {
    env_->DeleteFile(path).PermitUncheckedError();
  }
}

DiskSpace::Fit DiskSpace::Take(Use use, size_t bytes) {
  const int64_t unit = unit_.load(std::memory_order_relaxed);
  if (unit == 0) {
    return Fit::kYes;
  }
  const int64_t cost = CostOf(use, bytes) + kWriteOverheadBytes;
  const int64_t left = room_ - cost - (unit * kUseUnits[static_cast<size_t>(use)]);
  const bool rewrites = use == Use::kRewrite;
  if (left < 0) {
    if (rewrites) {
      rewrite_waits_until_ = runtime_.clock->Now() + kRewriteRetriedWithin;
    }
    return Fit::kNo;
  }
  // A rewrite must not wait for unapplied entries, since they may be waiting for it.
  const int64_t spare = left - taken_ - taken_before_ - applied_;
  const bool fits =
      spare >= (rewrites ? 0 : applying_ + (use <= Use::kValue ? reserved_->load() : 0));
  if (fits && rewrites) {
    overcommitted_ = spare < applying_ + *reserved_;
  }
  if (!fits || taken_.fetch_add(cost) + cost >= std::min(2 * unit, kMeasureEveryBytesMax)) {
    Refresh();
  }
  return fits ? Fit::kYes : Fit::kLater;
}

bool DiskSpace::Throttle(size_t bytes, uint64_t bytes_per_second) {
  constexpr Duration kSecond = std::chrono::seconds(1);
  const Duration cost = std::min(
      kSecond, kSecond * static_cast<int64_t>(bytes) / static_cast<int64_t>(bytes_per_second + 1));
  const MonotonicTime now = runtime_.clock->Now();
  const MutexLock lock(&mutex_);
  // This is a token bucket of one second. It has no debt, so large writes cannot starve small ones.
  const MonotonicTime until = std::max(throttled_until_, now - kSecond) + cost;
  if (until > now) {
    return true;
  }
  throttled_until_ = until;
  return false;
}

std::shared_ptr<void> DiskSpace::Reserve(Use use, size_t bytes) {
  const int64_t cost = CostOf(use, bytes);
  *reserved_ += cost;
  return {nullptr, [reserved = reserved_, cost](void*) { *reserved -= cost; }};
}

void DiskSpace::CountUnapplied(Unapplied now, Unapplied* counted) {
  if (now.applying != counted->applying || now.proposed != counted->proposed) {
    applying_ += kCopiesInData * (now.applying - counted->applying);
    *reserved_ += kCopiesInData * (now.proposed - counted->proposed);
    *counted = now;
  }
}

void DiskSpace::NoteApplied(size_t bytes) {
  if ((applied_ += static_cast<int64_t>(bytes)) > unit_ / 2) {
    Refresh();
  }
}

absl::Status DiskSpace::CheckSnapshotFits(ReplicaId replica, uint64_t written, uint64_t bytes) {
  const VolumeSpace space = SpaceOfVolume(env_, options_.folder);
  if (space.total_bytes == 0) {
    return absl::OkStatus();
  }
  const MonotonicTime now = runtime_.clock->Now();
  const uint64_t replaced = FileBytesOf(stores_[static_cast<size_t>(Store::kData)].db, replica);
  const MutexLock lock(&mutex_);
  std::erase_if(too_large_, [now](const auto& each) { return now >= each.second.second; });
  const auto known = too_large_.find(replica);
  const uint64_t size =
      std::max(written + bytes, known == too_large_.end() ? 0 : known->second.first);
  // A small one, such as that of the cluster state, counts like the entries that it stands for.
  const Use use = size <= static_cast<uint64_t>(unit_) ? Use::kFollower : Use::kValue;
  // Old data goes only when the snapshot is compacted, which writes all of it again at once.
  const auto spare = static_cast<uint64_t>((kDiskUnitsForSnapshots - kWatchdogUnitsMax) * unit_);
  const MonotonicTime waited_if_before = now + kSnapshotRetryInterval - kRebuildAwaitedFor;
  const bool has_waited = known != too_large_.end() && known->second.second <= waited_if_before;
  const uint64_t rewritten = std::min(replaced, size) > spare && !has_waited ? size - spare : 0;
  const uint64_t needed = size - written + rewritten +
                          static_cast<uint64_t>((kUseUnits[static_cast<size_t>(use)] * unit_) +
                                                memtable_bytes_ + applying_);
  if (space.free_bytes >= needed) {
    if (has_waited) {
      known->second.second = waited_if_before;  // or a long transfer would have to wait again
    } else {
      refusals_.erase(replica);
    }
    return absl::OkStatus();
  }
  refusals_.try_emplace(replica, now, now).first->second.second = now;
  if (written > 0 || size == bytes) {
    // The margin must not keep out a snapshot that only has to wait.
    const uint64_t once = needed - rewritten;
    const uint64_t margin_max = space.free_bytes >= once ? (space.free_bytes - once) / 2 : size;
    too_large_[replica] = {size + std::min(size / 4, margin_max), now + kSnapshotRetryInterval};
  }
  return absl::UnavailableError(fmt::format(
      "the disk has {} MiB free, and a copy of the replica needs at least {} MiB: add disk space",
      space.free_bytes >> 20, (needed >> 20) + 1));
}

std::set<uint64_t> DiskSpace::ReplicasWithoutRoom() {
  const MonotonicTime before = runtime_.clock->Now() - (kRefusalsLastFrom / 2);
  const MutexLock lock(&mutex_);
  std::erase_if(refusals_, [before](const auto& each) { return each.second.second < before; });
  std::set<uint64_t> replicas;
  for (const auto& [replica, times] : refusals_) {
    if (times.second - times.first >= kRefusalsLastFrom) {
      replicas.insert(replica.value());
    }
  }
  return replicas;
}

int64_t DiskSpace::RoomNow() const {
  const VolumeSpace space = SpaceOfVolume(env_, options_.folder);
  return space.total_bytes == 0 ? room_.load()
                                : static_cast<int64_t>(space.free_bytes) - memtable_bytes_;
}

bool DiskSpace::IsOutOfRoom() const {
  return unit_ != 0 && RoomNow() < applying_ + watchdog_bytes_;
}

absl::Status DiskSpace::Compact(Store store, const std::string& begin, const std::string& end,
                                uint64_t deleted_bytes) {
  Tracked& tracked = stores_[static_cast<size_t>(store)];
  // The first pass deletes blob files without a live entry, and so makes room for the second.
  const absl::Status status =
      CompactOnce(tracked, begin, end, deleted_bytes, /*moves_blobs=*/false);
  return status.ok() && ReadRocksProperty(tracked.db,
                                          rocksdb::DB::Properties::kLiveBlobFileGarbageSize) > 0
             ? CompactOnce(tracked, begin, end, 0, /*moves_blobs=*/true)
             : status;
}

absl::Status DiskSpace::CompactOnce(Tracked& tracked, const std::string& begin,
                                    const std::string& end, uint64_t deleted_bytes,
                                    bool moves_blobs) {
  const MutexLock lock(&compact_mutex_);
  // The last measurement may still count the output of a compaction that was cancelled. Each try
  // would then leave half as much as the one before, until a flush no longer fits.
  const int64_t room = RoomNow();
  watchdog_bytes_ = std::clamp(room / 2, kWatchdogUnitsMin * unit_, kWatchdogUnitsMax * unit_);
  const auto run = [&](const rocksdb::Slice& from, const rocksdb::Slice& to) {
    rocksdb::CompactRangeOptions options;
    options.exclusive_manual_compaction = false;
    options.allow_write_stall = true;
    // Else a file may be moved down whole, with its tombstones.
    options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
    using Policy = rocksdb::BlobGarbageCollectionPolicy;
    options.blob_garbage_collection_policy = moves_blobs ? Policy::kForce : Policy::kDisable;
    options.blob_garbage_collection_age_cutoff = 1;
    options.canceled = &cancels_compaction_;
    cancels_compaction_ = IsOutOfRoom();
    rocksdb::Status status = stopped_
                                 ? rocksdb::Status::ShutdownInProgress()
                                 : tracked.db->CompactRange(options, from.empty() ? nullptr : &from,
                                                            to.empty() ? nullptr : &to);
    if (status.IsManualCompactionPaused()) {
      DeleteStrayFiles(tracked.db);
    }
    return status;
  };
  rocksdb::Status status = state().level == DiskLevel::kHasRoom
                               ? run(begin, end)
                               : rocksdb::Status::CompactionTooLarge();
  // RocksDB expects as much output as input, but here most of the input is deleted.
  if (status.IsCompactionTooLarge() && unit_ != 0 && room > kWatchdogUnitsMin * unit_) {
    if (std::cmp_greater(BytesInFirstLevels(tracked.db),
                         room - watchdog_bytes_ + static_cast<int64_t>(deleted_bytes))) {
      ShrinkFirstLevels(tracked.db, static_cast<uint64_t>(unit_), stopped_);
    }
    Force(&tracked, true);
    status = rocksdb::Status::OK();
    std::string from = begin;
    for (const std::string& to :
         EndsOfPieces(tracked.db, begin, end, 2 * static_cast<uint64_t>(unit_))) {
      status = status.ok() ? run(std::exchange(from, to), to) : status;
    }
    Force(&tracked, false);
  }
  watchdog_bytes_ = 0;
  Refresh();
  if (!stopped_ &&
      (status.IsCompactionTooLarge() || status.IsManualCompactionPaused() || status.IsNoSpace())) {
    return absl::ResourceExhaustedError("the disk has no room for the compaction's output");
  }
  return StatusFromRocks(status, "compact");
}

uint64_t DiskSpace::KeptLogBytesMax() const {
  return unit_ == 0 ? UINT64_MAX
                    : static_cast<uint64_t>(state().level == DiskLevel::kHasRoom ? capacity_ / 16
                                                                                 : unit_.load());
}

bool DiskSpace::NeedsSpace() const {
  constexpr int64_t kRoomForAnyWrite = int64_t{192} << 20;
  return state().level != DiskLevel::kHasRoom || (room_ < kRoomForAnyWrite && IsOverHalfFull());
}

bool DiskSpace::IsOverHalfFull() const {
  return unit_ != 0 && room_ - applying_ - (kLevelUnits[0] * unit_) < capacity_ / 2;
}

}  // namespace quorate
