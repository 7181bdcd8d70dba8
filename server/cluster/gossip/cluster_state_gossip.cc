#include "server/cluster/gossip/cluster_state_gossip.h"

#include <algorithm>
#include <utility>

#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/lineage.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

uint64_t EpochOf(const ClusterView* view) { return view == nullptr ? 0 : view->epoch(); }

// A longer round trip is an echo of this node's previous run, which had another steady clock.
constexpr int64_t kEchoUsMax = 60'000'000;

Duration ClampedMicros(int64_t time_us) {
  constexpr int64_t kCenturyUs = int64_t{3'155'760'000} * 1'000'000;  // fits a Duration
  return std::chrono::microseconds(std::clamp(time_us, -kCenturyUs, kCenturyUs));
}

// Whether `node` was removed, and a later member listens at its address. Heartbeats for it would go
// on for ever, and that member would close its connection to itself again and again.
bool IsReplaced(const kv::v1::Node& node, const ClusterView& view) {
  return node.removed() && std::ranges::any_of(view.state().nodes(), [&node](const auto& other) {
           return other.node().node_id() > node.node_id() &&
                  other.node().peer_address() == node.peer_address();
         });
}

}  // namespace

// Known nodes are addressed by id, so that a node which took over another's address drops the
// message. The remaining addresses get one without an id, which finds nodes that have moved.
void ClusterStateGossip::SendHeartbeats(const ClusterView* view, std::set<std::string> addresses) {
  parts_.liveness->ForgetDistancesOfSilentPeers();
  internal::v1::Envelope envelope;
  internal::v1::NodeHeartbeat* heartbeat = envelope.mutable_heartbeat();
  heartbeat->set_feature_level(parts_.own->feature_level());
  heartbeat->set_epoch(EpochOf(view));
  heartbeat->set_ready(parts_.readiness->Get().ready());
  heartbeat->set_meta_leader(parts_.meta->leader().value());
  heartbeat->set_leads_meta(parts_.meta->CanChange());
  heartbeat->set_wall_us(static_cast<int64_t>(clock_->WallNow()));
  const ReportedDisk disk = parts_.liveness->DiskOf(parts_.own->id());
  heartbeat->mutable_disk()->set_total_bytes(disk.total_bytes);
  heartbeat->mutable_disk()->set_free_bytes(disk.free_bytes);
  heartbeat->mutable_disk()->set_failed(disk.failed);
  heartbeat->mutable_disk()->set_level(static_cast<uint32_t>(disk.state.level));
  heartbeat->mutable_disk()->set_lasting(disk.state.lasting);
  heartbeat->mutable_disk()->set_touches(static_cast<uint32_t>(disk.state.touches));
  if (parts_.load != nullptr) {
    *heartbeat->mutable_load() = *parts_.load;
  }
  PeerRoutes* const routes = parts_.messenger->routes();
  if (routes != nullptr) {
    for (const NodeId heard : routes->Renew(parts_.own->id())) {
      heartbeat->add_hears(heard.value());
    }
  }
  if (view != nullptr) {
    *heartbeat->mutable_mark() = MarkOf(view->state());
    if (parts_.authorized_writes != nullptr) {
      heartbeat->set_access_epoch(parts_.authorized_writes->EnforcedEpoch(view->access()));
    }
    if (parts_.redis_leaders != nullptr) {
      parts_.redis_leaders->Announce(*view, heartbeat);
    }
    for (const internal::v1::NodeRecord& record : view->state().nodes()) {
      const NodeId node_id(record.node().node_id());
      if (node_id != parts_.own->id() && !IsReplaced(record.node(), *view)) {
        addresses.erase(parts_.addresses->Resolve(node_id));
        SendHeartbeat(node_id, envelope);
      }
    }
  }
  heartbeat->clear_redis_groups();
  for (const std::string& address : addresses) {
    parts_.messenger->SendTo(address, envelope);
  }
}

void ClusterStateGossip::SendHeartbeat(NodeId node_id, internal::v1::Envelope envelope) {
  internal::v1::NodeHeartbeat* const heartbeat = envelope.mutable_heartbeat();
  const QuietDigest led = parts_.host->LedQuietly(node_id);
  heartbeat->mutable_quiet()->set_groups(led.groups);
  heartbeat->mutable_quiet()->set_sum(led.sum);
  heartbeat->set_link_is_slow(parts_.messenger->LinkStateOf(node_id).slow);
  if (PeerRoutes* const routes = parts_.messenger->routes()) {
    heartbeat->mutable_padding()->resize(routes->PaddingFor(parts_.own->id(), node_id));
  }
  heartbeat->set_sent_us(NowUs());
  if (const auto offset = echo_offsets_us_.extract(node_id)) {
    heartbeat->set_echo_us(heartbeat->sent_us() + offset.mapped());
  }
  parts_.messenger->Send(node_id, std::move(envelope));
}

void ClusterStateGossip::MeasureRoundTrip(NodeId sender,
                                          const internal::v1::NodeHeartbeat& heartbeat) {
  if (heartbeat.has_sent_us()) {
    echo_offsets_us_[sender] = heartbeat.sent_us() - NowUs();
  }
  if (heartbeat.has_echo_us()) {
    parts_.liveness->round_trips().Record(
        sender, ClampedMicros(static_cast<int64_t>(NowUs() - heartbeat.echo_us())));
  }
}

