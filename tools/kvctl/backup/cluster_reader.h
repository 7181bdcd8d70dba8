#ifndef TOOLS_KVCTL_BACKUP_CLUSTER_READER_H_
#define TOOLS_KVCTL_BACKUP_CLUSTER_READER_H_

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/kvctl/admin/cluster_link.h"
#include "tools/kvctl/backup/manifest.h"

namespace quorate::kvctl {

// Reads keyspaces up to a snapshot, for a backup, a clone or an export (docs/internals/backups.md).
// How far it has got is all in `state`, so a later reader can continue from a copy of that.
class ClusterReader {
 public:
  // Gets each page's records, when the keyspace's cursors cover them and nothing later. A page
  // that is `erased` says that the keyspace has left the state, and its records are void. The
  // ttls of a quorum keyspace count from its `scanned_from`.
  using Sink = std::function<absl::Status(const SavedKeyspace& keyspace, kv::v1::RecordPage page)>;

  // Which errors only mark their keyspace with a failure, so that the others are still read.
  enum class Tolerance : uint8_t { kNone, kOutages, kOutagesAndLostChanges };

  struct Options {
    // Only the keys from `begin` up to `end` are read. An empty `end` is no limit.
    std::string begin{};
    std::string end{};
    bool skips_hints = false;  // a sloppy keyspace may lack the writes that only stand-ins hold
    // Gets a partition's present group time, before the sink gets any of its records.
    std::function<void(int partition, uint64_t time_us)> on_first_page = [](auto... /*unused*/) {};
  };

  // The pointers must outlive it. It reads the keyspaces that `state` selects.
  ClusterReader(ClusterLink* link, Manifest* state, uint64_t job_id, Sink sink, Options options)
      : link_(link),
        state_(state),
        job_id_(job_id),
        sink_(std::move(sink)),
        options_(std::move(options)) {}

  // Registers the job, adds new keyspaces to the state, and removes dropped ones.
  absl::Status Begin(Tolerance tolerance = Tolerance::kNone);
  // Reads the keys that are left, takes a snapshot, and reads the changes up to it. Keyspaces that
  // are dropped meanwhile leave the state. After CHANGES_GONE the state is of no more use. It
  // fails if all keyspaces do.
  absl::Status ReadSnapshot();
  // Returns KEYSPACE_NOT_FOUND unless the state has every keyspace that it names.
  [[nodiscard]] absl::Status CheckAllFound() const;
  // Returns the most jobs, with this one, that a keyspace had when the job was last registered.
  [[nodiscard]] int jobs_most() const { return jobs_most_; }
  // Returns the error of the keyspace that was marked last.
  [[nodiscard]] const absl::Status& last_failure() const { return last_failure_; }
  // Renews or ends the job, and tells the cluster which keyspaces are backed up.
  absl::StatusOr<kv::v1::RegisterBackupResponse> Register(
      const std::vector<uint64_t>& backed_up = {}, bool end = false,
      Patience patience = Patience::kFull);
  // Ends the job if the cluster answers soon. Otherwise it lapses by itself.
  void Abandon() { Register({}, /*end=*/true, Patience::kBrief).IgnoreError(); }

 private:
  // Far below the hour for which replicas keep changes.
  static constexpr Duration kCatchUpEvery = std::chrono::minutes(5);
  static constexpr Duration kWarnBehindEvery = std::chrono::minutes(1);
  static constexpr size_t kReadsAtOnce = 4;
  static constexpr int kRoundsMax = 4;

  // What to read of each partition. The default is its changes up to now.
  struct Goal {
    std::optional<MonotonicTime> keys_until{};  // also its keys, but none after this time
    const kv::v1::KeyspaceSnapshot* snapshot = nullptr;
  };

  // What becomes of keyspaces that are not in the state yet.
  enum class Additions : uint8_t { kNow, kLater, kTooLate };

  absl::Status Reconcile(Additions additions);
  void AddKeyspace(const kv::v1::Keyspace& keyspace);
  absl::Status Remove(absl::FunctionRef<bool(const SavedKeyspace&)> is_gone);
  // Marks the keyspace and returns OK if the error is tolerated.
  absl::Status Tolerate(SavedKeyspace* keyspace, const absl::Status& status);
  // Waits until the owners have every write that stand-ins had taken before the call.
  absl::Status AwaitHints(const SavedKeyspace& keyspace);
  absl::Status CopyKeys();
  absl::StatusOr<kv::v1::TakeSnapshotResponse> SnapshotOf(
      const std::vector<SavedKeyspace*>& keyspaces);
  absl::StatusOr<kv::v1::TakeSnapshotResponse> TakeSnapshot();
  absl::Status ReadUpTo(const kv::v1::TakeSnapshotResponse& snapshot);
  absl::Status ReadUpTo(SavedKeyspace* keyspace, const kv::v1::KeyspaceSnapshot& snapshot);
  absl::Status Read(SavedKeyspace* keyspace, const Goal& goal);
  absl::Status Take(SavedKeyspace* keyspace, int partition, kv::v1::RecordPage page);
  // Removes the records outside the range, and ends the keys at its end.
  void Narrow(kv::v1::RecordPage* page) const;
  // Once one keyspace has used up the timeout, the others do not.
  [[nodiscard]] Patience patience() const {
    return suspects_.empty() ? Patience::kFull : Patience::kBrief;
  }

  uint64_t epoch_ = 0;  // of the cluster state from which the keyspaces are known
  int jobs_most_ = 0;
  ClusterLink* const link_;
  Manifest* const state_;
  const uint64_t job_id_;
  const Sink sink_;
  const Options options_;
  Tolerance tolerance_ = Tolerance::kNone;
  std::set<uint64_t> sloppy_;  // or still changing from that
  std::set<uint64_t> erased_;
  std::set<uint64_t> dropped_;   // since Begin; they may come back
  std::set<uint64_t> suspects_;  // they may have failed this snapshot or the one before
  absl::Status last_failure_;
  MonotonicTime caught_up_at_;  // or when the last warning was given
  uint64_t records_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_CLUSTER_READER_H_
