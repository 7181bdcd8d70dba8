#include "server/cluster/meta_recovery.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/state/state_lookup.h"
#include "server/cluster/state/state_recovery.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

constexpr Duration kRecoveryPollInterval = std::chrono::milliseconds(20);
constexpr Duration kBeginLineTimeout = std::chrono::seconds(5);

absl::Status StopsBeforeRecovery(kv::v1::Outcome outcome) {
  return MakeError(kv::v1::REASON_SHUTTING_DOWN, outcome, "the node is stopping");
}

// The line began with this node's replica, which has not been moved or rebuilt since.
bool BeganHere(const ClusterView& view) {
  const kv::v1::ReplicaRef* const voter = ReplicaOn(view.self(), view.state().meta_replicas());
  return voter != nullptr && !voter->joined();
}

}  // namespace

void MetaRecovery::Recover(const kv::v1::RecoverClusterRequest& request, MonotonicTime deadline,
                           Callback<Response> done) {
  const auto call = std::make_shared<Call>(Call{
      .request = request, .began = clock_->Now(), .deadline = deadline, .done = std::move(done)});
  if (!control_->Post([this, call] { Add(std::move(*call)); })) {
    call->done(StopsBeforeRecovery(kv::v1::OUTCOME_NOT_DONE));
  }
}

void MetaRecovery::Add(Call call) {
  if (stopped_) {
    call.done(StopsBeforeRecovery(kv::v1::OUTCOME_NOT_DONE));
  } else if (calls_.size() >= kCallsMax) {
    call.done(MakeError(kv::v1::REASON_QUEUE_FULL, kv::v1::OUTCOME_NOT_DONE,
                        "too many recovery requests are pending"));
  } else {
    calls_.push_back(std::move(call));
    if (const auto next = calls_.size() == 1 ? Poll() : std::nullopt) {
      poller_.StartAt(control_, *next, [this] { return Poll(); });
    }
  }
}

void MetaRecovery::Stop() {
  stopped_ = true;
  for (Call& call : std::exchange(calls_, {})) {
    call.done(
        StopsBeforeRecovery(call.epoch == 0 ? kv::v1::OUTCOME_NOT_DONE : kv::v1::OUTCOME_UNKNOWN));
  }
}

PeriodicTask::NextRun MetaRecovery::Poll() {
  for (auto call = calls_.begin(); call != calls_.end();) {
    if (Answer answer = Advance(&*call)) {
      call->done(*std::move(answer));
      call = calls_.erase(call);
    } else {
      ++call;
    }
  }
  return calls_.empty() ? std::nullopt : std::optional(clock_->Now() + kRecoveryPollInterval);
}

MetaRecovery::Answer MetaRecovery::Advance(Call* call) {
  const auto view = parts_.view->Get();
  if (view == nullptr) {
    return parts_.view->Current().status();
  }
  if (NodeId(call->request.node_id()) != view->self()) {
    return InvalidField("node_id", fmt::format("this is node {}, not {}", view->self().value(),
                                               call->request.node_id()));
  }
  const uint64_t line = view->state().line();
  const bool decided = line > call->request.line() && BeganHere(*view);
  if (decided && !IsLineToBegin(view->state())) {
    return ResponseOf(*view, line, /*changed=*/call->epoch != 0);
  }
  // Also decide again if another state reached the publisher first and ours was rejected.
  if (!decided && (call->epoch == 0 || parts_.publisher->newest_epoch() != call->epoch)) {
    call->epoch = 0;
    return Decide(*view, call);
  }
  if (clock_->Now() + kRecoveryPollInterval >= call->deadline) {
    return MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_UNKNOWN,
                     "the deadline passed, but the recovery continues in the background");
  }
  BeginLine(*view);
  return std::nullopt;
}

MetaRecovery::Answer MetaRecovery::Decide(const ClusterView& view, Call* call) {
  RETURN_IF_ERROR(Refusal(view, *call));
  const std::string waits_for = WaitsFor(view, *call);
  if (clock_->Now() + kRecoveryPollInterval >= call->deadline) {
    return MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_NOT_DONE,
                     waits_for.empty() ? "no time was left" : waits_for);
  }
  if (!waits_for.empty()) {
    return std::nullopt;
  }
  StateRecovery wanted{
      .voter = view.self(), .line = view.state().line(), .origin = parts_.meta->origin()};
  for (const auto& [node, peer] : parts_.meta->peers().All(view)) {
    wanted.line = std::max(wanted.line, peer.line);
  }
  ++wanted.line;
  auto first = FirstOfLine(view.state(), wanted);
  if (!first.ok()) {
    return InvalidField("line", std::string(first.status().message()));
  }
  if (call->request.dry_run()) {
    return ResponseOf(view, wanted.line, /*changed=*/true);
  }
  LogWarning("meta_recovery/new_line", {{"line", wanted.line}, {"from_epoch", view.epoch()}});
  call->epoch = first->epoch();
  parts_.publisher->Offer(*std::move(first));
  return std::nullopt;
}

