// One simulated node's disk: what was written, what of it was synced, and what is left after a
// crash.
//
// The model is POSIX at its strictest, but for the order of names in the last point:
//   - bytes of a file survive a power loss from the moment its fsync returned;
//   - a file's *name* (made, renamed, deleted) survives from the moment the directory's fsync
//     returned, whatever was synced of the file;
//   - a rename is seen whole or not at all;
//   - what was not synced is lost, or kept, or kept in part, as the seed decides: of a file's
//     unsynced bytes any prefix (with kPowerLossHoles any blocks), of the directory operations any
//     prefix too. Journals commit those in order, and RocksDB relies on it: it makes a MANIFEST,
//     then renames CURRENT to name it, and syncs the directory only then.
// After an fsync that failed, the bytes it should have written are never written by a later one
// (the kernel holds the pages for clean: Rebello et al., "Can applications recover from fsync
// failures?", ATC 2020), and the next process may find them gone, or not.
#ifndef TESTS_SIM_SIM_DISK_H_
#define TESTS_SIM_SIM_DISK_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/random.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_scheduler.h"

namespace quorate::sim {

// How a life of the disk ends.
enum class CrashKind : uint8_t {
  // The process dies; the operating system lives and keeps all that was written.
  kProcess,
  // The machine loses power: what was not synced may be gone.
  kPowerLoss,
  // The same, and of a file's unsynced blocks a later one may be written without an earlier one,
  // which then reads as zeros.
  kPowerLossHoles,
  // Power is lost, and nothing that was not synced is kept: for tests that want it certain.
  kPowerLossWorst,
};

enum class DiskError : uint8_t {
  kOk,
  kNotFound,
  kExists,
  kIo,
  kNoSpace,
  kDead,
  kLocked,
  kNotEmpty
};

// What a disk's work takes: as long as it takes a usual SSD. A write reaches the system's
// memory only; an fsync then waits for the disk.
struct DiskTimes {
  // Of each read and each fsync, drawn from these ranges.
  Duration read_min = std::chrono::microseconds(10);
  Duration read_max = std::chrono::microseconds(120);
  Duration sync_min = std::chrono::microseconds(100);
  Duration sync_max = std::chrono::microseconds(1000);
  Duration write = std::chrono::microseconds(2);
  // Of what is read, and of what an fsync finds unwritten.
  uint64_t read_bytes_per_second = uint64_t{1} << 30;
  uint64_t sync_bytes_per_second = uint64_t{400} << 20;
};

struct DiskCounts {
  uint64_t bytes_read = 0;
  uint64_t writes = 0;
  uint64_t bytes_written = 0;
  // This omits table files just after LeaveFree, when the node cannot have noticed yet.
  uint64_t writes_without_space = 0;
  uint64_t syncs = 0;
  uint64_t lied_syncs = 0;  // of files: reported success and made nothing durable
  uint64_t bytes_lost = 0;  // by power losses
  uint64_t holes = 0;       // blocks that a power loss left unwritten before others
};

// The contents of one file or directory; shared by its names and by open handles.
struct Inode {
  bool is_directory = false;
  std::string bytes;
  // bytes[0, synced) would survive, with `unwritable` stretches read as zeros.
  size_t synced = 0;
  std::vector<std::pair<size_t, size_t>> unwritable;
  // What was synced before synced bytes were overwritten or cut off; such a change survives whole
  // or not at all.
  std::optional<std::string> before_overwrite;
  int64_t modified_seconds = 0;
};
using InodePtr = std::shared_ptr<Inode>;

// Owned by SimRuntime; outlives crashes. `life` numbers the machine's or process's lives: each
// operation says in which life its caller was started, and those of an earlier life are refused as
// kDead without effect. So the objects of a crashed process can be destroyed at leisure.
class SimDisk {
 public:
  SimDisk(SimScheduler* scheduler, const SimClock* clock, uint32_t node);
  SimDisk(const SimDisk&) = delete;
  SimDisk& operator=(const SimDisk&) = delete;

