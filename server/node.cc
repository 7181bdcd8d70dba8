#include "server/node.h"

#include <functional>
#include <utility>

#include "common/status_macros.h"
#include "proto/feature_level.h"
#include "server/cluster/state/cluster_state.h"
#include "server/entry/redis_services.h"
#include "server/entry/request_entry.h"
#include "server/node_parts.h"
#include "server/redis/execution/page_sweepers.h"
#include "server/runtime/log.h"
#include "server/runtime/run_and_wait.h"

namespace quorate {

Node::Node(const Runtime& runtime, NodeOptions options)
    : runtime_(runtime), options_(std::move(options)), parts_(std::make_unique<Parts>()) {
  parts_->view.RequireLevel(LevelRequiredBy(options_.replication.feature_level));
}

Node::~Node() {
  if (parts_->started && !parts_->stopped) {
    parts_->view.Stop();
    parts_->messenger->Stop();
    // End in-flight work while its callers still exist.
    parts_->window->Stop();
    parts_->watches->Stop();
    parts_->redis->Stop();
    parts_->host->Stop();
  }
}

absl::Status Node::Start() {
  for (const auto step : {&Node::OpenStores, &Node::LoadRecords}) {
    RETURN_IF_ERROR((this->*step)());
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
  // Membership starts the replicas from the stored state, so listeners come first. The messenger
  // comes last, since peers' messages reach every part.
  parts.host->Listen({parts.membership.get(), parts.data_checks.get()});
  parts.view_listeners.all = {parts.owner_stream.get(), parts.redis->sweepers()};
  parts.membership->Start(std::move(parts.cached), &parts.view_listeners);
  parts.messenger->Start({.replicas = parts.host.get(),
                          .pages = parts.pages.get(),
                          .owners = parts.owners.get(),
                          .read_indexes = parts.read_indexes.get(),
                          .policies = parts.policies.get(),
                          .purges = parts.purges.get(),
                          .checks = parts.data_checks.get(),
                          .changes = parts.watches->receiver(),
                          .requests = parts.requests.get(),
                          .control = parts.membership.get(),
                          .notes = parts.notes.get(),
                          .wakeups = parts.wakeups.get(),
                          .trims = parts.trimmer.get()});
  runtime_.workers[0]->Post([this, &parts] {
    parts.repair->Start();
    parts.hints->Start();
    parts.policies->Start();
    parts.purges->Start();
    parts.data_checks->Start();
    parts.trimmer->Start(runtime_.workers[0]);
    parts.transactions->Start(runtime_.workers[0], runtime_.clock);
    parts.backups->Start(runtime_.workers[0], runtime_.clock);
    parts.copies->Start(runtime_.workers[0], runtime_.clock);
    parts.tasks->Start();
    parts.readiness->Start(runtime_.workers[0],
                           std::bind_front(&ReadIndexExchange::Ask, parts.read_indexes.get()));
  });
  if (options_.reclaimer != nullptr) {
    StartReclaiming();
  }
  parts.started = true;
  return absl::OkStatus();
}

void Node::StartReclaiming() {
  Parts& parts = *parts_;
  parts.reclaimer =
      std::make_unique<SpaceReclaimer>(SpaceReclaimer::Parts{.clock = runtime_.clock,
                                                             .loop = options_.reclaimer,
                                                             .data = parts.data.get(),
                                                             .log = parts.log.get(),
                                                             .space = parts.space.get()});
  parts.eraser = std::make_unique<FileEraser>(
      FileEraser::Parts{.clock = runtime_.clock,
                        .loop = options_.reclaimer,
                        .view = &parts.view,
                        .data = parts.data.get(),
                        .log = parts.log.get(),
                        .space = parts.space.get(),
                        .metrics = runtime_.metrics.get(),
                        .log_age_max = options_.replication.log_age_max});
}

void Node::Compose() {
  Parts& parts = *parts_;
  parts.writer = LogWriter::Create(runtime_, parts.log.get());
  if (const auto& wrap = options_.adjust_log_writer) {
    parts.writer = wrap(std::move(parts.writer));
  }
  parts.call_time = std::make_unique<CallDeadline>(runtime_.clock, runtime_.workers[0]);
  parts.calls = runtime_;
  parts.calls.clock = parts.call_time.get();
  parts.calls.workers[0] = parts.call_time.get();
  parts.addresses = std::make_unique<AddressBook>(options_.peer_addresses);
  parts.routes = std::make_unique<PeerRoutes>(runtime_.clock, options_.membership.relay_after);
  parts.messenger = std::make_unique<PeerMessenger>(runtime_.network, parts.addresses.get(),
                                                    parts.writer.get(), parts.routes.get());
  parts.liveness = std::make_unique<Liveness>(runtime_.clock, options_.membership.dead_after);
  parts.guard = std::make_unique<Guard>(Guard::Parts{.clock = runtime_.clock,
                                                     .view = &parts.view,
                                                     .authorized_writes = &parts.authorized_writes,
                                                     .metrics = runtime_.metrics.get(),
                                                     .audit = options_.audit,
                                                     .requires_auth = options_.requires_auth,
                                                     .requires_tls = options_.requires_tls,
                                                     .timers = runtime_.workers[0]});
  ComposeReplicas();
  ComposeMembership();
  ComposeExchanges();
  ComposeOwners();
  ComposeContext();
  ComposeCoordinator();
  ComposeMaintenance();
  ComposeKeyValue();
  ComposeWatches();
  ComposeServices();
}

void Node::ComposeReplicas() {
  Parts& parts = *parts_;
  parts.state_publisher =
      std::make_unique<StatePublisher>(runtime_, parts.records.get(), parts.stored);
  parts.meta = std::make_unique<MetaGroup>(parts.state_publisher.get());
  parts.feed = std::make_unique<ChangeFeed>(options_.watches.feed_bytes_each,
                                            options_.watches.feed_bytes_max);
  parts.caches = std::make_unique<Caches>(runtime_, parts.data.get(), options_.use_table_bytes);
  parts.host = ReplicaHost::Create(
      runtime_, parts.replication,
      {.data = parts.data.get(),
       .log = parts.log.get(),
       .writer = parts.writer.get(),
       .transport = parts.messenger.get(),
       .cluster = parts.meta.get(),
       .changes = parts.feed.get(),
       .notes = &parts.write_notes,
       .space = parts.space.get(),
       .caches = parts.caches.get(),
       .round_trips = &parts.liveness->round_trips(),
       .wall_clock_of = std::bind_front(&Liveness::WallClockOf, parts.liveness.get())});
  parts.meta_client =
      std::make_unique<MetaClient>(MetaClient::Parts{.clock = runtime_.clock,
                                                     .host = parts.host.get(),
                                                     .messenger = parts.messenger.get(),
                                                     .view = &parts.view},
                                   options_.membership);
  parts.readiness = std::make_unique<Readiness>(Readiness::Parts{.clock = runtime_.clock,
                                                                 .host = parts.host.get(),
                                                                 .view = &parts.view,
                                                                 .meta = parts.meta_client.get(),
                                                                 .routes = parts.routes.get()});
}

void Node::ComposeKeyValue() {
  Parts& parts = *parts_;
  parts.served_here = std::make_unique<NodeKeyValueService>(&parts.context);
  parts.context_of_loops = parts.context;
  parts.context_of_loops.reads_in_place = false;
  parts.context_of_loops.reads_at_followers = false;
  parts.served_on_loops = std::make_unique<NodeKeyValueService>(&parts.context_of_loops);
  parts.window = std::make_unique<AdmissionWindow>(runtime_);
  parts.admitted_for_nodes = std::make_unique<AdmittedService>(
      &parts.context, parts.window.get(), parts.served_on_loops.get(), /*forwarded=*/true);
  parts.for_nodes = Guarded(parts.guard.get(), parts.admitted_for_nodes.get(), CallOrigin::kNode);
  parts.requests = std::make_unique<RequestExchange>(
      RequestExchange::Parts{.clock = parts.context.clock,
                             .control = parts.context.control,
                             .messenger = parts.messenger.get(),
                             .addresses = parts.addresses.get(),
                             .liveness = parts.liveness.get(),
                             .view = &parts.view,
                             .here = parts.for_nodes.get(),
                             .entry = options_.entry,
                             .metrics = runtime_.metrics.get(),
                             .nonce = parts.identity.nonce,
                             .silence_max = options_.membership.dead_after / 2});
  const ForwardingContext::Parts forwarding{.clock = parts.context.clock,
                                            .control = parts.context.control,
                                            .view = &parts.view,
                                            .client = parts.requests.get(),
                                            .round_trips = &parts.liveness->round_trips()};
  parts.partition_client =
      std::make_unique<PartitionClient>(forwarding, parts.host.get(), parts.meta_client.get());
  parts.transactions = std::make_unique<Transactions>(
      TransactionParts{.clock = parts.context.clock,
                       .control = parts.context.control,
                       .view = &parts.view,
                       .host = parts.host.get(),
                       .meta = parts.meta_client.get(),
                       .partition_client = parts.partition_client.get(),
                       .metrics = runtime_.metrics.get()},
      parts.membership.get(), parts.identity.nonce);
  parts.requests->ServeTransactionsBy(parts.transactions.get());
  parts.context.transactions = parts.transactions->runner();
  parts.context_of_loops.transactions = parts.transactions->runner();
  parts.key_value = std::make_unique<ForwardingService>(parts.served_here.get(), forwarding,
                                                        parts.identity.nonce);
  parts.admitted = std::make_unique<AdmittedService>(&parts.context, parts.window.get(),
                                                     parts.key_value.get(), /*forwarded=*/false);
  parts.measured = std::make_unique<MeasuredService>(&parts.context, parts.load.get(),
                                                     parts.admitted.get(), parts.identity.nonce);
  parts.guarded_key_value = Guarded(parts.guard.get(), parts.measured.get(), CallOrigin::kClient);
}

void Node::ComposeWatches() {
  Parts& parts = *parts_;
  const auto leader_of =
      std::bind_front(&RedisLeaderGossip::LeaderOf, &parts.membership->redis_leaders());
  parts.watches = std::make_unique<Watches>(runtime_,
                                            Watches::Parts{.feed = parts.feed.get(),
                                                           .data = parts.data.get(),
                                                           .host = parts.host.get(),
                                                           .reader = parts.replica_reader.get(),
                                                           .messenger = parts.messenger.get(),
                                                           .view = &parts.view,
                                                           .liveness = parts.liveness.get(),
                                                           .space = parts.space.get(),
                                                           .nonce = parts.identity.nonce,
                                                           .leader_of = leader_of},
                                            options_.watches);
  parts.watch = std::make_unique<NodeWatchService>(&parts.context, parts.watches.get());
  parts.messages = std::make_unique<NodeWatchService>(&parts.context, parts.watches.get(),
                                                      NodeWatchService::Events::kMessages);
  parts.guarded_watch = Guarded(parts.guard.get(), parts.watch.get());
}

void Node::ComposeServices() {
  Parts& parts = *parts_;
  parts.backups =
      std::make_unique<Backups>(Backups::Parts{.clock = parts.context.clock,
                                               .control = parts.context.control,
                                               .view = &parts.view,
                                               .host = parts.host.get(),
                                               .meta = parts.meta_client.get(),
                                               .partition_client = parts.partition_client.get(),
                                               .quorum = parts.coordinator.get(),
                                               .data = parts.data.get(),
                                               .seed = parts.identity.nonce,
                                               .window = parts.window.get(),
                                               .liveness = parts.liveness.get()});
  parts.requests->ServeRecordsBy(parts.backups->replica_reads());
  parts.copies = std::make_unique<KeyspaceCopies>(
      CopyJob::Parts{.clock = parts.context.clock,
                     .control = parts.context.control,
                     .view = &parts.view,
                     .partition_client = parts.partition_client.get(),
                     .reads = parts.backups->replica_reads(),
                     .membership = parts.membership.get(),
                     .liveness = parts.liveness.get(),
                     .pressure = runtime_.pressure.get()},
      parts.meta_client.get(), options_.replication.snapshot_bytes_per_second);
  parts.tasks =
      std::make_unique<TaskMonitor>(TaskMonitor::Parts{.clock = runtime_.clock,
                                                       .control = runtime_.workers[0],
                                                       .membership = parts.membership.get(),
                                                       .policies = parts.policies.get(),
                                                       .transactions = parts.transactions.get(),
                                                       .copies = parts.copies.get(),
                                                       .metrics = runtime_.metrics.get()});
  parts.admin = std::make_unique<NodeAdminService>(
      NodeAdminService::Parts{.context = &parts.context,
                              .membership = parts.membership.get(),
                              .meta = parts.meta_client.get(),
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
                              .backups = parts.backups.get(),
                              .load = parts.load.get(),
                              .guard = parts.guard.get(),
                              .authorized_writes = &parts.authorized_writes,
                              .data = parts.data.get(),
                              .background = runtime_.background,
                              .settings = options_.settings,
                              .default_replicas = options_.default_replicas,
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
                                   .power_losses = parts.replication.power_losses,
                                   .log_bytes_max = parts.replication.log_bytes_max});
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
  parts.context.sampler = parts.sampler.get();
  const size_t memory_bytes_max =
      options_.entry == nullptr ? 0 : options_.entry->admission().limits().memory_bytes_max;
  parts.wakeups = std::make_unique<redis::WakeupExchange>(runtime_.clock, parts.messenger.get(),
                                                          parts.identity.nonce);
  parts.redis = std::make_unique<redis::Executors>(
      runtime_,
      redis::ExecutionParts{
          .clock = runtime_.clock,
          .host = parts.host.get(),
          .data = parts.data.get(),
          .scripts = options_.scripts,
          .caches = parts.caches.get(),
          .memory_bytes_max = memory_bytes_max,
          .wakeups = parts.wakeups.get(),
          .wall_now = std::bind_front(&Liveness::AgreedWallNow, parts.liveness.get())},
      parts.identity.nonce);
  parts.context.redis = parts.redis.get();
  parts.context.caches = parts.caches.get();
  parts.caches->EvictRedisBy(parts.redis.get());
}

void Node::ComposeOwners() {
  Parts& parts = *parts_;
  parts.conflicts = std::make_unique<ConflictLog>(runtime_.clock, runtime_.metrics.get());
  parts.hint_store =
      std::make_unique<HintStore>(HintStore::Parts{.clock = parts.calls.clock,
                                                   .host = parts.host.get(),
                                                   .view = &parts.view,
                                                   .metrics = runtime_.metrics.get()},
                                  options_.hints.bytes_max);
  parts.owners = std::make_unique<OwnerExchange>(
      parts.calls, parts.messenger.get(), parts.pages.get(), parts.host.get(), &parts.view,
      parts.conflicts.get(), parts.hint_store.get(), parts.identity.nonce, parts.notes.get());
  parts.placed_owners =
      std::make_unique<PlacedOwners>(parts.owners.get(), &parts.view, parts.liveness.get());
  parts.owner_stream = std::make_unique<OwnerStream>(
      OwnerStream::Parts{.clock = runtime_.clock,
                         .control = runtime_.workers[0],
                         .host = parts.host.get(),
                         .owners = parts.placed_owners.get(),
                         .pages = parts.pages.get(),
                         .log = parts.writer.get(),
                         .listener = parts.membership.get(),
                         .metrics = runtime_.metrics.get(),
                         .bytes_per_second = options_.replication.snapshot_bytes_per_second});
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
                           .clock_drift_max = parts.replication.clock_drift_max,
                           .round_trips = &parts.liveness->round_trips()});
  parts.pages =
      std::make_unique<PageExchange>(parts.calls, parts.messenger.get(), parts.host.get(),
                                     parts.replica_reader.get(), &parts.view, parts.identity.nonce);
  parts.notes = std::make_unique<NoteExchange>(runtime_, parts.messenger.get(), parts.host.get(),
                                               &parts.write_notes, parts.identity.nonce);
  parts.sampler = std::make_unique<RequestSampler>(
      RequestSampler::Parts{.clock = runtime_.clock,
                            .control = runtime_.workers[0],
                            .view = &parts.view,
                            .host = parts.host.get(),
                            .notes = parts.notes.get(),
                            .metrics = runtime_.metrics.get(),
                            .clock_drift_max = parts.replication.clock_drift_max,
                            .seed = parts.identity.nonce});
  parts.load = std::make_unique<LoadTracker>(runtime_.clock);
}

