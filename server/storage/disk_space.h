#ifndef SERVER_STORAGE_DISK_SPACE_H_
#define SERVER_STORAGE_DISK_SPACE_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "common/mutex.h"
#include "server/runtime/disk_state.h"
#include "server/runtime/runtime.h"

namespace rocksdb {
class DB;
class SstFileManager;
struct Options;
}  // namespace rocksdb

namespace quorate {

// Keeps a node's own writes from filling its disk (docs/decisions/0033-a-disk-never-fills.md). It
// measures the free space, counts the writes since then, and holds back compactions that do not
// fit. Its limits and RocksDB's buffers and files are multiples of one unit, which follows the
// space that the node can use. On a volume of unknown size, everything fits.
//
// The node owns it, and it outlives the stores. It uses them only on the node's loops. Thread-safe.
class DiskSpace {
 public:
  enum class Store : uint8_t { kLog, kData };
  // Each of these may go further into the reserve than the one before. A rewrite is what a
  // committed entry writes to the data store beyond its own size.
  enum class Use : uint8_t { kCopy, kValue, kRenewal, kDeletion, kFollower, kRewrite };
  enum class Fit : uint8_t { kYes, kLater, kNo };

  struct Options {
    std::string folder;  // on the volume of both stores
    // The most that the ballast file may hold. The node deletes it when others fill the disk.
    uint64_t ballast_bytes_max = 0;
  };

  // The bytes in a replica's log that have yet to reach the data store.
  struct Unapplied {
    int64_t applying = 0;  // the apply loop is at work on them, so all writes can wait for it
    int64_t proposed = 0;  // they wait for a majority or for room, so appends must not wait
  };

  // Deletes the ballast, since the stores may need its space to open. Blocks on the disk.
  DiskSpace(const Runtime& runtime, Options options);
  ~DiskSpace();

  // Call Configure on each store's options, and Start once both are open.
  void Configure(Store store, rocksdb::Options* options);
  void Start(rocksdb::DB* log, rocksdb::DB* data);
  // Cancels Compact, now and later.
  void Stop();

  // Measures soon, on the log writer's loop. Call it a few times a second.
  void Refresh();
  // Counts a write of this size, if it fits. kLater: others are still under way.
  [[nodiscard]] Fit Take(Use use, size_t bytes);
  // Returns whether a write must wait, so that all that ask here stay within the rate.
  [[nodiscard]] bool Throttle(size_t bytes, uint64_t bytes_per_second);
  // Keeps room for a write that reaches the disk slowly, for as long as the result lives.
  [[nodiscard]] std::shared_ptr<void> Reserve(Use use, size_t bytes);
  // Keeps room for `now` in place of `*counted`, which it updates.
  void CountUnapplied(Unapplied now, Unapplied* counted);
  // Reports a write to the data store, which may be far larger than its command.
  void NoteApplied(size_t bytes);
  // Returns an error if a file for an incoming replica may not grow by `bytes`, or if an earlier
  // one has shown that it will not fit. Blocks on the disk.
  [[nodiscard]] absl::Status CheckSnapshotFits(ReplicaId replica, uint64_t written, uint64_t bytes);
  // Returns the incarnations for which that check has kept failing. Call it every few seconds.
  [[nodiscard]] std::set<uint64_t> ReplicasWithoutRoom();
  // Compacts a range, or with an empty `end` the whole store, and gives up before the disk is full.
  // `deleted_bytes` is how much of the range is known to be deleted.
  absl::Status Compact(Store store, const std::string& begin, const std::string& end,
                       uint64_t deleted_bytes = 0);

  [[nodiscard]] DiskState state() const { return state_.load(std::memory_order_relaxed); }
  // Returns how much all Raft logs together should keep of the entries that are applied.
  [[nodiscard]] uint64_t KeptLogBytesMax() const;
  // Returns whether a rewrite has taken room that was kept for later entries. Those with values
  // must then take theirs again, as rewrites.
  [[nodiscard]] bool IsOvercommitted() const { return overcommitted_; }
  // Returns whether a second copy of the data would not fit.
  [[nodiscard]] bool IsOverHalfFull() const;
  // Returns whether writes may be waiting for space. On a small disk, large ones do at any level.
  [[nodiscard]] bool NeedsSpace() const;