  // --- Crashes ---
  [[nodiscard]] uint64_t life() const { return life_; }
  // Ends the present life and applies the loss at once. The next life can begin to use the disk.
  void Crash(CrashKind kind);
  // From now on every change of the present life fails without effect, until Crash. Reads go on.
  void Freeze() { frozen_ = true; }
  [[nodiscard]] bool frozen() const { return frozen_; }
  // Freezes the disk at the `operations`-th change from now (1: the next), before it takes effect,
  // and calls `on_crash` from within it: a power loss in the middle of whatever the node does
  // there. The caller then crashes the node when the present event has ended.
  void ArmCrash(uint64_t operations, std::function<void()> on_crash);
  void DisarmCrash() { crash_in_ = 0; }

  // --- Time (SimScheduler::Take), for whoever does the work ---
  // It takes so many times as long. 1: as long as this disk does, for no two are alike: from half
  // of what DiskTimes say to twice that.
  void SetSlowness(double times) { slowness_ = times; }
  // Each fsync of a write-ahead log takes this much more.
  void SetExtraLogSync(Duration extra) { extra_log_sync_ = extra; }
  // Each read takes up to this much longer. It is no fault, but the kind of disk.
  void SetReadDelay(Duration most) { read_delay_max_ = most; }
  [[nodiscard]] bool slowed() const { return slowness_ > 1 || extra_log_sync_ > Duration(0); }
  // Of what does not change the disk.
  void CountRead(size_t bytes);

  // --- Space ---
  // Gives the disk a size, beyond which writes fail. 0: it is endless, and its size is unknown.
  void SetSize(uint64_t bytes) { size_ = bytes; }
  // Lets another program's files take all but this much of the free space. Unset removes them.
  void LeaveFree(std::optional<uint64_t> bytes);
  [[nodiscard]] bool squeezed() const { return foreign_bytes_ > 0; }
  [[nodiscard]] uint64_t size() const { return size_; }
  [[nodiscard]] uint64_t FreeBytes() const;

  // --- Faults of a running disk ---
  // The next `count` fsyncs of files fail.
  void FailSyncs(uint64_t count) { failing_syncs_ = count; }
  // Calls `at_sync` from within the `syncs`-th fsync of a file from now on (1: the next), when its
  // bytes are durable and nobody knows. 0: never.
  void ArmSync(uint64_t syncs, std::function<void()> at_sync) {
    armed_syncs_ = syncs;
    at_sync_ = std::move(at_sync);
  }
  // Every write and every new file fails, for lack of space or with an I/O error. With a folder
  // only below it.
  void SetWriteError(DiskError error, std::string folder = "") {
    write_error_ = error;
    failing_folder_ = std::move(folder);
  }
  // This share of all reads fails with an I/O error.
  void SetReadErrors(double share);
  [[nodiscard]] bool ReadFails() { return read_errors_ > 0 && Chance(read_random_, read_errors_); }
  // Every change of a file's name fails with an I/O error.
  void SetRenameErrors(bool fail) { renames_fail_ = fail; }
  // fsync reports success and makes nothing durable: a build without fsync, or a lying disk. With a
  // suffix only for files whose names end so.
  void SetLyingSyncs(bool lying, std::string suffix = "") {
    lying_syncs_ = lying;
    lying_suffix_ = std::move(suffix);
  }
  // Flips one bit at rest. False when there is no such byte.
  bool FlipBit(const std::string& path, size_t offset, uint8_t bit);
  // Makes these bytes zeros, as far as there are any. False when there is no such file.
  bool Zero(const std::string& path, size_t offset, size_t size);
  // Puts other bytes at rest into a file of that name. False when there is none.
  bool SetContents(const std::string& path, std::string bytes);
  // Removes all that is in the folder, for good. Only at rest.
  void Empty(const std::string& folder);

  // --- Looking in, for tests ---
  [[nodiscard]] std::vector<std::string> Paths() const;
  [[nodiscard]] std::optional<std::string> Contents(const std::string& path) const;
  [[nodiscard]] const DiskCounts& counts() const { return counts_; }
  // A directory, with its parents, that was made and synced long before the run.
  void MakeDurableDirectory(const std::string& path);

