// One node, composed: stores, replicas, membership and services on one Runtime. What kvd's main()
// makes one of, and the simulator several.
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
#include "server/maintenance/consistency_checker.h"
#include "server/maintenance/hinted_handoff.h"
#include "server/maintenance/repair_scheduler.h"
#include "server/maintenance/tombstone_purger.h"
#include "server/replication/replica_host.h"
#include "server/runtime/runtime.h"
#include "server/service/admin_interface.h"
#include "server/service/services.h"
#include "server/watch/watch_limits.h"

namespace rocksdb {
struct Options;
}  // namespace rocksdb

namespace quorate {

class Admission;
class AuditLog;
class ClusterView;
class LogWriter;
struct NodeParts;

struct NodeOptions {
  // The node's folder; made when missing. One node at a time uses it.
  std::string data_dir;
  // host:port as others reach them: clients, nodes, and metrics and health.
  std::string client_address;
  std::string peer_address;
  std::string http_address;
  // Peer addresses (host:port) of nodes to find a cluster by. May name this node itself.
  std::vector<std::string> join;
  // Where to reach a node's peer port instead of at the address it tells.
  std::map<NodeId, std::string> peer_addresses;
  // A path such as "region/zone"; may be empty.
  std::string zone;
  // Share of the data relative to other nodes, at least 1.
  uint32_t weight = 1;
  // RocksDB's block cache for data.
  size_t cache_bytes = size_t{256} << 20;
  // Bytes that each of the two RocksDB instances gathers in memory before it writes a sorted file.
  size_t write_buffer_bytes = size_t{64} << 20;
  // Applied last to the options of every RocksDB instance. The simulator turns off what would make
  // a write wait for a background job.
  std::function<void(rocksdb::Options&)> adjust_storage;
  // Stands before the node's log writer, where set. The simulator lets a write be told of only when
  // the time of its fsync has passed.
  std::function<std::unique_ptr<LogWriter>(std::unique_ptr<LogWriter>)> adjust_log_writer;
  // Timing and bounds of replication and of membership. Idle groups go quiet, since a node watches
  // over those who lead what is quiet here.
  ReplicaHost::Options replication{.quiet_after = std::chrono::seconds(5)};
  MembershipTiming membership;
  // How owners of quorum partitions are kept equal, and what is kept for those out of reach.
  RepairOptions repair;
  HintOptions hints;
  // How tombstones are removed there.
  PurgeOptions purge;
  // How replicas of raft partitions are compared.
  DataCheckOptions data_checks;
  // What watches may take of the node.
  WatchLimits watches;
  // The bounds of the node's front door, which hold for what other nodes pass on too; outlives the
  // node. Null: that has bounds of its own.
  Admission* admission = nullptr;
  // Its ports take no plaintext. A cluster that requires names has no other nodes.
  bool requires_tls = false;
  // Clients need a name here even while the cluster does not require one.
  bool closed = false;
  // Outlives the node. Null: none is kept.
  AuditLog* audit = nullptr;
  // A loop for the SpaceReclaimer alone, to be stopped as the runtime's are. Null: disk comes back
  // only as more is written.
  Executor* reclaimer = nullptr;
  // The program's version and options, as told by GetNodeStatus.
  std::string version;
  std::vector<kv::v1::NodeSetting> settings{};
};

// Life: construct, Start, serve, Stop, stop the runtime's loops, destroy. A node whose loops are
// gone and will never run again (the simulator's crash) is destroyed without Stop: the destructor
// waits for nothing. It must not run while one of the runtime's loops runs a task.
//
// Threads: Start, Stop and destruction from one thread outside the loops; all else from any.
class Node {
 public:
  // What `runtime` points to outlives the node.
  Node(const Runtime& runtime, NodeOptions options);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // Opens the folder and takes part in the cluster from then on. Everything that reads the disk at
  // start happens here, on the calling thread. An error names the cause and the mend; the node
  // then only wants to be destroyed.
  absl::Status Start();

  // Before Stop, for a node whose peers go on: leaders here hand over. See ReplicaHost.
  void HandOverLeadership(absl::AnyInvocable<void()> done);
  // From now on requests are refused as SHUTTING_DOWN and those under way end, as unknown or not
  // done. Waits for the loops to let go of the node. Only after Start; a second call does nothing.
  void Stop();

  // Live as long as the node; only after Start.
  [[nodiscard]] KeyValueService* key_value_service();
  [[nodiscard]] WatchService* watch_service();
  [[nodiscard]] AdminService* admin_service();
  // Whether that caller may see the node's metrics; only after Start.
  [[nodiscard]] absl::Status JudgeForMetrics(std::shared_ptr<const internal::v1::Caller> caller);

  [[nodiscard]] NodeReadiness readiness() const;
  // Only what a restart of the process mends.
  [[nodiscard]] NodeReadiness health() const;
  // Who the node is; ids are 0 or empty before it belongs to a cluster. Only after Start.
  [[nodiscard]] PeerSelf identity() const;
  // The cluster as the node knows it; null before it belongs to one.
  [[nodiscard]] std::shared_ptr<const ClusterView> cluster_view() const;
  // For metrics and for the simulator's invariants; only after Start.
  [[nodiscard]] ReplicaHost* replica_host();
  // Deadlines and pauses of what it does for callers: what has ended leaves none.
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
  void ComposeKeepers();
  void ComposePolicies();
  void ComposeKeyValue();
  void ComposeWatches();
  void ComposeServices();
  void ComposeContext();
  void ComposeMetrics();

  const Runtime runtime_;
  const NodeOptions options_;
  std::unique_ptr<Parts> parts_;
};

}  // namespace quorate

#endif  // SERVER_NODE_H_
