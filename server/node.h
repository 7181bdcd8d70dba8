#ifndef SERVER_NODE_H_
#define SERVER_NODE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "raft/types.h"
#include "server/cluster/membership_options.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/cluster/readiness.h"
#include "server/entry/admin_interface.h"
#include "server/entry/services.h"
#include "server/maintenance/consistency_checker.h"
#include "server/maintenance/hinted_handoff.h"
#include "server/maintenance/repair_scheduler.h"
#include "server/maintenance/tombstone_purger.h"
#include "server/replication/replica_host.h"
#include "server/runtime/runtime.h"
#include "server/watch/watch_limits.h"

namespace rocksdb {
struct Options;
}  // namespace rocksdb

namespace quorate {

namespace redis {
class ScriptRunner;
}  // namespace redis

class RequestEntry;
class AuditLog;
class ClusterView;
class LogWriter;
struct NodeParts;
struct RedisServices;

struct NodeOptions {
  // Created if missing. Only one node may use it at a time.
  std::string data_dir;
  // The advertised host:port for clients, for peers, and for metrics and health checks.
  std::string client_address;
  std::string peer_address;
  std::string http_address;
  // As in kv.v1.Node.
  std::string resp_address;
  std::string resp_keyspace;
  // Peer addresses (host:port) of seed nodes. The list may include this node.
  std::vector<std::string> join;
  // Overrides the peer addresses that these nodes advertise.
  std::map<NodeId, std::string> peer_addresses;
  // A path such as "region/zone"; may be empty.
  std::string zone;
  // Share of the data relative to other nodes, at least 1.
  uint32_t weight = 1;
  // RocksDB's block cache for data.
  size_t cache_bytes = size_t{256} << 20;
  // The recent log entries that stay in memory.
  size_t log_cache_bytes = size_t{32} << 20;
  // The tables that say which keys of cache keyspaces are used.
  size_t use_table_bytes = size_t{256} << 20;
  // The memtable size of each of the two RocksDB instances.
  size_t write_buffer_bytes = size_t{64} << 20;
  // How many compactions each of them may run at once.
  size_t compaction_jobs = 1;
  // See DiskSpace::Options.
  uint64_t ballast_bytes_max = 0;
  // Applied last to the options of every RocksDB instance. The simulator turns off what would make
  // a write wait for a background job.
  std::function<void(rocksdb::Options&)> adjust_storage;
  // If set, wraps the node's log writer. The simulator uses it to model fsync latency.
  std::function<std::unique_ptr<LogWriter>(std::unique_ptr<LogWriter>)> adjust_log_writer;
  // Timing and limits of replication and membership. Idle groups may quiesce, because the node
  // monitors their leaders through node heartbeats.
  ReplicaHost::Options replication{.quiet_after = std::chrono::seconds(5)};
  MembershipTiming membership;
  // The settings of a cluster that this node creates.
  kv::v1::ClusterSettings first_settings{};
  // For keyspaces that are created without a number of replicas; 0 means kReplicasDefault.
  uint32_t default_replicas = 0;
  // Anti-entropy repair, hinted handoff and tombstone purging in quorum keyspaces.
  RepairOptions repair;
  HintOptions hints;
  PurgeOptions purge;
  // Consistency checks between the replicas of Raft partitions.
  ConsistencyCheckOptions data_checks;
  WatchLimits watches;
  // Makes the Lua interpreter of a Redis keyspace. If it is empty, the node runs no scripts.
  std::function<std::unique_ptr<redis::ScriptRunner>()> scripts;
  // Forwarded requests share it with the fronts. It is required, and must outlive the node.
  RequestEntry* entry = nullptr;
  // The node's ports reject plaintext. With authentication on, this must hold for every node.
  bool requires_tls = false;
  // Clients must authenticate to this node even while the cluster has authentication off.
  bool requires_auth = false;
  // Must outlive the node. If null, no audit log is kept.
  AuditLog* audit = nullptr;
  // A dedicated loop for the SpaceReclaimer and the FileEraser, to be stopped with the runtime's
  // loops. If null, deleted data leaves the files only as a side effect of further writes.
  Executor* reclaimer = nullptr;
  // The program's version and options, as reported by GetNodeStatus.
  std::string version;
  std::vector<kv::v1::NodeSetting> settings{};
};

// One node: stores, replicas, membership and services on one Runtime. kvd runs one, and the
// simulator several.
//
// The lifecycle is: construct, Start, serve, Stop, stop the runtime's loops, destroy. If the loops
// will never run again (a simulated crash), Stop may be skipped, since the destructor waits for
// nothing. The destructor must not run while any loop is running a task.
//
// Call Start, Stop and the destructor from one thread outside the loops. The rest is thread-safe.
class Node {
 public:
  // What `runtime` points to outlives the node.
  Node(const Runtime& runtime, NodeOptions options);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // Opens the data directory and starts taking part in the cluster. All startup disk reads happen
  // here, on the calling thread. An error names the cause and a remedy; only destruction may
  // follow.
  absl::Status Start();

  // Transfers leadership of local groups to peers. Call it before Stop. See ReplicaHost.
  void HandOverLeadership(absl::AnyInvocable<void()> done);
  // Rejects new requests with SHUTTING_DOWN and ends those in flight as unknown or not done. Waits
  // until the loops no longer use the node. Call it after Start; a second call does nothing.
  void Stop();

  // Drops what the node only caches outside RocksDB. Nothing else shrinks these caches while writes
  // are refused, so call it every few seconds while memory is short. Requires Start.
  void FreeMemory();
  // The last resort when memory stays short: reads get slower, so that writes can go on.
  void EmptyBlockCache();

  // The services exist from Start until the node is destroyed.
  [[nodiscard]] KeyValueService* key_value_service();
  [[nodiscard]] WatchService* watch_service();
  [[nodiscard]] AdminService* admin_service();
  [[nodiscard]] RedisServices redis_services();
  // Checks that the caller may read the node's metrics. Requires Start.
  [[nodiscard]] absl::Status AuthorizeMetrics(std::shared_ptr<const internal::v1::Caller> caller);

  [[nodiscard]] NodeReadiness readiness() const;
  // Reports only problems that need a restart.
  [[nodiscard]] NodeReadiness health() const;
  // The ids are 0 or empty until the node belongs to a cluster. Requires Start.
  [[nodiscard]] PeerSelf identity() const;
  // Returns null until the node belongs to a cluster.
  [[nodiscard]] std::shared_ptr<const ClusterView> cluster_view() const;
  // Used by metrics and by the simulator's invariant checks. Requires Start.
  [[nodiscard]] ReplicaHost* replica_host();
  // Counts the pending deadline and backoff timers of requests. A finished request leaves none.
  [[nodiscard]] size_t call_timers() const;

 private:
  using Parts = NodeParts;

  absl::Status OpenStores();
  absl::Status LoadRecords();
  void Compose();
  void ComposeReplicas();
  void ComposeExchanges();
  void ComposeOwners();
  void ComposeMembership();
  void ComposeCoordinator();
  void ComposeMaintenance();
  void ComposePolicies();
  void ComposeKeyValue();
  void ComposeWatches();
  void ComposeServices();
  void ComposeContext();
  void ComposeMetrics();
  void StartReclaiming();

  const Runtime runtime_;
  const NodeOptions options_;
  std::unique_ptr<Parts> parts_;
};

}  // namespace quorate

#endif  // SERVER_NODE_H_