void Node::ComposeCoordinator() {
  Parts& parts = *parts_;
  parts.quorum = {.clock = parts.calls.clock,
                  .control = parts.calls.workers[0],
                  .owners = parts.placed_owners.get(),
                  .read_times = &parts.read_times,
                  .sampler = parts.sampler.get(),
                  .agreed_now = std::bind_front(&Liveness::AgreedWallNow, parts.liveness.get())};
  parts.coordinator = std::make_unique<Coordinator>(&parts.quorum, parts.identity.boot);
  parts.context.coordinator = parts.coordinator.get();
}

void Node::ComposeMaintenance() {
  Parts& parts = *parts_;
  parts.repair = std::make_unique<RepairScheduler>(
      RepairScheduler::Parts{.tools = {.context = &parts.quorum,
                                       .host = parts.host.get(),
                                       .coordinator = parts.coordinator.get(),
                                       .bytes_per_second = options_.repair.bytes_per_second,
                                       .pressure = runtime_.pressure.get()},
                             .view = &parts.view,
                             .metrics = runtime_.metrics.get()},
      options_.repair);
  parts.hints =
      std::make_unique<HintedHandoff>(HintedHandoff::Parts{.context = &parts.quorum,
                                                           .store = parts.hint_store.get(),
                                                           .host = parts.host.get(),
                                                           .view = &parts.view,
                                                           .metrics = runtime_.metrics.get()},
                                      options_.hints);
  ComposePolicies();
  parts.data_checks = std::make_unique<ConsistencyChecker>(
      ConsistencyChecker::Parts{.clock = runtime_.clock,
                                .control = runtime_.workers[0],
                                .host = parts.host.get(),
                                .view = &parts.view,
                                .metrics = runtime_.metrics.get(),
                                .messenger = parts.messenger.get()},
      options_.data_checks);
  parts.trimmer = std::make_unique<DeduplicationTrimmer>(
      DeduplicationTrimmer::Parts{.clock = runtime_.clock,
                                  .host = parts.host.get(),
                                  .view = &parts.view,
                                  .metrics = runtime_.metrics.get(),
                                  .messenger = parts.messenger.get()},
      options_.replication.request_memory_bytes, options_.replication.request_age_max);
}

