#ifndef SERVER_REPLICATION_RAFT_GROUPS_REPLICA_SET_H_
#define SERVER_REPLICATION_RAFT_GROUPS_REPLICA_SET_H_

#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "common/mutex.h"
#include "server/replication/host_context.h"
#include "server/replication/raft_groups/worker.h"

namespace quorate {

// Starts, updates and removes a node's replicas. Each change runs through its group's apply loop,
// so that changes take effect in order; where a replica takes over another one's data, through the
// background loop first.
//
// The host and posted tasks share ownership. Thread-safe.
class ReplicaSet : public std::enable_shared_from_this<ReplicaSet> {
 public:
  ReplicaSet(std::shared_ptr<HostContext> context, std::vector<std::shared_ptr<Worker>> workers)
      : context_(std::move(context)), workers_(std::move(workers)) {}

  // Implements ReplicaHost::SetReplicas.
  void Set(std::vector<ReplicaSpec> specs);
  // No replica starts after this.
  void Stop();

  [[nodiscard]] size_t WorkerIndexOf(GroupId group) const {
    return group.value() % workers_.size();
  }
  [[nodiscard]] const std::shared_ptr<Worker>& WorkerOf(GroupId group) const {
    return workers_[WorkerIndexOf(group)];
  }

 private:
  // A replica that is wanted, or being removed.
  struct Entry {
    ReplicaSpec spec;
    bool removing = false;
    // Begins when the removal of the earlier incarnation is done.
    std::optional<ReplicaSpec> successor;
  };

  void PostInOrder(const ReplicaSpec& spec, Task task) const;
  void BeginReplica(const ReplicaSpec& spec);
  void RetryTakeOverLater(const ReplicaSpec& spec);
  void UpdateReplica(ReplicaSpec& known, ReplicaSpec spec) const;
  void BeginRemoval(const ReplicaSpec& spec);
  // These two run on the background loop. Orphans are stored replicas that no spec mentions:
  // damaged ones that have been replaced, and those whose removal a restart interrupted.
  void FinishRemoval(const ReplicaSpec& spec);
  void RemoveOrphans();

  const std::shared_ptr<HostContext> context_;
  const std::vector<std::shared_ptr<Worker>> workers_;
  Mutex mutex_;  // also held while posting, so that an update follows its replica's start
  std::map<GroupId, Entry> entries_ ABSL_GUARDED_BY(mutex_);
  bool checked_orphans_ ABSL_GUARDED_BY(mutex_) = false;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_REPLICA_SET_H_
