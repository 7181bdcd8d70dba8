#ifndef SERVER_MAINTENANCE_FILE_ERASER_H_
#define SERVER_MAINTENANCE_FILE_ERASER_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/periodic_task.h"
#include "raft/types.h"
#include "server/cluster/state/cluster_view.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

namespace quorate {

class DataStore;
class DiskSpace;
class LogStore;

// Makes the data of erased keyspaces leave this node's files (docs/operating/limits.md).
//
// The cluster state tells how many keyspaces were ever erased, and a node record for how many of
// them the files are clean. While the two differ, an erasure is owed. So neither a crash nor an
// absence loses one, and moves alone cause none. An erasure covers every replica that was ever
// removed here, since the node does not remember whose they were. It works a tenth of the time at
// most.
//
// The logs of other groups hold such data too, until they are truncated by age: hints, and what
// transactions have read. So do the answers that the primaries of such transactions keep for
// retries, until the DeduplicationTrimmer evicts them. So each erasure is repeated after both, and
// only then recorded.
//
// Owned by the node. It must outlive its loop, which it blocks during an erasure.
class FileEraser {
 public:
  // An erasure begins within four of these: two for a round, and a second round if the replicas
  // were still being removed. `kvctl keyspace purge` and the manual state that time.
  static constexpr Duration kPollInterval = std::chrono::seconds(15);

  // All of these must outlive the eraser.
  struct Parts {
    const Clock* clock;
    Executor* loop;
    const PublishedView* view;
    DataStore* data;
    LogStore* log;
    DiskSpace* space;
    MetricsRegistry* metrics;
    Duration log_age_max;  // ReplicaHost::Options::log_age_max
  };

  explicit FileEraser(const Parts& parts);

  // Starts no more erasures. DiskSpace::Stop cancels the running one. Any thread.
  void Stop() { poller_.Stop(); }

 private:
  struct Debt {
    uint64_t keyspaces = 0;  // that the cluster has ever erased
    // Replicas that are stored here but no longer placed. They may be of those keyspaces.
    std::set<ReplicaId> strays{};
    // After a first erasure: the replicas here whose answers may have held such data.
    std::set<ReplicaId> deciders{};
    bool is_held_by_others = false;  // so the second erasure must wait

    friend bool operator==(const Debt&, const Debt&) = default;
  };

  PeriodicTask::NextRun Poll();
  // Returns nothing if no erasure is owed.
  [[nodiscard]] absl::StatusOr<std::optional<Debt>> FindDebt();
  // Notes a debt, or erases what an earlier poll has noted. The pause lets short reads end.
  absl::Status Advance();
  absl::Status NoteDebt();
  // Notes whether a replica of a keyspace that stays still has a log entry or an answer that it had
  // when this first saw it.
  absl::Status LookAtOther(const kv::v1::Keyspace& keyspace, GroupId group, ReplicaId replica,
                           Debt* debt);
  absl::Status LookAtOthers(const ClusterView& view, Debt* debt);

  const Parts parts_;
  Gauge& owed_seconds_;
  Counter& erasures_;
  std::optional<MonotonicTime> owed_since_;
  std::optional<Debt> noted_;
  uint64_t mark_ = 0;         // follows the removals that `noted_` has seen
  std::optional<Debt> paid_;  // by the last erasure; repeating it would gain nothing
  uint64_t erased_once_ = 0;  // Debt::keyspaces of the last erasure without strays
  MonotonicTime repeat_at_{};
  // The next group id at that erasure, since later groups cannot have read its data. It is 0 once
  // the erasure has been repeated.
  uint64_t next_group_ = 0;
  std::map<ReplicaId, uint64_t> seen_through_;  // the first applied indexes seen since then
  PeriodicTask poller_;
};

}  // namespace quorate

#endif  // SERVER_MAINTENANCE_FILE_ERASER_H_
