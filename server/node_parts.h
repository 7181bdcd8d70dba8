// The components of a Node. Only Node's own source files include this.
#ifndef SERVER_NODE_PARTS_H_
#define SERVER_NODE_PARTS_H_

#include <atomic>
#include <memory>
#include <vector>

#include "server/admin/admin_service.h"
#include "server/admin/task_monitor.h"
#include "server/cache/caches.h"
#include "server/cluster/membership.h"
#include "server/cluster/meta_client.h"
#include "server/cluster/peers/address_book.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/state/cluster_view.h"
#include "server/cluster/state/meta_group.h"
#include "server/cluster/state/state_publisher.h"
#include "server/cluster/state/stored_state.h"
#include "server/exchange/page_exchange.h"
#include "server/exchange/read_index_exchange.h"
#include "server/exchange/replica_reader.h"
#include "server/exchange/request_sampler.h"
#include "server/jobs/copy/keyspace_copies.h"
#include "server/maintenance/consistency_checker.h"
#include "server/maintenance/deduplication_trimmer.h"
#include "server/maintenance/file_eraser.h"
#include "server/maintenance/owner_stream.h"
#include "server/maintenance/policy_changer.h"
#include "server/maintenance/tombstone_purger.h"
#include "server/node_metrics.h"
#include "server/quorum/owner_exchange.h"
#include "server/quorum/placed_owners.h"
#include "server/redis/execution/executors.h"
#include "server/redis/execution/wakeup_exchange.h"
#include "server/runtime/call_deadline.h"
#include "server/service/admitted_service.h"
#include "server/service/forwarding/forwarding_service.h"
#include "server/service/forwarding/request_exchange.h"
#include "server/service/guard/guarded_services.h"
#include "server/service/key_value_service.h"
#include "server/service/measured_service.h"
#include "server/service/service_context.h"
#include "server/service/watch_service.h"
#include "server/storage/data_store.h"
#include "server/storage/log_store.h"
#include "server/storage/log_writer.h"
#include "server/storage/node_records.h"
#include "server/storage/space_reclaimer.h"
#include "server/transactions/transactions.h"
#include "server/watch/watches.h"

namespace quorate {

// Passes each view that membership has published on to several parts.
struct ViewListeners final : ViewListener {
  void OnView(std::shared_ptr<const ClusterView> view) override {
    for (ViewListener* const listener : all) {
      listener->OnView(view);
    }
  }

  std::vector<ViewListener*> all;
};

struct NodeOptions;

// Returns the record that a node with these options advertises to the cluster.
[[nodiscard]] kv::v1::Node AnnouncedBy(const NodeOptions& options);

// Members are in dependency order, so each is destroyed before those that it uses.
struct NodeParts {
  AuthorizedWrites authorized_writes;  // first, since every in-flight write is registered here
  std::unique_ptr<DiskSpace> space;
  std::unique_ptr<LogStore> log;
  std::unique_ptr<DataStore> data;
  std::unique_ptr<LogWriter> writer;
  std::unique_ptr<SpaceReclaimer> reclaimer;  // null without NodeOptions::reclaimer
  std::unique_ptr<NodeRecords> records;
  NodeIdentity identity;  // as of this start
  ReplicaHost::Options replication;
  internal::v1::ClusterState cached;
  StoredState stored;  // the on-disk layout of `cached`

  // Request handlers use `calls`, a runtime whose clock and control loop timers come from
  // `call_time`. This lets Stop expire all their deadlines at once.
  std::unique_ptr<CallDeadline> call_time;
  Runtime calls;
  std::unique_ptr<AddressBook> addresses;
  std::unique_ptr<PeerRoutes> routes;
  std::unique_ptr<PeerMessenger> messenger;
  PublishedView view;
  std::unique_ptr<FileEraser> eraser;  // null without NodeOptions::reclaimer
  ViewListeners view_listeners;
  std::unique_ptr<Guard> guard;
  std::unique_ptr<AdmissionWindow> window;
  std::unique_ptr<StatePublisher> state_publisher;
  std::unique_ptr<Liveness> liveness;
  ServiceContext context;
  std::unique_ptr<MetaGroup> meta;
  std::unique_ptr<ConflictLog> conflicts;
  std::unique_ptr<ChangeFeed> feed;
  WriteNotes write_notes;
  std::unique_ptr<Caches> caches;
  std::unique_ptr<ReplicaHost> host;
  std::unique_ptr<MetaClient> meta_client;
  std::unique_ptr<Readiness> readiness;
  std::unique_ptr<Membership> membership;
  std::unique_ptr<ReadIndexExchange> read_indexes;
  std::unique_ptr<ReplicaReader> replica_reader;
  std::unique_ptr<PageExchange> pages;
  std::unique_ptr<NoteExchange> notes;
  std::unique_ptr<RequestSampler> sampler;
  std::unique_ptr<LoadTracker> load;
  std::unique_ptr<HintStore> hint_store;
  std::unique_ptr<OwnerExchange> owners;
  std::unique_ptr<PlacedOwners> placed_owners;
  std::unique_ptr<OwnerStream> owner_stream;
  LatencyTracker read_times;
  QuorumContext quorum;
  std::unique_ptr<Coordinator> coordinator;
  std::unique_ptr<RepairScheduler> repair;
  std::unique_ptr<HintedHandoff> hints;
  std::unique_ptr<PolicyChanger> policies;
  std::unique_ptr<TombstonePurger> purges;
  std::unique_ptr<ConsistencyChecker> data_checks;
  std::unique_ptr<DeduplicationTrimmer> trimmer;
  std::unique_ptr<redis::WakeupExchange> wakeups;
  std::unique_ptr<redis::Executors> redis;
  // The services that execute requests locally: one for client threads, one for the node's loops.
  std::unique_ptr<NodeKeyValueService> served_here;
  ServiceContext context_of_loops;
  std::unique_ptr<NodeKeyValueService> served_on_loops;
  std::unique_ptr<AdmittedService> admitted_for_nodes;
  std::unique_ptr<KeyValueService> for_nodes;
  std::unique_ptr<RequestExchange> requests;
  std::unique_ptr<PartitionClient> partition_client;
  std::unique_ptr<Transactions> transactions;
  std::unique_ptr<Backups> backups;
  std::unique_ptr<KeyspaceCopies> copies;
  std::unique_ptr<TaskMonitor> tasks;
  std::unique_ptr<ForwardingService> key_value;
  std::unique_ptr<AdmittedService> admitted;
  std::unique_ptr<MeasuredService> measured;
  std::unique_ptr<Watches> watches;
  std::unique_ptr<NodeWatchService> watch;
  std::unique_ptr<NodeWatchService> messages;
  std::unique_ptr<NodeAdminService> admin;
  // The ports use these wrappers, which check authorization.
  std::unique_ptr<KeyValueService> guarded_key_value;
  std::unique_ptr<WatchService> guarded_watch;
  std::unique_ptr<AdminService> guarded_admin;
  std::unique_ptr<NodeMetrics> metrics;
  std::atomic<bool> started = false;  // atomic, since any thread may check readiness
  bool stopped = false;
};

}  // namespace quorate

#endif  // SERVER_NODE_PARTS_H_
