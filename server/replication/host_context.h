#ifndef SERVER_REPLICATION_HOST_CONTEXT_H_
#define SERVER_REPLICATION_HOST_CONTEXT_H_

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/mutex.h"
#include "server/replication/cache_keeper.h"
#include "server/replication/damage_list.h"
#include "server/replication/expiry_time.h"
#include "server/replication/group_directory.h"
#include "server/replication/host_metrics.h"
#include "server/replication/quiet_group_index.h"
#include "server/replication/reader_pool.h"
#include "server/replication/replica_host.h"
#include "server/replication/replica_listener.h"
#include "server/replication/replica_transport.h"
#include "server/replication/retained_logs.h"
#include "server/replication/rollback_check.h"
#include "server/replication/transaction_directory.h"
#include "server/runtime/log.h"
#include "server/runtime/runtime.h"
#include "server/storage/disk_space.h"

namespace quorate {

class SnapshotExchange;

// The state that the parts of a ReplicaHost share. It is held by shared_ptr, since tasks left on a
// loop may outlive the host. Tasks reach the stores, transport and listeners only through a Gate,
// which the host closes before those are destroyed.
struct HostContext {
  HostContext(const Runtime& node_runtime, const ReplicaHost::Options& host_options,
              const ReplicaHost::Parts& parts)
      : runtime(node_runtime),
        options(host_options),
        data(parts.data),
        log(parts.log),
        writer(parts.writer),
        transport(parts.transport),
        cluster(parts.cluster),
        changes(parts.changes),
        notes(parts.notes),
        space(parts.space),
        caches(parts.caches),
        round_trips(parts.round_trips),
        wall_clock_of(parts.wall_clock_of),
        metrics(*runtime.metrics),
        peer_messages_dropped(runtime.metrics->GetCounter(
            {.name = "quorate_peer_messages_dropped_total",
             .help = "Raft messages of peers that found their worker's inbox full."})) {}

  [[nodiscard]] MonotonicTime Now() const { return runtime.clock->Now(); }

  // Computes ReadAnswer::ttl_ms for a record of a local replica. Thread-safe.
  [[nodiscard]] uint64_t TtlMsIn(GroupId group, uint64_t expiry_us) const {
    if (expiry_us == 0 || IsGroupOfOwner(group)) {
      return 0;
    }
    return TtlMsLeft(expiry_us, GroupTimeOf(*directory.Find(group)));
  }
  [[nodiscard]] uint64_t GroupTimeOf(const GroupSlot& slot) const {
    const Duration age = Now() - slot.time_zero.load(std::memory_order_relaxed);
    return static_cast<uint64_t>(std::max(age, Duration::zero()) / std::chrono::microseconds(1));
  }
  // Returns the last due time of the records that a linearizable read must refuse, because their
  // removal should have been logged long ago. Call it before reading the data.
  [[nodiscard]] uint64_t OverdueThrough(const GroupSlot& slot) const {
    constexpr uint64_t kLateMaxUs = 2'000'000;
    if (IsGroupOfOwner(slot.group)) {
      return 0;
    }
    return slot.misses_stop ? UINT64_MAX : std::max(GroupTimeOf(slot), kLateMaxUs) - kLateMaxUs;
  }

  // Has the replica rebuilt if a read's error shows damage. Thread-safe.
  void NoteUnreadable(GroupId group, ReplicaId replica, const absl::Status& why) {
    if (damaged.AddIfDamage(group, {.replica = replica}, why)) {
      LogError("replica/damaged",
               {{"group", group.value()}, {"error", std::string(why.message())}});
    }
  }

  // Returns the queue for one kind of reads of a local replica. Thread-safe.
  [[nodiscard]] ReaderPool::Queue QueueOf(ReaderPool::Kind kind, GroupId group) const {
    const GroupSlot& slot = *directory.Find(group);
    return {.kind = kind, .keyspace_id = slot.keyspace_id, .value_bytes_max = slot.value_bytes_max};
  }

  // Records a stamp that was assigned or applied on this node. Thread-safe.
  void SawStamp(uint64_t stamp) {
    uint64_t newest = newest_stamp.load(std::memory_order_relaxed);
    while (newest < stamp &&
           !newest_stamp.compare_exchange_weak(newest, stamp, std::memory_order_relaxed)) {
    }
  }

  // Records the first error of either store, which stops all writes until a restart. Thread-safe.
  void Poison(const absl::Status& status) {
    if (poisoned.exchange(true)) {
      return;
    }
    LogError("node/store_failed", {{"why", status.ToString()}});
    const MutexLock lock(&poison_mutex);
    poison = status;
  }
  [[nodiscard]] absl::Status StoreHealth() const {
    const MutexLock lock(&poison_mutex);
    return poison;
  }

  const Runtime runtime;
  const ReplicaHost::Options options;
  DataStore* const data;
  LogStore* const log;
  LogWriter* const writer;
  ReplicaTransport* const transport;
  ClusterApplier* const cluster;
  ChangeFeed* const changes;
  WriteNotes* const notes;
  DiskSpace* const space;
  CacheKeeper* const caches;
  const RoundTrips* const round_trips;
  const std::function<std::optional<WallBounds>(NodeId)> wall_clock_of;
  // Constant from the first SetReplicas on; called by several loops at once.
  std::vector<ReplicaListener*> listeners;
  HostMetrics metrics;
  // The host owns this, and sets it before the workers start.
  SnapshotExchange* snapshots = nullptr;

  const std::shared_ptr<ReaderPool> readers = std::make_shared<ReaderPool>(runtime);
  GroupDirectory directory;
  TransactionDirectory transactions;
  DamageList damaged;
  RollbackCheck rollback_check = RollbackCheck::Of(log, options.held_at_start);
  // The quiet groups that this node leads, by follower node, and that it follows, by leader node.
  QuietGroupIndex led_quietly;
  QuietGroupIndex followed_quietly;
  // For lagging followers, one log may grow to half of log_bytes_max, and all together to twice it.
  RetainedLogs retained_logs{2 * options.log_bytes_max};
  std::atomic<uint64_t> newest_stamp{0};
  // ReplicaHost::SetFeatureLevel.
  std::atomic<uint32_t> feature_level{options.feature_level};
  std::atomic<bool> poisoned{false};
  mutable Mutex poison_mutex;
  absl::Status poison ABSL_GUARDED_BY(poison_mutex);
  // Counts the replicas that are still starting, or still catching up after a power loss.
  std::atomic<size_t> starting{0};
  std::atomic<size_t> replicas{1};  // how many share DiskSpace::KeptLogBytesMax
  std::atomic<bool> flush_under_way{false};
  Counter& peer_messages_dropped;
  // The total size of all live WriteRequests.
  std::atomic<size_t> write_bytes{0};
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_HOST_CONTEXT_H_
