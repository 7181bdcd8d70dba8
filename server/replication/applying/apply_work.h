// The messages between the workers and the apply loop.
#ifndef SERVER_REPLICATION_APPLYING_APPLY_WORK_H_
#define SERVER_REPLICATION_APPLYING_APPLY_WORK_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "raft/log_storage.h"
#include "raft/types.h"
#include "server/replication/applying/request.h"
#include "server/replication/applying/transaction_table.h"

namespace quorate {

class ReplicaState;
class StagedSnapshot;

// A request that met a lock. It has not been answered, and has had no effect.
struct BlockedRequest {
  std::shared_ptr<OpenRequest> request;
  KeyLock lock;  // index 0: the lock may be another's, so try again at once
};

// Reports the result of one replica's ApplyWork to its worker.
struct AppliedNotice {
  GroupId group;
  ReplicaId replica;
  raft::LogIndex index{};
  std::optional<raft::LogIndex> before_chunks{};  // ReplicaState::IndexBeforeChunks
  uint64_t last_stamp = 0;
  uint64_t wall_ms_max = 0;  // as in ReplicaMeta
  // When the first row of the expiry index is due. Unset if the index is empty.
  std::optional<MonotonicTime> due_at{};
  bool due_left = false;      // ReplicaState::due_left
  bool awaits_space = false;  // the next entry would rewrite more than the disk has room for
  // The replica's data is now at least as new as the snapshot that it was given.
  bool snapshot_installed = false;
  // If not empty, the replica is quarantined for this reason.
  std::string fault{};
  // The fault is damage to this replica's own log or data, so its peers may be healthy.
  bool damaged = false;
  // The requests that have been answered, or are in `blocked`.
  std::vector<std::shared_ptr<OpenRequest>> finished{};
  std::vector<BlockedRequest> blocked{};
};

// The interface through which the apply loops and the readers reach a worker. Thread-safe.
class AppliedSink {
 public:
  virtual ~AppliedSink() = default;
  virtual void OnApplied(std::vector<AppliedNotice> notices) = 0;
  // Identifies the worker, so that a turn's notices are delivered in a deterministic order.
  [[nodiscard]] virtual size_t number() const = 0;
};

// Notifies the worker of a read that took more than one turn of the apply loop.
inline void FinishLate(GroupId group, ReplicaId replica, std::shared_ptr<ReadRequest> read,
                       AppliedSink& worker, std::optional<KeyLock> blocked_by = std::nullopt) {
  AppliedNotice notice{.group = group, .replica = replica};
  if (blocked_by) {
    notice.blocked.push_back({.request = read, .lock = *std::move(blocked_by)});
  }
  notice.finished.push_back(std::move(read));
  std::vector<AppliedNotice> notices;
  notices.push_back(std::move(notice));
  worker.OnApplied(std::move(notices));
}

// What one turn of a worker asks of the apply loop for one replica. Reads run after the entries.
struct ApplyWork {
  std::shared_ptr<ReplicaState> replica;
  std::shared_ptr<AppliedSink> worker;
  std::shared_ptr<const raft::LogStorage> log{};  // set with entries, to read chunks back
  std::vector<raft::Entry> entries{};
  // The requests for those of `entries` that were proposed here, in order. Several may share one.
  std::vector<std::shared_ptr<WriteRequest>> writes{};
  std::vector<std::shared_ptr<ReadRequest>> reads{};
  bool refuses_waiting_reads = false;  // set alone, if the replica is stuck without room
  // Replaces the replica's data, before the entries are applied.
  std::shared_ptr<StagedSnapshot> snapshot{};
  // Set with entries or a snapshot: a local time by which the group time had reached theirs.
  std::optional<MonotonicTime> time_runs_from{};
  // The apply loop collects here those of `writes` and `reads` that met a lock.
  std::vector<BlockedRequest> blocked{};
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_APPLY_WORK_H_
