#include "server/cluster/membership.h"

#include <utility>

#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/replica_specs.h"
#include "server/runtime/log.h"
#include "server/storage/data_store.h"

namespace quorate {

using internal::v1::Envelope;

namespace {

DiskGauge::Disk DiskOf(const DataStore* data, const std::string& folder) {
  if (data == nullptr) {
    return {};
  }
  return {.folder = folder,
          .bytes_of = [data](ReplicaId replica) { return data->ApproximateBytes(replica); },
          .change_bytes_of =
              [data](ReplicaId replica) { return data->ApproximateChangeBytes(replica); }};
}

}  // namespace

Membership::Membership(const Runtime& runtime, const Parts& parts, const MembershipOptions& options,
                       const NodeIdentity& identity)
    : clock_(runtime.clock),
      control_(runtime.workers[0]),
      parts_(parts),
      join_(options.join),
      tick_interval_(options.timing.heartbeat_interval),
      redis_leaders_(runtime.clock, parts.host, options.timing.dead_after),
      own_(runtime,
           {.records = parts.records, .messenger = parts.messenger, .publisher = parts.publisher},
           options.announced, identity),
      bootstrap_(
          runtime,
          {.own = &own_, .messenger = parts.messenger, .host = parts.host, .view = parts.view},
          options.join, options.timing, options.first_settings),
      join_client_(runtime, {.own = &own_, .messenger = parts.messenger, .meta = parts.meta}),
      join_handler_(runtime, {.own = &own_,
                              .messenger = parts.messenger,
                              .addresses = parts.addresses,
                              .meta = parts.meta}),
      gauge_(runtime,
             {.host = parts.host,
              .view = parts.view,
              .liveness = parts.liveness,
              .space = parts.space},
             DiskOf(parts.data, options.data_dir)),
      load_(runtime,
            {.host = parts.host, .view = parts.view, .liveness = parts.liveness, .log = parts.log}),
      state_gossip_(runtime,
                    {.own = &own_,
                     .messenger = parts.messenger,
                     .addresses = parts.addresses,
                     .host = parts.host,
                     .meta = parts.meta,
                     .readiness = parts.readiness,
                     .liveness = parts.liveness,
                     .publisher = parts.publisher,
                     .authorized_writes = parts.authorized_writes,
                     .load = load_.report(),
                     .redis_leaders = &redis_leaders_},
                    options.timing),
      quiescence_gossip_(runtime, parts.messenger, parts.host, options.timing),
      rollback_probe_({.own = &own_,
                       .messenger = parts.messenger,
                       .addresses = parts.addresses,
                       .host = parts.host}),
      placement_controller_(runtime,
                            {.host = parts.host,
                             .view = parts.view,
                             .liveness = parts.liveness,
                             .meta = parts.meta,
                             .gauge = &gauge_},
                            options.timing),
      quotas_(runtime, {.liveness = parts.liveness, .meta = parts.meta, .data = parts.data}),
      recovery_(runtime, {.own = &own_,
                          .host = parts.host,
                          .view = parts.view,
                          .meta = parts.meta,
                          .publisher = parts.publisher,
                          .liveness = parts.liveness}) {}

void Membership::Start(internal::v1::ClusterState cached, ViewListener* listener) {
  listener_ = listener;
  const auto stored =
      cached.epoch() == 0 ? nullptr : std::make_shared<const SharedState>(std::move(cached));
  parts_.publisher->Start(stored, this);
  // Without a cluster state we cannot know which replicas are obsolete, so none is touched.
  if (own_.IsMember() && stored != nullptr) {
    const auto view = std::make_shared<const ClusterView>(stored, own_.id());
    parts_.meta->Start(*view);
    // Publish before starting replicas, which is safe since no requests arrive yet. The meta
    // replica may deliver a newer state as soon as it runs, and that must not be overwritten.
    parts_.view->Set(view);
    ApplyView(*view);
  }
  control_->Post([this] {
    ticker_.Start(control_, clock_, tick_interval_, [this] { Tick(); });
    quiescence_gossip_.Start();
    if (const auto view = parts_.view->Get(); view != nullptr) {
      listener_->OnView(view);
    } else if (own_.id() == kFounderNode) {
      bootstrap_.StartMetaGroup();
    }
  });
}

void Membership::StopOnLoop() {
  stopped_ = true;
  ticker_.Stop();
  parts_.publisher->Stop();
  own_.Stop();
  bootstrap_.Stop();
  join_handler_.Stop();
  quiescence_gossip_.Stop();
  placement_controller_.Stop();
  recovery_.Stop();
}

void Membership::Tick() {
  const auto view = parts_.view->Get();
  const std::set<std::string> addresses = KnownAddresses(view.get());
  if (own_.IsUnjoined() && !bootstrap_.IsProbing()) {
    join_client_.Ask(addresses);
  } else if (own_.IsMember()) {
    if (view != nullptr) {
      rollback_probe_.Ask(*view);
      join_client_.Announce(*view, addresses);
      recovery_.BeginLine(*view);
      quotas_.Tick(*view);
    }
    gauge_.Tick();
    load_.Tick();
    state_gossip_.SendHeartbeats(view.get(), addresses);
    if (view == nullptr) {
      state_gossip_.PullFromAll(addresses);
    }
    placement_controller_.ReportDamage();
    placement_controller_.Reconcile();
  }
}

void Membership::OnEnvelope(Envelope envelope) {
  if (control_->QueueLength() > kQueueMax) {
    return;
  }
  control_->Post([this, envelope = std::move(envelope)] {
    if (!stopped_) {
      Dispatch(envelope);
    }
  });
}

void Membership::Dispatch(const Envelope& envelope) {
  switch (envelope.control_case()) {
    case Envelope::kProbeRequest:
      return bootstrap_.OnProbeRequest(envelope);
    case Envelope::kProbeResponse:
      return bootstrap_.OnProbeResponse(envelope);
    case Envelope::kJoinResponse:
      return OnJoinResponse(envelope);
    default:
      break;
  }
  if (!own_.IsMember()) {
    return;
  }
  const auto view = parts_.view->Get();
  switch (envelope.control_case()) {
    case Envelope::kJoinRequest:
      return join_handler_.OnRequest(envelope, view.get());
    case Envelope::kHeartbeat:
      return OnHeartbeat(envelope, view.get());
    case Envelope::kQuietRequest:
      return quiescence_gossip_.OnRequest(envelope);
    case Envelope::kQuietResponse:
      return quiescence_gossip_.OnAnswer(envelope);
    case Envelope::kPullRequest:
      return state_gossip_.OnPullRequest(envelope, view.get());
    case Envelope::kPullResponse:
      return state_gossip_.OnPullResponse(envelope);
    case Envelope::kMembershipSettled:
      return placement_controller_.FinishMove(envelope.membership_settled());
    case Envelope::kStartRequest:
      return rollback_probe_.OnRequest(envelope, view.get());
    case Envelope::kStartResponse:
      return rollback_probe_.OnAnswer(envelope);
    case Envelope::kDamageReport:
      return placement_controller_.OnDamageReport(envelope);
    case Envelope::kStoredReport:
      return quotas_.OnReport(envelope);
    default:
      return;
  }
}

void Membership::OnHeartbeat(const Envelope& envelope, const ClusterView* view) {
  if (const NodeId sender(envelope.from_node()); parts_.addresses->IsTooOld(sender)) {
    // It may still serve clients, so nobody may remove it or recover the cluster without it.
    if (view == nullptr || !parts_.view->CheckUpgraded(*view).ok()) {
      parts_.liveness->HeardTooOld(sender);
    }
    return;
  }
  // This comes first: the handlers below ask MetaClient whether the sender has diverged.
  parts_.meta->OnHeartbeat(envelope, parts_.publisher->RefusalOf(envelope.heartbeat().mark()));
  gauge_.OnHeartbeat(envelope);
  load_.OnHeartbeat(envelope);
  placement_controller_.OnHeartbeat(envelope);
  quiescence_gossip_.OnHeartbeat(envelope);
  state_gossip_.OnHeartbeat(envelope, view);
}

void Membership::OnJoinResponse(const Envelope& envelope) {
  const bool free = own_.IsUnjoined() && !bootstrap_.IsProbing();
  if (!join_client_.OnResponse(envelope, free)) {
    return;
  }
  own_.Join(envelope.cluster_id(), NodeId(envelope.join_response().node_id()),
            LocalMember::Announce::kOnceSaved, [this, envelope](const absl::Status& saved) {
              if (!saved.ok()) {
                LogError("membership/identity_not_stored", {{"error", saved.ToString()}});
                bootstrap_.Answer(saved);
                return;
              }
              LogInfo("membership/joined", {{"cluster_id", HexId(own_.identity().cluster_id)},
                                            {"node_id", own_.id().value()},
                                            {"by", envelope.from_address()}});
              bootstrap_.Answer(absl::OkStatus());
              state_gossip_.PullFrom(envelope, nullptr);
            });
}

void Membership::OnView(std::shared_ptr<const ClusterView> view) {
  LogInfo("membership/state", {{"epoch", view->epoch()},
                               {"nodes", view->state().nodes_size()},
                               {"keyspaces", view->state().keyspaces_size()}});
  ApplyView(*view);
  parts_.view->Set(view);
  rollback_probe_.Ask(*view);
  listener_->OnView(view);
  join_handler_.OnView(*view);
  bootstrap_.Answer(absl::OkStatus());
  // Tell everybody at once: a new keyspace is wanted now, not at the next beat.
  if (parts_.meta->IsLedHere()) {
    state_gossip_.SendHeartbeats(view.get(), KnownAddresses(view.get()));
  }
}

void Membership::OnUnstoredView(const std::shared_ptr<const ClusterView>& view) {
  parts_.addresses->SetState(view->state());
  parts_.view->SetUnstored(view);
}

// The order matters. Replicas learn the feature level before they apply the state, and apply it
// before a running node publishes it. Code that acts on a published view therefore finds its
// replicas present and under its policies (PolicyChanger relies on this).
void Membership::ApplyView(const ClusterView& view) {
  const internal::v1::ClusterState& state = view.state();
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    if (const NodeId node_id(record.node().node_id()); node_id != view.self()) {
      parts_.liveness->Knows(node_id);
    }
  }
  parts_.addresses->SetState(state);
  parts_.host->SetFeatureLevel(view.feature_level());
  if (!had_hints_.has_value()) {
    had_hints_ = parts_.data != nullptr &&
                 parts_.data->LoadMeta(HintOwnerOf(view.self())).value_or(std::nullopt).has_value();
  }
  had_hints_ = *had_hints_ || KeepsHints(state);
  parts_.host->SetReplicas(SpecsOf(state, view.self(), *had_hints_));
}

std::set<std::string> Membership::KnownAddresses(const ClusterView* view) const {
  std::set<std::string> addresses(join_.begin(), join_.end());
  if (view != nullptr) {
    for (const internal::v1::NodeRecord& record : view->state().nodes()) {
      if (const NodeId node_id(record.node().node_id()); node_id != view->self()) {
        addresses.insert(parts_.addresses->Resolve(node_id));
      }
    }
  }
  addresses.erase(own_.address());
  addresses.erase("");
  return addresses;
}

}  // namespace quorate