absl::Status MetaRecovery::Refusal(const ClusterView& view, const Call& call) const {
  if (!call.request.accept_loss() && !call.request.dry_run()) {
    return InvalidField("accept_loss",
                        "must be true: changes that this node has not seen are lost for good");
  }
  if (view.state().line() != call.request.line()) {
    return InvalidField("line", fmt::format("the cluster state here is on line {}, not {}: it was "
                                            "recovered at another node meanwhile",
                                            view.state().line(), call.request.line()));
  }
  const internal::v1::NodeRecord* const own = view.node(view.self());
  if (own == nullptr || own->node().removed()) {
    return InvalidField("node_id", "this node was removed: choose another one");
  }
  // The others would drop all that it sends.
  if (own->boot() > parts_.own->identity().boot) {
    return InvalidField("node_id", "this node's data directory is an old copy: choose another one");
  }
  if (const absl::Status store = parts_.host->StoreHealth(); !store.ok()) {
    return InvalidField("node_id", "this node's store has failed: choose another one");
  }
  // This node cannot tell whether those have a working meta group.
  for (const internal::v1::NodeRecord& record : view.state().nodes()) {
    const NodeId node(record.node().node_id());
    if (parts_.liveness->IsAlive(node) &&
        parts_.liveness->Of(node).value_or(Liveness::Peer()).is_too_old) {
      return InvalidField(
          "node_id",
          fmt::format("node {} runs an older release: upgrade or stop it first", node.value()));
    }
  }
  const auto led_by = [](NodeId node) {
    return InvalidField("node_id",
                        fmt::format("the meta group is not lost: node {} leads it", node.value()));
  };
  for (const auto& [node, peer] : parts_.meta->peers().All(view)) {
    if (peer.relation != PeerStates::Relation::kOther && peer.led > call.began) {
      return led_by(node);
    }
  }
  return parts_.meta->CanChange() ? led_by(view.self()) : absl::OkStatus();
}

std::string MetaRecovery::WaitsFor(const ClusterView& view, const Call& call) const {
  if (!parts_.meta->peers().IsStartupWaitOver()) {
    return "this node has only just started, and listens for the others first";
  }
  if (parts_.meta->HearsMajority(view) && !parts_.meta->peers().HadTimeSince(call.began)) {
    return "a majority of the meta group's voters is alive, and may be electing a leader";
  }
  if (parts_.publisher->newest_epoch() != view.epoch()) {
    return "this node is still storing a newer cluster state";
  }
  for (const auto& [node, peer] : parts_.meta->peers().All(view)) {
    if (peer.relation == PeerStates::Relation::kAhead) {
      return fmt::format("node {} holds a newer cluster state, which this one has not got yet",
                         node.value());
    }
    if (peer.relation == PeerStates::Relation::kOurs && peer.led) {
      return fmt::format("node {} led the meta group a moment ago", node.value());
    }
  }
  return "";
}

MetaRecovery::Response MetaRecovery::ResponseOf(const ClusterView& view, uint64_t line,
                                                bool changed) const {
  Response response;
  response.set_line(line);
  response.set_changed(changed);
  for (const internal::v1::NodeRecord& record : view.state().nodes()) {
    const NodeId node(record.node().node_id());
    const auto peer = parts_.meta->peers().Of(node, view);
    if (node != view.self() && !record.node().removed() &&
        (!peer || peer->relation == PeerStates::Relation::kOther)) {
      response.add_missing_nodes(node.value());
    }
  }
  return response;
}

void MetaRecovery::BeginLine(const ClusterView& view) {
  if (proposing_ || !IsLineToBegin(view.state()) || !parts_.meta->IsLedHere()) {
    return;
  }
  proposing_ = true;
  internal::v1::ClusterCommand command;
  *command.mutable_begin_line()->mutable_state() = view.state();
  // Bypass MetaClient, which blocks all proposals until this one is applied.
  parts_.host->ProposeCluster(std::move(command), clock_->Now() + kBeginLineTimeout,
                              [this](const absl::Status& status) {
                                LogInfo("meta_recovery/begun", {{"status", status.ToString()}});
                                control_->Post([this] { proposing_ = false; });
                              });
}

}  // namespace quorate
