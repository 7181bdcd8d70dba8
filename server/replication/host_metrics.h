#ifndef SERVER_REPLICATION_HOST_METRICS_H_
#define SERVER_REPLICATION_HOST_METRICS_H_

#include "kv/v1/key_value.pb.h"
#include "server/replication/request_trace.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

namespace quorate {

// The metrics of a ReplicaHost, looked up once in the node's registry. Thread-safe. Per-group
// metrics are in GroupStats (group_directory.h).
struct HostMetrics {
  explicit HostMetrics(MetricsRegistry& registry);

  // Records the stage latencies of a write that is being answered.
  void CountWrite(const StageTimes& stages, MonotonicTime now);
  // Records the time taken to write one batch to the data store.
  void CountApply(Duration took);
  void CountPause(Duration took);
  // Counts a read, unless TryLeaseGet has served it.
  void CountRead(kv::v1::ServedBy served_by) {
    (served_by == kv::v1::SERVED_BY_LEADER_LEASE ? reads_by_lease_queued
     : served_by == kv::v1::SERVED_BY_REPLICA    ? reads_by_replica
                                                 : reads_by_index)
        .Add();
  }

  Counter& reads_by_lease;         // on the caller's thread
  Counter& reads_by_lease_queued;  // through a worker's queue
  Counter& reads_by_index;
  Counter& reads_by_replica;  // at a follower, or possibly stale
  Counter& reads_from_disk;
  Counter& prefetches;
  Counter& pages;
  Counter& prevotes_started;
  Counter& elections_started;
  Counter& leader_changes;
  Counter& step_downs;
  Counter& snapshots_sent;
  Counter& snapshots_installed;
  Counter& snapshots_resumed;
  Counter& snapshot_chunks_stale;
  Counter& snapshot_bytes_sent;
  Counter& expired;
  Counter& changes_stored_bytes;
  Histogram& write_queue;
  Histogram& write_log;
  Histogram& write_replicate;
  Histogram& write_apply;
  Histogram& apply_duration;
  Histogram& apply_bytes;
  Histogram& write_pause;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_HOST_METRICS_H_