void Node::ComposePolicies() {
  Parts& parts = *parts_;
  parts.purges =
      std::make_unique<TombstonePurger>(TombstonePurger::Parts{.clock = runtime_.clock,
                                                               .control = runtime_.workers[0],
                                                               .host = parts.host.get(),
                                                               .view = &parts.view,
                                                               .metrics = runtime_.metrics.get(),
                                                               .liveness = parts.liveness.get(),
                                                               .meta = parts.meta_client.get()},
                                        options_.purge);
  parts.policies =
      std::make_unique<PolicyChanger>(PolicyChanger::Parts{.clock = runtime_.clock,
                                                           .control = runtime_.workers[0],
                                                           .host = parts.host.get(),
                                                           .view = &parts.view,
                                                           .hints = parts.hints.get(),
                                                           .repair = parts.repair.get(),
                                                           .log = parts.writer.get(),
                                                           .meta = parts.meta_client.get()});
}

void Node::ComposeMembership() {
  Parts& parts = *parts_;
  MembershipOptions options{.announced = AnnouncedBy(options_),
                            .join = options_.join,
                            .timing = options_.membership,
                            .data_dir = options_.data_dir,
                            .first_settings = options_.first_settings};
  parts.membership =
      std::make_unique<Membership>(runtime_,
                                   Membership::Parts{.messenger = parts.messenger.get(),
                                                     .addresses = parts.addresses.get(),
                                                     .records = parts.records.get(),
                                                     .publisher = parts.state_publisher.get(),
                                                     .host = parts.host.get(),
                                                     .view = &parts.view,
                                                     .liveness = parts.liveness.get(),
                                                     .meta = parts.meta_client.get(),
                                                     .readiness = parts.readiness.get(),
                                                     .data = parts.data.get(),
                                                     .authorized_writes = &parts.authorized_writes,
                                                     .space = parts.space.get(),
                                                     .log = parts.writer.get()},
                                   options, parts.identity);
}