 private:
  class Watchdog;
  struct Tracked {
    rocksdb::DB* db = nullptr;
    std::shared_ptr<rocksdb::SstFileManager> files;
    std::shared_ptr<const rocksdb::Options> configured;  // before any scaling
    std::atomic<bool> forced{false};  // a compaction runs that only the watchdog limits
    // Its compactions may not fit, so writes must not wait for them.
    std::atomic<bool> stuck{false};
  };

  void Measure();
  [[nodiscard]] int64_t RoomOfCompactions() const;
  [[nodiscard]] bool HasRoomForBlobs() const;
  void SetLevel(int64_t room, int64_t unit);
  [[nodiscard]] uint64_t CompactionBytesMax(const Tracked& store) const;
  void LimitCompactions();
  absl::Status CompactOnce(Tracked& tracked, const std::string& begin, const std::string& end,
                           uint64_t deleted_bytes, bool moves_blobs);
  void Force(Tracked* store, bool forced);
  // Like room_, but looks at the disk.
  [[nodiscard]] int64_t RoomNow() const;
  // Returns whether Compact has used all the room that it may.
  [[nodiscard]] bool IsOutOfRoom() const;
  // These run on the background loop.
  void Resize();
  void MakeBallast();
  void DeleteBallast();

  const Runtime runtime_;
  rocksdb::Env* const env_;
  const Options options_;
  std::array<Tracked, 2> stores_;

  std::atomic<int64_t> unit_{0};  // 0: the volume's size is unknown
  std::atomic<int64_t> capacity_{0};
  std::atomic<int64_t> memtable_bytes_{0};
  // The free space, less the memtables, at the last measurement.
  std::atomic<int64_t> room_{0};
  // The cost of the writes since then, and of those just before, which may not have shown yet.
  std::atomic<int64_t> taken_{0};
  std::atomic<int64_t> taken_before_{0};  // includes RoomOfCompactions
  const std::shared_ptr<std::atomic<int64_t>> reserved_ = std::make_shared<std::atomic<int64_t>>(0);
  std::atomic<int64_t> applying_{0};
  std::atomic<int64_t> applied_{0};         // since the last measurement
  std::atomic<int64_t> watchdog_bytes_{0};  // Compact must leave this much; 0: it does not run
  std::atomic<DiskState> state_;
  std::atomic<MonotonicTime> rewrite_waits_until_{MonotonicTime::min()};
  std::atomic<bool> overcommitted_{false};
  std::atomic<bool> measure_scheduled_{false};
  std::atomic<bool> resize_scheduled_{false};
  std::atomic<bool> uses_blobs_{false};
  std::atomic<bool> has_ballast_{false};
  std::atomic<bool> cancels_compaction_{false};
  std::atomic<bool> stopped_{false};
  Mutex compact_mutex_;  // only loops that may block take it
  Mutex mutex_;          // also orders the calls of LimitCompactions
  // For each replica whose snapshot did not fit: its least size, and until when to believe that.
  std::map<ReplicaId, std::pair<uint64_t, MonotonicTime>> too_large_ ABSL_GUARDED_BY(mutex_);
  // The first and the latest of each replica's refusals in a row.
  std::map<ReplicaId, std::pair<MonotonicTime, MonotonicTime>> refusals_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime throttled_until_ ABSL_GUARDED_BY(mutex_){};
  // Only Measure uses these.
  MonotonicTime level_rose_at_{};
  std::array<MonotonicTime, 6> next_restart_at_{};  // by the sum of DiskLevel and TouchRoom
  MonotonicTime exhausted_until_{};
  MonotonicTime next_ballast_at_{};
};

}  // namespace quorate

#endif  // SERVER_STORAGE_DISK_SPACE_H_