uint64_t ClusterStateGossip::NowUs() const {
  return static_cast<uint64_t>((clock_->Now() - MonotonicTime()) / std::chrono::microseconds(1));
}

bool ClusterStateGossip::IsAlreadyPulling(const internal::v1::Envelope& heartbeat,
                                          const ClusterView* view) {
  const uint64_t epoch = heartbeat.heartbeat().epoch();
  const bool for_all = parts_.publisher->needs_all();
  const MonotonicTime now = clock_->Now();
  // Wait two intervals before asking the same peer again, so that the others get their turn first.
  const int beats = heartbeat.from_node() == asked_.node ? 2 : 1;
  if (asked_.known == EpochOf(view) && epoch <= asked_.epoch && for_all == asked_.for_all &&
      now - asked_.at < beats * heartbeat_interval_) {
    return true;
  }
  asked_ = {.known = EpochOf(view),
            .epoch = epoch,
            .for_all = for_all,
            .node = heartbeat.from_node(),
            .at = now};
  return false;
}

void ClusterStateGossip::OnHeartbeat(const internal::v1::Envelope& envelope,
                                     const ClusterView* view) {
  const internal::v1::NodeHeartbeat& heartbeat = envelope.heartbeat();
  const NodeId sender(envelope.from_node());
  if (parts_.meta->HasDiverged(sender)) {
    // A diverged node does not count as alive: it accepts none of our states, so nothing should be
    // placed on it or wait for it. If it is on a later line, we may be able to follow it later.
    if (view != nullptr && heartbeat.mark().line() > view->state().line() &&
        clock_->Now() >= next_try_) {
      next_try_ = clock_->Now() + kTryAgainAfter;
      PullFrom(envelope, view);
    }
    return;
  }
  parts_.liveness->Heard(sender, heartbeat.epoch(), heartbeat.ready(), heartbeat.access_epoch());
  MeasureRoundTrip(sender, heartbeat);
  if (parts_.redis_leaders != nullptr) {
    parts_.redis_leaders->OnHeartbeat(sender, heartbeat);
  }
  if (heartbeat.link_is_slow()) {
    parts_.liveness->HeardSlowLink(sender);
  }
  if (heartbeat.wall_us() > 0) {
    const int64_t ahead_us = heartbeat.wall_us() - static_cast<int64_t>(clock_->WallNow());
    const auto round_trip_us =
        heartbeat.has_echo_us() ? static_cast<int64_t>(NowUs() - heartbeat.echo_us()) : 0;
    parts_.liveness->HeardClock(
        sender, ClampedMicros(ahead_us),
        ClampedMicros(round_trip_us > 0 && round_trip_us < kEchoUsMax ? round_trip_us : 0));
  }
  if (heartbeat.epoch() > EpochOf(view) && !IsAlreadyPulling(envelope, view)) {
    PullFrom(envelope, view);
  }
}

void ClusterStateGossip::PullFrom(const internal::v1::Envelope& sender,
                                  const ClusterView* view) const {
  internal::v1::Envelope envelope;
  envelope.mutable_pull_request()->set_known_epoch(EpochOf(view));
  envelope.mutable_pull_request()->set_takes_deltas(!parts_.publisher->needs_all());
  parts_.messenger->Reply(sender, std::move(envelope));
}

void ClusterStateGossip::PullFromAll(const std::set<std::string>& addresses) const {
  for (const std::string& address : addresses) {
    internal::v1::Envelope envelope;
    envelope.mutable_pull_request()->set_known_epoch(0);
    parts_.messenger->SendTo(address, std::move(envelope));
  }
}

void ClusterStateGossip::OnPullRequest(const internal::v1::Envelope& envelope,
                                       const ClusterView* view) const {
  const internal::v1::PullRequest& asked = envelope.pull_request();
  if (EpochOf(view) <= asked.known_epoch()) {
    return;
  }
  internal::v1::Envelope answer;
  internal::v1::PullResponse* const response = answer.mutable_pull_response();
  if (asked.takes_deltas()) {
    for (const auto& delta : parts_.publisher->ChangesBetween(asked.known_epoch(), view->epoch())) {
      response->add_deltas()->ParseFromString(delta);
    }
  }
  if (response->deltas().empty()) {
    *response->mutable_state() = view->state();
  }
  parts_.messenger->Reply(envelope, std::move(answer));
}

void ClusterStateGossip::OnPullResponse(const internal::v1::Envelope& envelope) const {
  const internal::v1::PullResponse& response = envelope.pull_response();
  const internal::v1::ClusterState& newest =
      response.deltas().empty() ? response.state() : response.deltas().rbegin()->head();
  if (newest.cluster_id() != parts_.own->identity().cluster_id || newest.epoch() == 0) {
    return;
  }
  if (newest.format() > kClusterStateFormat) {
    LogError("membership/newer_format",
             {{"format", newest.format()}, {"from", envelope.from_address()}});
    return;
  }
  if (response.deltas().empty()) {
    parts_.publisher->Offer(response.state());
  } else {
    parts_.publisher->OfferChanges({response.deltas().begin(), response.deltas().end()});
  }
}

}  // namespace quorate