void Node::HandOverLeadership(absl::AnyInvocable<void()> done) {
  parts_->host->HandOverLeadership(std::move(done));
}

void Node::FreeMemory() {
  parts_->feed->FreeMemory();
  parts_->redis->FreeMemory();
  runtime_.workers[0]->Post([this] { parts_->hints->FreeMemory(); });
}

void Node::EmptyBlockCache() { parts_->data->EmptyBlockCache(); }

void Node::Stop() {
  Parts& parts = *parts_;
  if (!parts.started || parts.stopped) {
    return;
  }
  parts.stopped = true;
  if (parts.eraser) {
    parts.eraser->Stop();
  }
  if (parts.reclaimer) {
    parts.reclaimer->Stop();
  }
  parts.view.Stop();
  parts.window->Stop();
  parts.messenger->Stop();
  parts.watches->Stop();
  RunAndWait(runtime_.workers[0], [&parts] { parts.membership->StopOnLoop(); });
  parts.redis->Stop();
  parts.host->Stop();
  // Calls that wait for other nodes, or for a moment to ask them again.
  parts.call_time->End();
  RunAndWait(runtime_.workers[0], [] {});
  parts.guard->FlushAuditLog();
  // This runs after membership's pending writes. The final write records a clean stop.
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

RedisServices Node::redis_services() {
  return {.wakeups = parts_->wakeups.get(),
          .messages = parts_->messages.get(),
          .leader_of =
              std::bind_front(&RedisLeaderGossip::LeaderOf, &parts_->membership->redis_leaders()),
          .is_alive = std::bind_front(&Liveness::SeemsAlive, parts_->liveness.get()),
          .wall_now = std::bind_front(&Liveness::AgreedWallNow, parts_->liveness.get())};
}

WatchService* Node::watch_service() { return parts_->guarded_watch.get(); }

AdminService* Node::admin_service() { return parts_->guarded_admin.get(); }

absl::Status Node::AuthorizeMetrics(std::shared_ptr<const internal::v1::Caller> caller) {
  Guard::CallState call_state(std::move(caller), CallOrigin::kClient,
                              {"/metrics", Permission::kNodeStatus});
  return parts_->guard->Enter(&call_state, nullptr);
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
