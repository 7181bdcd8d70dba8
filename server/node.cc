#include "server/node.h"

#include <atomic>
#include <utility>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "rocksdb/env.h"
#include "server/cluster/address_book.h"
#include "server/cluster/identity.h"
#include "server/cluster/liveness.h"
#include "server/cluster/membership.h"
#include "server/cluster/meta_link.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/cluster_view.h"
#include "server/cluster/state/meta_group.h"
#include "server/cluster/state/state_keeper.h"
#include "server/cluster/state/stored_state.h"
#include "server/cluster/stored_fit.h"
#include "server/exchange/page_exchange.h"
#include "server/exchange/read_index_exchange.h"
#include "server/exchange/replica_reader.h"
#include "server/node_metrics.h"
#include "server/quorum/owner_exchange.h"
#include "server/quorum/placed_owners.h"
#include "server/runtime/call_time.h"
#include "server/runtime/log.h"
#include "server/runtime/run_and_wait.h"
#include "server/service/admin/admin_service.h"
#include "server/service/admin/task_keeper.h"
#include "server/service/admission.h"
#include "server/service/guard/guarded_services.h"
#include "server/service/key_value_service.h"
#include "server/service/passing/any_node_service.h"
#include "server/service/passing/request_exchange.h"
#include "server/service/service_context.h"
#include "server/service/watch_service.h"
#include "server/storage/data_store.h"
#include "server/storage/log_store.h"
#include "server/storage/log_writer.h"
#include "server/storage/node_records.h"
#include "server/upkeep/data_check_keeper.h"
#include "server/upkeep/owner_stream.h"
#include "server/upkeep/policy_keeper.h"
#include "server/watch/watches.h"

namespace quorate {
namespace {

constexpr size_t kLogCacheBytes = size_t{64} << 20;

kv::v1::Node AnnouncedBy(const NodeOptions& options) {
  kv::v1::Node node;
  node.set_address(options.client_address);
  node.set_peer_address(options.peer_address);
  node.set_http_address(options.http_address);
  node.set_zone(options.zone);
  node.set_weight(options.weight);
  node.set_feature_level(options.replication.feature_level);
  node.set_requires_tls(options.requires_tls);
  return node;
}

}  // namespace

// In the order of need: what stands below is destroyed before what it uses.
struct Node::Parts {
  OpenWrites open_writes;  // whatever holds a call holds a place in it
  std::unique_ptr<LogStore> log;
  std::unique_ptr<DataStore> data;
  std::unique_ptr<LogWriter> writer;
  std::unique_ptr<NodeRecords> records;
  NodeIdentity identity;  // as of this start
  ReplicaHost::Options replication;
  internal::v1::ClusterState cached;
  StoredState stored;                        // where that was read from
  std::unique_ptr<Admission> own_admission;  // where the options name none

