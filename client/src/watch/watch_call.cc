#include "client/src/watch/watch_call.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <type_traits>
#include <utility>

#include "client/src/calls/operation.h"
#include "client/src/client_core.h"
#include "client/src/convert.h"
#include "client/src/transport/node_error.h"
#include "common/routing_key.h"
#include "fmt/format.h"
#include "proto/error_detail.h"

namespace quorate::client {
namespace {

// Nodes say something every 5 s: two messages are missing.
constexpr Duration kWatchSilenceMax = std::chrono::seconds(12);
// Then it may be the node that is cut off, not the partition that is down.
constexpr Duration kWatchStallMax = std::chrono::seconds(10);
// A stream that lasted this long ends the round. This exceeds the time to detect a stall, or the
// watch would alternate between two isolated nodes and never try a third.
constexpr Duration kWatchRoundMemory = std::chrono::seconds(60);
// Watches do not give up, and there may be thousands: from this round on their pauses grow beyond
// those of other calls, up to this many times.
constexpr int kWatchQuickRounds = 4;
constexpr int kWatchBackoffFactorMax = 4;
// Report "no such keyspace" after this many lookups at different nodes.
constexpr int kWatchLookupsMax = 3;

kv::v1::WatchRequest WatchRequestOf(const std::string& keyspace, const WatchRange& range,
                                    const WatchOptions& options) {
  kv::v1::WatchRequest request;
  request.mutable_header()->set_keyspace(keyspace);
  request.set_key(range.key);
  request.set_prefix(range.prefix);
  request.set_begin(range.begin);
  request.set_end(range.end);
  request.set_routing_key(range.routing_key);
  request.set_from_now(options.from_now);
  request.set_resume_token(options.resume_token);
  request.set_fail_on_gap(options.fail_on_gap);
  request.set_keys_only(options.keys_only);
  return request;
}

std::optional<WatchEvent::Kind> KindOfEvent(kv::v1::WatchEventKind kind) {
  switch (kind) {
    case kv::v1::WATCH_EVENT_KIND_PUT:
      return WatchEvent::Kind::kPut;
    case kv::v1::WATCH_EVENT_KIND_DELETE:
      return WatchEvent::Kind::kDelete;
    case kv::v1::WATCH_EVENT_KIND_EXPIRE:
      return WatchEvent::Kind::kExpire;
    case kv::v1::WATCH_EVENT_KIND_PRESENT:
      return WatchEvent::Kind::kPresent;
    case kv::v1::WATCH_EVENT_KIND_READY:
      return WatchEvent::Kind::kReady;
    case kv::v1::WATCH_EVENT_KIND_RESET:
      return WatchEvent::Kind::kReset;
    default:
      return std::nullopt;
  }
}

// Takes keys and values out of `response`.
WatchUpdate UpdateOf(kv::v1::WatchResponse* response) {
  WatchUpdate update;
  update.events.reserve(static_cast<size_t>(response->events_size()));
  for (kv::v1::WatchEvent& event : *response->mutable_events()) {
    if (const auto kind = KindOfEvent(event.kind())) {
      update.events.push_back({.kind = *kind,
                               .key = std::move(*event.mutable_key()),
                               .value = std::move(*event.mutable_value()),
                               .version = VersionOf(event.version()).value_or(Version{}),
                               .partition = event.partition(),
                               .as_of = VersionOf(event.as_of()).value_or(Version{})});
    }
  }
  update.stalled_partitions.assign(response->stalled_partitions().begin(),
                                   response->stalled_partitions().end());
  return update;
}

// Returns a key that routes like all watched keys; empty if they may be in any partition.
std::string_view RoutedAs(const kv::v1::WatchRequest& request) {
  if (!request.key().empty()) {
    return request.key();
  }
  if (!request.routing_key().empty()) {
    return request.routing_key();
  }
  return RoutingKeyOfPrefix(request.prefix(), RoutingRule::kTag) ? request.prefix()
                                                                 : std::string_view();
}

Decision DecideForWatch(const AttemptEnd& end, const absl::Status& status) {
  // A node whose buffers are full breaks streams off. gRPC has the same code for a message that is
  // too large, which would be so again.
  if (end.reason == kv::v1::REASON_UNSPECIFIED && absl::IsResourceExhausted(status) &&
      std::string(status.message()).find("larger than max") == std::string::npos) {
    return {.action = Action::kElsewhereLater};
  }
  return Decide(end);
}

}  // namespace

std::shared_ptr<WatchCall> ClientCore::Watch(const std::string& keyspace, const WatchRange& range,
                                             const WatchOptions& options) {
  return std::make_shared<WatchCall>(parts_, keyspace, range, options);
}

WatchCall::WatchCall(std::shared_ptr<CoreParts> parts, const std::string& keyspace,
                     const WatchRange& range, const WatchOptions& options)
    : parts_(std::move(parts)),
      give_up_after_(options.give_up_after),
      turn_(parts_->Turn()),
      request_(WatchRequestOf(keyspace, range, options)),
      unserved_since_(parts_->clock->Now()),
      idle_since_(unserved_since_) {}

void WatchCall::Next(Handler<WatchUpdate> handler) {
  Run([this, handler = std::move(handler)]() mutable { OnNext(std::move(handler)); });
}

void WatchCall::Cancel() {
  Run([this] { End(absl::CancelledError("the watch was cancelled"), Reason::kCancelled); });
}

void WatchCall::Run(Task step) {
  {
    MutexLock lock(&mutex_);
    steps_.push_back(std::move(step));
    if (std::exchange(stepping_, true)) {
      return;
    }
  }
  const auto self = shared_from_this();  // a handler may drop the last owner
  for (std::vector<Task> taken;; taken.clear()) {
    {
      MutexLock lock(&mutex_);
      if (steps_.empty()) {
        stepping_ = false;
        return;
      }
      taken.swap(steps_);
    }
    for (Task& each : taken) {
      each();
    }
  }
}

template <class Argument>
auto WatchCall::InThisWait(void (WatchCall::*step)(Argument)) {
  // A weak pointer avoids a cycle: the watch owns the stream, which owns this callback.
  return [weak = weak_from_this(), wait = wait_, step](std::decay_t<Argument> outcome) {
    if (const auto self = weak.lock()) {
      self->Run([call = self.get(), wait, step, outcome = std::move(outcome)]() mutable {
        if (call->wait_ == wait) {
          call->EndWait();
          (call->*step)(std::forward<Argument>(outcome));
        }
      });
    }
  };
}

bool WatchCall::WaitUntil(MonotonicTime when, void (WatchCall::*step)(const absl::Status&)) {
  ticket_ = parts_->wait_list->Park(std::min(when, GiveUpAt()),
                                    [owner = shared_from_this(), wake = InThisWait(step)](
                                        absl::Status status) { wake(std::move(status)); });
  if (ticket_ == 0) {
    End(absl::CancelledError("the client was closed"), Reason::kCancelled);
    return false;
  }
  return true;
}

void WatchCall::EndWait() {
  ++wait_;
  if (ticket_ != 0) {
    parts_->wait_list->Wake(std::exchange(ticket_, 0), absl::OkStatus());
  }
}

void WatchCall::OnNext(Handler<WatchUpdate> handler) {
  if (handler_) {
    handler(Refused<WatchUpdate>(InvalidField("handler", "another read is still pending")));
    return;
  }
  handler_ = std::move(handler);
  if (end_) {
    Deliver({});
    return;
  }
  unserved_since_ += parts_->clock->Now() - idle_since_;
  Continue();
}

MonotonicTime WatchCall::GiveUpAt() const {
  if (!give_up_after_ || current_.answered) {
    return MonotonicTime::max();
  }
  return unserved_since_ + std::clamp<Duration>(*give_up_after_, Duration::zero(), kTtlMax);
}

void WatchCall::Continue() {
  if (parts_->closed.load(std::memory_order_acquire)) {
    End(absl::CancelledError("the client was closed"), Reason::kCancelled);
  } else if (parts_->clock->Now() >= GiveUpAt()) {
    End(absl::DeadlineExceededError(fmt::format("no node has served the watch in time{}{}",
                                                failure_status_.ok() ? "" : "; ",
                                                std::string(failure_status_.message()))),
        failure_reason_);
  } else if (current_.stream != nullptr) {
    Read();
  } else {
    Connect();
  }
}

Router::Lookup WatchCall::FindRoute(Route* route) const {
  const std::string& keyspace = request_.header().keyspace();
  const Router::Lookup found = parts_->router->FindKeyspace(keyspace, turn_, route);
  parts_->router->SortByDistance(route, turn_);
  // Each node of a region that is cut off would stall the watch in turn.
  if (tried_.size() % 3 == 2) {
    std::ranges::reverse(route->nodes);
  }
  const std::string_view key = RoutedAs(request_);
  Route partition;
  if (found == Router::Lookup::kFound && (!key.empty() || route->partitions == 1) &&
      parts_->router->FindKey(keyspace, key, &partition) == Router::Lookup::kFound) {
    // Its replicas first, in the same order for all clients in one place: the one that is asked
    // remembers the changes.
    partition.nodes.insert(partition.nodes.end(), partition.read_nodes.begin(),
                           partition.read_nodes.end());
    parts_->router->SortByDistance(&partition);
    route->nodes.insert(route->nodes.begin(), partition.nodes.begin(), partition.nodes.end());
    route->group = partition.group;
    route->leader_only = prefers_leader_;
  }
  return found;
}

void WatchCall::Connect() {
  Route route;
  switch (FindRoute(&route)) {
    case Router::Lookup::kFound:
      break;
    case Router::Lookup::kNoState:
      Refresh();
      return;
    case Router::Lookup::kNoKeyspace:
      OnKeyspaceUnknown();
      return;
  }
  keyspace_lookups_ = 0;
  const MonotonicTime now = parts_->clock->Now();
  const std::optional<Target> target = parts_->router->Pick(route, tried_, now);
  if (!target) {
    NextRound();
    return;
  }
  ++attempts_;
  request_.mutable_header()->set_cluster(route.cluster);
  current_ = {.stream = parts_->transport->Watch(target->address, request_),
              .node_id = target->node_id,
              .address = target->address,
              .opened = now};
  Read();
}

void WatchCall::OnKeyspaceUnknown() {
  const std::string& keyspace = request_.header().keyspace();
  const bool can_exist = IsKeyspaceName(keyspace);
  if (can_exist && ++keyspace_lookups_ <= kWatchLookupsMax) {
    Refresh();
  } else if (can_exist && parts_->router->KnownEpoch({keyspace}) < parts_->router->epoch()) {
    failure_status_ = absl::UnavailableError("only lagging nodes answered");
    failure_reason_ = Reason::kCannotServe;
    NextRound();
  } else {
    EndRefused(MakeError(kv::v1::REASON_KEYSPACE_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE,
                         fmt::format("no keyspace is named {}", keyspace)));
  }
}

void WatchCall::Refresh() {
  const MonotonicTime until = std::min(parts_->clock->Now() + kWatchSilenceMax, GiveUpAt());
  if (WaitUntil(until, &WatchCall::OnTime)) {
    parts_->refresher->Refresh(request_.header().keyspace(), until,
                               InThisWait(&WatchCall::OnRefreshed));
  }
}

void WatchCall::OnRefreshed(const absl::Status& status) {
  if (status.ok() || parts_->closed.load(std::memory_order_acquire)) {
    Continue();
    return;
  }
  const kv::v1::Reason reason = ReasonOf(status);
  if (reason == kv::v1::REASON_WRONG_CLUSTER || reason == kv::v1::REASON_NO_NAME ||
      (reason == kv::v1::REASON_NOT_INITIALISED && parts_->router->epoch() == 0)) {
    EndRefused(status);
    return;
  }
  failure_status_ = status;
  keyspace_lookups_ = 0;  // no node has reported the keyspace absent
  NextRound();
}

void WatchCall::NextRound() {
  tried_.clear();
  parts_->refresher->Refresh(request_.header().keyspace(), parts_->clock->Now() + kWatchSilenceMax,
                             [](const absl::Status&) {});
  round_ = std::min(round_ + 1, kWatchQuickRounds + kWatchBackoffFactorMax);
  Pause(parts_->JitteredBackoff(round_) * std::max(round_ - kWatchQuickRounds, 1));
}

void WatchCall::Pause(Duration delay) {
  WaitUntil(parts_->clock->Now() + delay, &WatchCall::OnTime);
}

void WatchCall::OnTime(const absl::Status& /*status*/) { Continue(); }

void WatchCall::Read() {
  if (WaitUntil(parts_->clock->Now() + kWatchSilenceMax, &WatchCall::OnSilence)) {
    current_.stream->Next(InThisWait(&WatchCall::OnAnswer));
  }
}

void WatchCall::OnAnswer(absl::StatusOr<kv::v1::WatchResponse> answer) {
  if (!answer.ok()) {
    OnFailure(answer.status());
    return;
  }
  const MonotonicTime now = parts_->clock->Now();
  WatchUpdate update = UpdateOf(&*answer);
  if (!answer->resume_token().empty()) {
    request_.set_resume_token(answer->resume_token());
  }
  const bool stalled = !update.stalled_partitions.empty();
  current_.proven = current_.proven || !update.events.empty() || (current_.answered && !stalled);
  if (!std::exchange(current_.answered, true)) {
    parts_->router->NoteAnswer(current_.address);
    parts_->router->NoteRoundTrip(current_.node_id, now - current_.opened, now, /*explored=*/false);
    // This serves later streams. One that works stays, since another node may have a gap.
    if (Route route; FindRoute(&route) == Router::Lookup::kFound) {
      parts_->refresher->Probe(route, current_.node_id, now);
    }
  }
  if (!stalled) {
    current_.stalled_since.reset();
  } else if (!current_.stalled_since) {
    current_.stalled_since = now;
  } else if (now - *current_.stalled_since >= kWatchStallMax) {
    AbandonStream(absl::UnavailableError("partitions are stalled there"));
  }
  Deliver(std::move(update));
}

void WatchCall::OnSilence(const absl::Status& status) {
  if (!status.ok() || parts_->clock->Now() >= GiveUpAt()) {
    Continue();  // to its end
    return;
  }
  OnFailure(absl::DeadlineExceededError("no answer in time"));
}

void WatchCall::OnFailure(const absl::Status& status) {
  if (parts_->closed.load(std::memory_order_acquire)) {
    Continue();
    return;
  }
  const AttemptEnd end = EndOf(status, /*write=*/false, /*repeatable=*/true, /*repeat=*/false);
  const Decision decision = DecideForWatch(end, status);
  // A node that has not served the keyspace yet may only be behind.
  const bool dropped = end.reason == kv::v1::REASON_KEYSPACE_NOT_FOUND && current_.answered;
  if (decision.action == Action::kGiveUp || dropped) {
    EndRefused(status);
    return;
  }
  if (decision.suspect_node) {
    parts_->router->NoteNoAnswer(current_.address, current_.opened, parts_->clock->Now());
  }
  if (MayBeWrongNode(status, current_.address)) {
    parts_->transport->Reconnect(current_.address);
  }
  AbandonStream(status);
  if (decision.refresh) {
    Refresh();
  } else if (decision.action == Action::kElsewhere) {
    Continue();
  } else {
    Pause(parts_->AdvisedPause(std::chrono::milliseconds(end.retry_delay_ms), round_ + 1));
  }
}

void WatchCall::AbandonStream(const absl::Status& why) {
  const MonotonicTime now = parts_->clock->Now();
  const kv::v1::Reason reason = ReasonOf(why);
  const bool served_nothing =
      reason == kv::v1::REASON_TOO_STALE || reason == kv::v1::REASON_NO_LEADER;
  if (current_.proven || (current_.answered && !served_nothing)) {
    unserved_since_ = now;
  }
  if (now - std::exchange(left_at_, now) >= kWatchRoundMemory) {
    tried_.clear();
    round_ = 0;
  }
  // A node's error is more informative than another node's silence.
  if (current_.answered || failure_reason_ == Reason::kUnreachable ||
      PublicReason(why) != Reason::kUnreachable) {
    failure_reason_ = PublicReason(why);
    failure_status_ = ErrorAtNode(current_.address, why);
  }
  tried_.push_back(current_.address);
  current_ = NodeStream();
}

void WatchCall::EndRefused(const absl::Status& status) { End(status, PublicReason(status)); }

void WatchCall::End(absl::Status status, Reason reason) {
  if (end_) {
    return;
  }
  end_ = Result{.status = std::move(status), .outcome = Outcome::kNotDone, .reason = reason};
  EndWait();
  current_ = NodeStream();
  if (handler_) {
    Deliver({});
  }
}

void WatchCall::Deliver(WatchUpdate update) {
  if (end_) {
    static_cast<Result&>(update) = *end_;
  }
  update.attempts = attempts_;
  update.resume_token = request_.resume_token();
  idle_since_ = parts_->clock->Now();
  std::exchange(handler_, nullptr)(std::move(update));
}

}  // namespace quorate::client
