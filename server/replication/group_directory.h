// What any thread may know of the groups on this node, without asking their workers.
#ifndef SERVER_REPLICATION_GROUP_DIRECTORY_H_
#define SERVER_REPLICATION_GROUP_DIRECTORY_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "common/mutex.h"
#include "kv/v1/admin.pb.h"
#include "server/replication/lease_view.h"
#include "server/replication/replica_stats.h"
#include "server/runtime/runtime.h"

namespace quorate {

// What metrics tell of a replica, as of about the last second. Written by the group's worker
// (request_rows, deletions and due_at: by the apply loop).
struct GroupStats {
  std::atomic<kv::v1::ReplicaRole> role{kv::v1::REPLICA_ROLE_UNSPECIFIED};
  std::atomic<bool> quarantined{false};
  std::atomic<bool> returning{false};
  std::atomic<bool> quiet{false};
  std::atomic<uint64_t> term{0};
  std::atomic<uint64_t> apply_lag{0};
  std::atomic<uint64_t> commit_lag{0};
  std::atomic<uint64_t> follower_lag{0};
  std::atomic<uint64_t> log_bytes{0};
  std::atomic<uint64_t> open_writes{0};
  std::atomic<uint64_t> open_reads{0};
  std::atomic<uint64_t> request_rows{0};
  std::atomic<uint64_t> deletions{0};
  std::atomic<MonotonicTime> due_at{MonotonicTime::max()};
};

// The published facts of one group. Written by the group's worker (`wanted`: by the host), read by
// anyone.
struct GroupSlot {
  explicit GroupSlot(GroupId group_id) : group(group_id) {}

  const GroupId group;
  LeaseSlot lease;
  // The apply loop's; beside the lease, since lease reads look at both.
  PositionSlot applied;
  // When the group's time was zero by this node's steady clock, had it never stood still; rather
  // too late than too early. The apply loop's, once the replica runs.
  std::atomic<MonotonicTime> time_zero{};
  // At least ReplicaMeta.expired_through_us, while the replica leads. The apply loop writes it.
  std::atomic<uint64_t> expired_through_us{0};
  // A replica is here, is being started, or will be.
  std::atomic<bool> wanted{false};
  // ReplicaSpec's. Written by the host.
  std::atomic<uint64_t> changes_ms{0};
  // Node of the leader as far as known; 0: unknown.
  std::atomic<NodeId> leader_node{};
  // Snapshots of the replica here that are being read for followers, or were, and the worker has
  // not heard of the end (SnapshotSender). Their receivers go on with the log.
  std::atomic<uint32_t> snapshots_open{0};
  // Of all WriteRequests alive for it.
  std::atomic<size_t> write_bytes{0};
  GroupStats figures;

  GroupSlot* next = nullptr;  // set before the slot is published, then constant
};

// Finds slots by group without locks: a request on a network thread must not meet another one's
// lock. A slot, once made, stays until the directory goes: group ids are never given twice, so
// their number is that of all replicas the node ever held in this life, at about 100 bytes each.
class GroupDirectory {
 public:
  GroupDirectory() = default;
  ~GroupDirectory();
  GroupDirectory(const GroupDirectory&) = delete;
  GroupDirectory& operator=(const GroupDirectory&) = delete;

  // Null when the node never held the group.
  [[nodiscard]] GroupSlot* Find(GroupId group) const;
  GroupSlot* FindOrMake(GroupId group) ABSL_LOCKS_EXCLUDED(making_);

  // Of the groups that are wanted here, by group.
  [[nodiscard]] std::vector<ReplicaStats> Figures() const;
  // Known leaders of the groups that are wanted here.
  [[nodiscard]] std::map<GroupId, NodeId> Leaders() const;

 private:
  static constexpr size_t kBuckets = 4096;  // consecutive ids spread evenly

  // Heads of lists that only grow at the front.
  std::array<std::atomic<GroupSlot*>, kBuckets> buckets_{};
  Mutex making_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_GROUP_DIRECTORY_H_