  // What serves calls goes by it, and by `calls`, which has it in the place of the clock and of the
  // control loop's timers: a stop ends them all.
  std::unique_ptr<CallTime> call_time;
  Runtime calls;
  std::unique_ptr<AddressBook> addresses;
  std::unique_ptr<PeerMessenger> messenger;
  PublishedView view;
  std::unique_ptr<Guard> guard;
  std::unique_ptr<StateKeeper> state_keeper;
  std::unique_ptr<Liveness> liveness;
  ServiceContext context;
  std::unique_ptr<MetaGroup> meta;
  std::unique_ptr<ConflictLedger> conflicts;
  std::unique_ptr<ChangeFeed> feed;
  std::unique_ptr<ReplicaHost> host;
  std::unique_ptr<MetaLink> meta_link;
  std::unique_ptr<Readiness> readiness;
  std::unique_ptr<Membership> membership;
  std::unique_ptr<ReadIndexExchange> read_indexes;
  std::unique_ptr<ReplicaReader> replica_reader;
  std::unique_ptr<PageExchange> pages;
  std::unique_ptr<HintStore> hint_store;
  std::unique_ptr<OwnerExchange> owners;
  std::unique_ptr<PlacedOwners> placed_owners;
  std::unique_ptr<OwnerStream> owner_stream;
  AnswerTimes read_times;
  QuorumContext quorum;
  std::unique_ptr<Coordinator> coordinator;
  std::unique_ptr<RepairKeeper> repair;
  std::unique_ptr<HintKeeper> hints;
  std::unique_ptr<PolicyKeeper> policies;
  std::unique_ptr<PurgeKeeper> purges;
  std::unique_ptr<DataCheckKeeper> data_checks;
  std::unique_ptr<TaskKeeper> tasks;
  // What the node serves itself: for clients' threads, and for its own.
  std::unique_ptr<NodeKeyValueService> served_here;
  ServiceContext context_of_loops;
  std::unique_ptr<NodeKeyValueService> served_on_loops;
  std::unique_ptr<KeyValueService> for_nodes;
  std::unique_ptr<RequestExchange> requests;
  std::unique_ptr<AnyNodeService> key_value;
  std::unique_ptr<Watches> watches;
  std::unique_ptr<NodeWatchService> watch;
  std::unique_ptr<NodeAdminService> admin;
  // What the ports get.
  std::unique_ptr<KeyValueService> guarded_key_value;
  std::unique_ptr<WatchService> guarded_watch;
  std::unique_ptr<AdminService> guarded_admin;
  std::unique_ptr<NodeMetrics> metrics;
  std::atomic<bool> started = false;  // readiness is asked from any thread, at any time
  bool stopped = false;
};

Node::Node(const Runtime& runtime, NodeOptions options)
    : runtime_(runtime), options_(std::move(options)), parts_(std::make_unique<Parts>()) {}

Node::~Node() {
  if (parts_->started && !parts_->stopped) {
    parts_->view.Stop();
    parts_->messenger->Stop();
    // Ends what is under way while those who asked for it are still there.
    parts_->watches->Stop();
    parts_->host->Stop();
  }
}

absl::Status Node::Start() {
  for (const auto step : {&Node::OpenStores, &Node::LoadRecords}) {
    if (absl::Status status = (this->*step)(); !status.ok()) {
      return status;
    }
  }
  Compose();
  ComposeMetrics();
  Parts& parts = *parts_;
  LogInfo("node/started", {{"data_dir", options_.data_dir},
                           {"node_id", parts.identity.node_id.value()},
                           {"cluster_id", HexId(parts.identity.cluster_id)},
                           {"boot", parts.identity.boot},
                           {"epoch", parts.cached.epoch()},
                           {"peer_address", options_.peer_address}});
  // Replicas begin with the state that membership takes up, so listeners come first. The messenger
  // comes last, since peers' messages reach every part.
  parts.host->Listen({parts.membership.get(), parts.data_checks.get()});
  parts.membership->Start(std::move(parts.cached), parts.owner_stream.get());
  parts.messenger->Start({.replicas = parts.host.get(),
                          .pages = parts.pages.get(),
                          .owners = parts.owners.get(),
                          .read_indexes = parts.read_indexes.get(),
                          .policies = parts.policies.get(),
                          .purges = parts.purges.get(),
                          .checks = parts.data_checks.get(),
                          .changes = parts.watches->receiver(),
                          .requests = parts.requests.get(),
                          .control = parts.membership.get()});
  runtime_.workers[0]->Post([&parts] {
    parts.repair->Start();
    parts.hints->Start();
    parts.policies->Start();
    parts.purges->Start();
    parts.data_checks->Start();
    parts.tasks->Start();
  });
  parts.started = true;
  return absl::OkStatus();
}

absl::Status Node::OpenStores() {
  rocksdb::Env* env = runtime_.env != nullptr ? runtime_.env : rocksdb::Env::Default();
  if (const rocksdb::Status made = env->CreateDirIfMissing(options_.data_dir); !made.ok()) {
    return absl::UnavailableError(
        fmt::format("the data folder {} cannot be made: {}; check --data-dir "
                    "and its parent's permissions",
                    options_.data_dir, made.ToString()));
  }
  StoreOptions store{.path = options_.data_dir + "/log",
                     .env = runtime_.env,
                     .cache_bytes = kLogCacheBytes,
                     .write_buffer_bytes = options_.write_buffer_bytes,
                     .adjust = options_.adjust_storage};
  auto log = LogStore::Open(store);
  if (!log.ok()) {
    return log.status();
  }
  parts_->log = *std::move(log);
  store.path = options_.data_dir + "/data";
  store.cache_bytes = options_.cache_bytes;
  auto data = DataStore::Open(store);
  if (!data.ok()) {
    return data.status();
  }
  parts_->data = *std::move(data);
  return absl::OkStatus();
}

absl::Status Node::LoadRecords() {
  Parts& parts = *parts_;
  parts.records = std::make_unique<NodeRecords>(parts.log.get());
  auto cached = parts.records->LoadClusterCache();
  if (!cached.ok()) {
    return cached.status();
  }
  const auto stored = StoredState::Read(*cached, &parts.cached);
  if (!stored.ok()) {
    return absl::DataLossError(
        fmt::format("the cluster state stored in {} cannot be read ({}): wipe the folder and let "
                    "the node join anew",
                    options_.data_dir, std::string(stored.status().message())));
  }
  parts.stored = *stored;
  if (auto fits = CheckFitsStored(parts.cached, AnnouncedBy(options_), options_.data_dir);
      !fits.ok()) {
    return fits;
  }
  if (const auto rolled_back = parts.records->LoadRolledBack(); !rolled_back.ok()) {
    return rolled_back.status();
  }
  const auto power_losses = CountPowerLosses(parts.log.get(), runtime_.boot_id);
  if (!power_losses.ok()) {
    return power_losses.status();
  }
  parts.replication = options_.replication;
  parts.replication.power_losses = *power_losses;
  parts.replication.known_before = ReplicaId(parts.cached.next_incarnation());
  auto identity = BeginBoot(parts.records.get(), runtime_.seed);
  if (!identity.ok()) {
    return identity.status();
  }
  parts.identity = *std::move(identity);
  if (parts.cached.epoch() != 0 && parts.cached.cluster_id() != parts.identity.cluster_id) {
    return absl::FailedPreconditionError(fmt::format(
        "{} belongs to cluster {} but holds the state of cluster {}: two folders were mixed; "
        "restore the right one, or wipe it and let the node join anew",
        options_.data_dir, HexId(parts.identity.cluster_id), HexId(parts.cached.cluster_id())));
  }
  return absl::OkStatus();
}

void Node::Compose() {
  Parts& parts = *parts_;
  parts.writer = LogWriter::Create(runtime_, parts.log.get());
  if (const auto& wrap = options_.adjust_log_writer) {
    parts.writer = wrap(std::move(parts.writer));
  }
  parts.call_time = std::make_unique<CallTime>(runtime_.clock, runtime_.workers[0]);
  parts.calls = runtime_;
  parts.calls.clock = parts.call_time.get();
  parts.calls.workers[0] = parts.call_time.get();
  parts.addresses = std::make_unique<AddressBook>(options_.peer_addresses);
  parts.messenger =
      std::make_unique<PeerMessenger>(runtime_.network, parts.addresses.get(), parts.writer.get());
  parts.liveness = std::make_unique<Liveness>(runtime_.clock, options_.membership.dead_after);
  parts.guard = std::make_unique<Guard>(Guard::Parts{.clock = runtime_.clock,
                                                     .view = &parts.view,
                                                     .open_writes = &parts.open_writes,
                                                     .metrics = runtime_.metrics.get(),
                                                     .audit = options_.audit,
                                                     .closed = options_.closed,
                                                     .requires_tls = options_.requires_tls});
  ComposeReplicas();
  ComposeMembership();
  ComposeExchanges();
  ComposeOwners();
  ComposeContext();
  ComposeCoordinator();
  ComposeKeepers();
  ComposeKeyValue();
  ComposeWatches();
  ComposeServices();
}

void Node::ComposeReplicas() {
  Parts& parts = *parts_;
  parts.state_keeper = std::make_unique<StateKeeper>(runtime_, parts.records.get(), parts.stored);
  parts.meta = std::make_unique<MetaGroup>(parts.state_keeper.get());
  parts.feed = std::make_unique<ChangeFeed>(options_.watches.feed_bytes_each,
                                            options_.watches.feed_bytes_max);
  parts.host = ReplicaHost::Create(runtime_, parts.replication,
                                   {.data = parts.data.get(),
                                    .log = parts.log.get(),
                                    .writer = parts.writer.get(),
                                    .mail = parts.messenger.get(),
                                    .cluster = parts.meta.get(),
                                    .changes = parts.feed.get()});
  parts.meta_link = std::make_unique<MetaLink>(MetaLink::Parts{.clock = runtime_.clock,
                                                               .host = parts.host.get(),
                                                               .messenger = parts.messenger.get(),
                                                               .view = &parts.view},
                                               options_.membership);
  parts.readiness = std::make_unique<Readiness>(Readiness::Parts{.clock = runtime_.clock,
                                                                 .host = parts.host.get(),
                                                                 .view = &parts.view,
                                                                 .meta = parts.meta_link.get()});
}

void Node::ComposeKeyValue() {
  Parts& parts = *parts_;
  parts.served_here = std::make_unique<NodeKeyValueService>(&parts.context);
  parts.context_of_loops = parts.context;
  parts.context_of_loops.reads_in_place = false;
  parts.served_on_loops = std::make_unique<NodeKeyValueService>(&parts.context_of_loops);
  parts.for_nodes = Guarded(parts.guard.get(), parts.served_on_loops.get(), ComesFrom::kNode);
  Admission* admission = options_.admission;
  if (admission == nullptr) {
    parts.own_admission = std::make_unique<Admission>(AdmissionLimits());
    admission = parts.own_admission.get();
  }
  parts.requests = std::make_unique<RequestExchange>(
      RequestExchange::Parts{.clock = parts.context.clock,
                             .control = parts.context.control,
                             .messenger = parts.messenger.get(),
                             .addresses = parts.addresses.get(),
                             .liveness = parts.liveness.get(),
                             .view = &parts.view,
                             .here = parts.for_nodes.get(),
                             .admission = admission,
                             .metrics = runtime_.metrics.get(),
                             .nonce = parts.identity.nonce,
                             .silence_max = options_.membership.dead_after / 2});
  parts.key_value = std::make_unique<AnyNodeService>(
      parts.served_here.get(), PassingContext::Parts{.clock = parts.context.clock,
                                                     .control = parts.context.control,
                                                     .view = &parts.view,
                                                     .line = parts.requests.get()});
  parts.guarded_key_value = Guarded(parts.guard.get(), parts.key_value.get(), ComesFrom::kClient);
}

void Node::ComposeWatches() {
  Parts& parts = *parts_;
  parts.watches = std::make_unique<Watches>(runtime_,
                                            Watches::Parts{.feed = parts.feed.get(),
                                                           .data = parts.data.get(),
                                                           .host = parts.host.get(),
                                                           .reader = parts.replica_reader.get(),
                                                           .messenger = parts.messenger.get(),
                                                           .view = &parts.view,
                                                           .liveness = parts.liveness.get(),
                                                           .nonce = parts.identity.nonce},
                                            options_.watches);
  parts.watch = std::make_unique<NodeWatchService>(&parts.context, parts.watches.get());
  parts.guarded_watch = Guarded(parts.guard.get(), parts.watch.get());
}

void Node::ComposeServices() {
  Parts& parts = *parts_;
  parts.tasks = std::make_unique<TaskKeeper>(TaskKeeper::Parts{.clock = runtime_.clock,
                                                               .control = runtime_.workers[0],
                                                               .membership = parts.membership.get(),
                                                               .policies = parts.policies.get(),
                                                               .metrics = runtime_.metrics.get()});
  parts.admin = std::make_unique<NodeAdminService>(
      NodeAdminService::Parts{.context = &parts.context,
                              .membership = parts.membership.get(),
                              .meta = parts.meta_link.get(),
                              .applied_epoch = &parts.meta->applied_epoch(),
                              .messenger = parts.messenger.get(),
                              .liveness = parts.liveness.get(),
                              .readiness = parts.readiness.get(),
                              .repair = parts.repair.get(),
                              .hints = parts.hints.get(),
                              .policies = parts.policies.get(),
                              .data_checks = parts.data_checks.get(),
                              .conflicts = parts.conflicts.get(),
                              .tasks = parts.tasks.get(),
                              .guard = parts.guard.get(),
                              .open_writes = &parts.open_writes,
                              .version = options_.version,
                              .started = runtime_.clock->Now(),
                              .metrics = runtime_.metrics.get()});
  parts.guarded_admin = Guarded(parts.guard.get(), parts.admin.get());
}

void Node::ComposeMetrics() {
  Parts& parts = *parts_;
  parts.metrics = std::make_unique<NodeMetrics>(
      runtime_, NodeMetrics::Parts{.host = parts.host.get(),
                                   .log = parts.log.get(),
                                   .data = parts.data.get(),
                                   .writer = parts.writer.get(),
                                   .messenger = parts.messenger.get(),
                                   .liveness = parts.liveness.get(),
                                   .readiness = parts.readiness.get(),
                                   .view = &parts.view,
                                   .data_dir = options_.data_dir,
                                   .version = options_.version,
                                   .power_losses = parts.replication.power_losses});
}

void Node::ComposeContext() {
  Parts& parts = *parts_;
  parts.context.clock = parts.calls.clock;
  parts.context.control = parts.calls.workers[0];
  parts.context.host = parts.host.get();
  parts.context.view = &parts.view;
  parts.context.pages = parts.pages.get();
  parts.context.replica_reader = parts.replica_reader.get();
  parts.context.liveness = parts.liveness.get();
}

void Node::ComposeOwners() {
  Parts& parts = *parts_;
  parts.conflicts = std::make_unique<ConflictLedger>(runtime_.clock, runtime_.metrics.get());
  parts.hint_store =
      std::make_unique<HintStore>(HintStore::Parts{.clock = parts.calls.clock,
                                                   .host = parts.host.get(),
                                                   .view = &parts.view,
                                                   .metrics = runtime_.metrics.get()},
                                  options_.hints.bytes_max);
  parts.owners = std::make_unique<OwnerExchange>(
      parts.calls, parts.messenger.get(), parts.pages.get(), parts.host.get(), &parts.view,
      parts.conflicts.get(), parts.hint_store.get(), parts.identity.nonce);
  parts.placed_owners =
      std::make_unique<PlacedOwners>(parts.owners.get(), &parts.view, parts.liveness.get());
  parts.owner_stream =
      std::make_unique<OwnerStream>(OwnerStream::Parts{.clock = runtime_.clock,
                                                       .control = runtime_.workers[0],
                                                       .host = parts.host.get(),
                                                       .owners = parts.placed_owners.get(),
                                                       .pages = parts.pages.get(),
                                                       .log = parts.writer.get(),
                                                       .listener = parts.membership.get()});
}

void Node::ComposeExchanges() {
  Parts& parts = *parts_;
  parts.read_indexes = std::make_unique<ReadIndexExchange>(parts.calls, parts.messenger.get(),
                                                           parts.host.get(), parts.identity.nonce);
  parts.replica_reader = std::make_unique<ReplicaReader>(
      ReplicaReader::Parts{.clock = parts.calls.clock,
                           .control = parts.calls.workers[0],
                           .host = parts.host.get(),
                           .indexes = parts.read_indexes.get(),
                           .clock_drift_max = parts.replication.clock_drift_max});
  parts.pages =
      std::make_unique<PageExchange>(parts.calls, parts.messenger.get(), parts.host.get(),
                                     parts.replica_reader.get(), &parts.view, parts.identity.nonce);
}

void Node::ComposeCoordinator() {
  Parts& parts = *parts_;
  parts.quorum = {.clock = parts.calls.clock,
                  .control = parts.calls.workers[0],
                  .owners = parts.placed_owners.get(),
                  .read_times = &parts.read_times};
  parts.coordinator = std::make_unique<Coordinator>(&parts.quorum, parts.identity.boot);
  parts.context.coordinator = parts.coordinator.get();
}

void Node::ComposeKeepers() {
  Parts& parts = *parts_;
  parts.repair = std::make_unique<RepairKeeper>(
      RepairKeeper::Parts{.tools = {.context = &parts.quorum,
                                    .host = parts.host.get(),
                                    .coordinator = parts.coordinator.get(),
                                    .bytes_per_second = options_.repair.bytes_per_second},
                          .view = &parts.view,
                          .metrics = runtime_.metrics.get()},
      options_.repair);
  parts.hints = std::make_unique<HintKeeper>(HintKeeper::Parts{.context = &parts.quorum,
                                                               .store = parts.hint_store.get(),
                                                               .host = parts.host.get(),
                                                               .view = &parts.view,
                                                               .metrics = runtime_.metrics.get()},
                                             options_.hints);
  ComposePolicies();
  parts.data_checks =
      std::make_unique<DataCheckKeeper>(DataCheckKeeper::Parts{.clock = runtime_.clock,
                                                               .control = runtime_.workers[0],
                                                               .host = parts.host.get(),
                                                               .view = &parts.view,
                                                               .metrics = runtime_.metrics.get(),
                                                               .messenger = parts.messenger.get()},
                                        options_.data_checks);
}

void Node::ComposePolicies() {
  Parts& parts = *parts_;
  parts.purges = std::make_unique<PurgeKeeper>(PurgeKeeper::Parts{.clock = runtime_.clock,
                                                                  .control = runtime_.workers[0],
                                                                  .host = parts.host.get(),
                                                                  .view = &parts.view,
                                                                  .metrics = runtime_.metrics.get(),
                                                                  .liveness = parts.liveness.get(),
                                                                  .meta = parts.meta_link.get()},
                                               options_.purge);
  parts.policies =
      std::make_unique<PolicyKeeper>(PolicyKeeper::Parts{.clock = runtime_.clock,
                                                         .control = runtime_.workers[0],
                                                         .host = parts.host.get(),
                                                         .view = &parts.view,
                                                         .hints = parts.hints.get(),
                                                         .repair = parts.repair.get(),
                                                         .log = parts.writer.get(),
                                                         .meta = parts.meta_link.get()});
}

void Node::ComposeMembership() {
  Parts& parts = *parts_;
  MembershipOptions options{.announced = AnnouncedBy(options_),
                            .join = options_.join,
                            .timing = options_.membership,
                            .data_dir = options_.data_dir};
  parts.membership =
      std::make_unique<Membership>(runtime_,
                                   Membership::Parts{.messenger = parts.messenger.get(),
                                                     .addresses = parts.addresses.get(),
                                                     .records = parts.records.get(),
                                                     .keeper = parts.state_keeper.get(),
                                                     .host = parts.host.get(),
                                                     .view = &parts.view,
                                                     .liveness = parts.liveness.get(),
                                                     .meta = parts.meta_link.get(),
                                                     .readiness = parts.readiness.get(),
                                                     .data = parts.data.get(),
                                                     .open_writes = &parts.open_writes},
                                   options, parts.identity);
}

void Node::HandOverLeadership(absl::AnyInvocable<void()> done) {
  parts_->host->HandOverLeadership(std::move(done));
}

void Node::Stop() {
  Parts& parts = *parts_;
  if (!parts.started || parts.stopped) {
    return;
  }
  parts.stopped = true;
  parts.view.Stop();
  parts.messenger->Stop();
  parts.watches->Stop();
  RunAndWait(runtime_.workers[0], [&parts] { parts.membership->StopOnLoop(); });
  parts.host->Stop();
  // Calls that wait for other nodes, or for a moment to ask them again.
  parts.call_time->End();
  RunAndWait(runtime_.workers[0], [] {});
  // What membership was writing is through; the last act is to say that nothing was cut short.
  RunAndWait(runtime_.log_writer, [&parts] {
    auto identity = parts.records->LoadIdentity();
    if (identity.ok() && identity->has_value() && parts.log->Health().ok()) {
      (*identity)->clean_stop = true;
      (void)parts.records->SaveIdentity(**identity);
    }
  });
  LogInfo("node/stopped", {{"data_dir", options_.data_dir}});
}

KeyValueService* Node::key_value_service() { return parts_->guarded_key_value.get(); }

WatchService* Node::watch_service() { return parts_->guarded_watch.get(); }

AdminService* Node::admin_service() { return parts_->guarded_admin.get(); }

absl::Status Node::JudgeForMetrics(std::shared_ptr<const internal::v1::Caller> caller) {
  Guard::Passage passage(std::move(caller), ComesFrom::kClient, AskedForMetrics());
  return parts_->guard->Enter(&passage, nullptr);
}

ReplicaHost* Node::replica_host() { return parts_->host.get(); }

size_t Node::call_timers() const { return parts_->call_time->timers(); }

NodeReadiness Node::readiness() const {
  if (!parts_->started) {
    return {.causes = {{.what = "the node is starting", .fix = ""}}};
  }
  return parts_->readiness->Get();
}

NodeReadiness Node::health() const {
  return parts_->started ? parts_->readiness->Health() : NodeReadiness();
}

PeerSelf Node::identity() const { return parts_->messenger->self(); }

std::shared_ptr<const ClusterView> Node::cluster_view() const { return parts_->view.Get(); }

}  // namespace quorate