  // --- Operations; SimFileSystem maps RocksDB's onto them. Paths are absolute and normal. ---
  DiskError Create(uint64_t life, const std::string& path, InodePtr* file);
  [[nodiscard]] InodePtr Find(uint64_t life, const std::string& path) const;
  DiskError Append(uint64_t life, const std::string& path, Inode& file, std::string_view bytes);
  DiskError Overwrite(uint64_t life, const std::string& path, Inode& file, size_t offset,
                      std::string_view bytes);
  DiskError Truncate(uint64_t life, const std::string& path, Inode& file, size_t size);
  DiskError Sync(uint64_t life, const std::string& path, Inode& file);
  DiskError SyncDirectory(uint64_t life, const std::string& path);
  DiskError MakeDirectory(uint64_t life, const std::string& path);
  DiskError Remove(uint64_t life, const std::string& path, bool directory);
  DiskError Rename(uint64_t life, const std::string& from, const std::string& to);
  DiskError Link(uint64_t life, const std::string& from, const std::string& to);
  DiskError Lock(uint64_t life, const std::string& path);
  DiskError Unlock(uint64_t life, const std::string& path);
  // Names directly below; nullopt when it is no directory.
  [[nodiscard]] std::optional<std::vector<std::string>> List(uint64_t life,
                                                             const std::string& path) const;

  // "/a/b" → "/a"; "/a" → "/".
  static std::string ParentOf(const std::string& path);

 private:
  using Names = std::map<std::string, InodePtr>;
  // A change of names that no directory fsync has covered yet. `from` empty: no name goes away;
  // `to` empty: none comes.
  struct NameChange {
    std::string from;
    std::string to;
    InodePtr inode;
  };

  // Counts a change of the present life, hashes it, fires an armed crash. Not kOk: it must not
  // happen.
  DiskError Begin(const char* what, uint64_t life, const std::string& path, uint64_t value);
  [[nodiscard]] DiskError WriteError(const std::string& path) const {
    return path.starts_with(failing_folder_) ? write_error_ : DiskError::kOk;
  }
  void Take(Duration time, uint64_t bytes = 0, uint64_t bytes_per_second = 1);
  void TakeSync(const std::string& path, uint64_t bytes);
  void ChangeNames(NameChange change);
  static void Apply(const NameChange& change, Names& names);
  void LoseUnsynced(CrashKind kind);
  void DropUnwritable();
  [[nodiscard]] Names SurvivingNames(CrashKind kind);
  [[nodiscard]] InodePtr Survivor(const InodePtr& inode, CrashKind kind);
  // In bytes[from, …), which were never synced.
  void MakeHoles(std::string* bytes, size_t from);

  SimScheduler* const scheduler_;
  const SimClock* const clock_;
  const uint32_t node_;
  SeededRandom random_;
  const DiskTimes times_;
  Duration read_delay_max_{0};
  SeededRandom time_random_;
  const double own_slowness_;
  double slowness_ = 1;
  Duration extra_log_sync_{};
  uint64_t size_ = 0;
  uint64_t foreign_bytes_ = 0;
  MonotonicTime squeezed_at_{};
  uint64_t life_ = 1;
  bool frozen_ = false;
  uint64_t crash_in_ = 0;
  std::function<void()> on_crash_;
  uint64_t failing_syncs_ = 0;
  uint64_t armed_syncs_ = 0;
  std::function<void()> at_sync_;
  DiskError write_error_ = DiskError::kOk;
  std::string failing_folder_;
  double read_errors_ = 0;
  SeededRandom read_random_;
  bool renames_fail_ = false;
  bool lying_syncs_ = false;
  std::string lying_suffix_;

  // What the living process sees, what a power loss leaves for certain, and what lies between.
  Names names_;
  Names durable_names_;
  std::vector<NameChange> pending_;
  std::set<std::string> locks_;
  DiskCounts counts_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_SIM_DISK_H_
