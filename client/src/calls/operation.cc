#include "client/src/calls/operation.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "client/src/convert.h"
#include "client/src/session_tokens.h"
#include "client/src/transport/node_error.h"
#include "fmt/format.h"
#include "proto/error_detail.h"

namespace quorate::client {
namespace {

// Report "no such keyspace" after this many lookups at different nodes.
constexpr int kKeyspaceLookupsMax = 3;
constexpr int kRenewalsMax = 3;
// A server that gets at least this long can answer in time that it ran out.
constexpr Duration kAnswerMargin = std::chrono::milliseconds(20);
// Servers refuse to be given more (timeout_ms, proto/kv/v1/key_value.proto).
constexpr Duration kServerTimeMax = std::chrono::hours(1);

// Ranks failures by how well they explain why a call failed.
int Weight(Reason reason) {
  switch (reason) {
    case Reason::kUnreachable:
      return 0;
    case Reason::kDeadline:
      return 1;
    case Reason::kOverloaded:
      return 2;
    default:
      return 3;
  }
}

}  // namespace

Operation::Operation(std::shared_ptr<CoreParts> parts, OperationSpec spec)
    : parts_(std::move(parts)),
      spec_(std::move(spec)),
      turn_(spec_.scope == Scope::kPartition ? 0 : spec_.turn.value_or(parts_->Turn())),
      maybe_applied_(spec_.repeats) {}

Operation::~Operation() {
  if (entered_) {
    parts_->Leave(spec_.bytes);
  }
}

void Operation::Start() {
  entered_ = parts_->Enter(spec_.bytes);
  if (entered_) {
    Step();
    return;
  }
  EndRefused(MakeError(kv::v1::REASON_QUEUE_FULL, kv::v1::OUTCOME_NOT_DONE,
                       fmt::format("this client has {} operations in flight, at most {} ({} bytes) "
                                   "are allowed; wait for some to finish",
                                   parts_->inflight.load(), parts_->inflight_max,
                                   parts_->inflight_bytes_max)),
             false);
}

Router::Lookup Operation::FindRoute() {
  route_ = {};
  switch (spec_.scope) {
    case Scope::kPartition: {
      const auto found = parts_->router->FindKey(spec_.keyspace, spec_.routing, &route_);
      if (route_.quorum) {
        spec_.repeatable = !spec_.write;
        spec_.named = false;
        spec_.request_id.reset();
      }
      if (route_.quorum || MayBeOld()) {
        parts_->router->PreferNearest(&route_, /*explores=*/spec_.read.has_value());
      }
      return found;
    }
    case Scope::kKeyspace: {
      const auto found = parts_->router->FindKeyspace(spec_.keyspace, turn_, &route_);
      if (spec_.read) {
        parts_->router->SortByDistance(&route_, turn_);
        // The nearest region may be cut off from the leaders, and must not use up the timeout.
        if (timeouts_ % 2 == 1 || attempts_ % 3 == 2) {
          std::ranges::reverse(route_.nodes);
        }
      }
      return found;
    }
    case Scope::kMeta:
      return parts_->router->FindMeta(&route_);
    case Scope::kAnyNode:
      route_.leader_only = false;
      break;
  }
  return Router::Lookup::kFound;
}

bool Operation::MayBeOld() const {
  if (!spec_.read) {
    return false;
  }
  const ReadMode mode = *spec_.read == ReadMode::kDefault ? route_.read : *spec_.read;
  return mode != ReadMode::kDefault && mode != ReadMode::kLinearizable;
}

void Operation::Step() {
  if (parts_->closed.load(std::memory_order_acquire)) {
    EndCancelled();
    return;
  }
  const MonotonicTime now = parts_->clock->Now();
  began_ = began_.value_or(now);
  if (now >= spec_.deadline) {
    EndAtDeadline();
    return;
  }
  switch (FindRoute()) {
    case Router::Lookup::kFound:
      spec_.unrouted = false;
      // This also covers a keyspace that was recreated after a possibly applied attempt.
      if (route_.quorum && spec_.write && maybe_applied_) {
        EndRefused(MakeError(kv::v1::REASON_NEEDS_RAFT, kv::v1::OUTCOME_NOT_DONE,
                             "a retry is not safe in a keyspace with replication = quorum, even "
                             "with a request id: read the key instead"),
                   false);
        return;
      }
      if (route_.outdated && parts_->router->TakeRenewal(spec_.keyspace)) {
        parts_->refresher->Refresh(spec_.keyspace, spec_.deadline, [](const absl::Status&) {});
      }
      break;
    case Router::Lookup::kNoState:
      AwaitRefresh();
      return;
    case Router::Lookup::kNoKeyspace:
      if (!spec_.unrouted || !SendUnrouted(now)) {
        OnKeyspaceUnknown();
      }
      return;
  }
  // A node that reported too few owners has already counted the possible stand-ins.
  route_.sloppy = route_.sloppy && too_few_owners_.ok();
  const auto target = Pick(tried_, now);
  if (!target) {
    NextRound();
    return;
  }
  if (route_.nearest) {
    parts_->refresher->Probe(route_, target->node_id, now);
  }
  if (!spec_.repeatable && !too_few_owners_.ok()) {
    SendIfAlive(*target, now);
  } else {
    SendTo(*target, now);
  }
}

void Operation::SendIfAlive(const Target& target, MonotonicTime asked) {
  const MonotonicTime until = std::min(spec_.deadline, asked + kDistanceProbeTimeout);
  const uint64_t ticket = parts_->wait_list->Park(
      until,
      [self = shared_from_this(), target, asked](const absl::Status& status) {
        const MonotonicTime now = self->parts_->clock->Now();
        const bool is_alive = status.ok() || ReasonOf(status) != kv::v1::REASON_UNSPECIFIED;
        if (!is_alive) {
          self->parts_->router->NoteNoAnswer(target.address, asked, now);
          self->tried_.push_back(target.address);
        }
        if (is_alive && now < self->spec_.deadline) {
          self->SendTo(target, now);
        } else {
          self->Step();
        }
      },
      absl::DeadlineExceededError("no answer in time"));
  if (ticket == 0) {
    EndCancelled();
    return;
  }
  parts_->transport->Call(
      target.address, ProbeRequest(), until,
      [parts = parts_, ticket](const absl::StatusOr<kv::v1::GetClusterStateResponse>& answer) {
        parts->wait_list->Wake(ticket, answer.status());
      });
}

std::optional<Target> Operation::Pick(const Tried& tried, MonotonicTime now) const {
  return spec_.scope == Scope::kAnyNode
             ? parts_->router->PickAny(tried, now, turn_)
             : parts_->router->Pick(route_, tried, now, !spec_.repeatable);
}

bool Operation::SendUnrouted(MonotonicTime now) {
  const std::optional<Target> endpoint = parts_->router->PickForwarder(now, &route_);
  if (!endpoint) {
    spec_.unrouted = false;
    return false;
  }
  SendTo(*endpoint, now);
  return true;
}

void Operation::SendTo(const Target& target, MonotonicTime now) {
  if (spec_.named && !spec_.request_id) {
    spec_.request_id = parts_->ids->Next(now, spec_.names);
  }
  open_.operation = this;
  open_.target = target;
  open_.sent = now;
  // An attempt that cannot be retried is never abandoned.
  open_.deadlines =
      spec_.repeatable
          ? DeadlinesFor(
                {.timeouts = timeouts_,
                 .bytes = std::max(spec_.bytes, spec_.bytes_together),
                 .before = parts_->inflight_bytes.load(std::memory_order_relaxed) - spec_.bytes,
                 .only_here = route_.leader_only,
                 .bulk = spec_.bulk},
                now)
          : AttemptDeadlines();
  // A probe waits behind a large answer, so a call leaves early at most once.
  open_.quick_check = spec_.repeatable && timeouts_ == 0 && !spec_.bulk
                          ? QuickCheckFor(spec_.deadline - began_.value_or(now))
                          : Duration::zero();
  AttemptHeader attempt;
  attempt.placement_epoch = route_.placement_epoch;
  attempt.policy_epoch = route_.policy_epoch;
  attempt.cluster = route_.cluster;
  // AttemptTimeouts may abandon the attempt much earlier.
  const MonotonicTime deadline = std::min(spec_.deadline, open_.deadlines.over_at);
  const Duration left = deadline - now;
  const Duration server_time = std::min(
      left > 2 * kAnswerMargin ? left - std::min(kAnswerMargin, left / 5) : left, kServerTimeMax);
  const auto milliseconds =
      std::chrono::duration_cast<std::chrono::milliseconds>(server_time).count();
  attempt.timeout_ms = static_cast<uint32_t>(std::max<int64_t>(milliseconds, 1));
  attempt.request_id = spec_.request_id;
  attempt.hash = route_.hash;
  attempt.mark.number = ++attempts_;
  if (spec_.scope == Scope::kPartition && !route_.quorum) {
    // Take the floor now: the response need only reflect what completed before the request.
    attempt.mark.floor = parts_->stale_read_detector->FloorOf(route_.group);
  }
  BeginSending();  // before a late answer can end the operation
  parts_->attempt_timeouts->Begin(&open_, attempts_);
  Send(target, attempt, deadline);
  EndSending();
}

bool Operation::ClaimAnswer(const AttemptMark& mark, const absl::Status& status, bool late_counts) {
  bool is_answer = status.ok();
  bool settles = status.ok();
  if (!status.ok()) {
    const kv::v1::Reason reason = ReasonOf(status);
    is_answer = reason != kv::v1::REASON_UNSPECIFIED;
    settles = Decide({.code = status.code(), .reason = reason}).settles_earlier_attempts;
  }
  if (!parts_->attempt_timeouts->End(&open_, mark.number, is_answer, late_counts && settles)) {
    return false;
  }
  if (mark.number != attempts_) {
    route_.nearest = false;  // how long it took is not known
  }
  floor_ = mark.floor;
  return true;
}

void Operation::NoteReceipt(const Target& target, const kv::v1::ConsistencyReceipt& receipt) {
  parts_->stale_read_detector->Note(
      floor_, receipt,
      {.keyspace = &spec_.keyspace, .partition = route_.partition, .address = &target.address});
}

void Operation::OnSilence(bool node_lives) {
  const Target target = open_.target;
  OnCutOff(target, node_lives ? MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_UNKNOWN,
                                          "it is alive, but did not answer in time")
                              : absl::DeadlineExceededError("no answer in time"));
}

void Operation::OnAttemptEnd(const Target& target, const absl::Status& status) {
  if (status.ok()) {
    parts_->router->NoteServed(route_, target);
    parts_->retry_budget.NoteSuccess(spec_.keyspace, spec_.bytes, *parts_->clock);
    NoteRoundTrip(target);
    EndDone();
    return;
  }
  OnFailure(target, status);
}

void Operation::NoteRoundTrip(const Target& target) {
  if (route_.nearest) {
    // Writes, batches and scans of a whole keyspace vary too much to show which node is busy.
    const bool explored = spec_.read && spec_.scope == Scope::kPartition;
    const MonotonicTime now = parts_->clock->Now();
    parts_->router->NoteRoundTrip(target.node_id, now - open_.sent, now, explored);
  }
}

void Operation::OnPartlyServed(const Target& target) {
  parts_->router->NoteServed(route_, target);
  tried_.clear();
  Step();
}

void Operation::OnFailure(const Target& target, const absl::Status& status) {
  // Judged by what earlier attempts left open; this one counts only afterwards.
  const AttemptEnd end = EndOf(status, spec_.write, spec_.repeatable, maybe_applied_);
  const Decision decision = Decide(end);
  maybe_applied_ = maybe_applied_ || end.maybe_applied;
  LearnFrom(target, status, decision);
  // A forwarding node's error is not final, unless it describes the key.
  if (std::exchange(spec_.unrouted, false) && !decision.settles_earlier_attempts &&
      (decision.action == Action::kElsewhere || decision.action == Action::kGiveUp)) {
    Step();  // as if for the first time: that node may be the very one to ask
    return;
  }
  tried_.push_back(target.address);
  if (end.reason != kv::v1::REASON_NOT_INITIALISED) {
    uninitialised_only_ = false;
  }
  if (end.known_beforehand) {
    too_few_owners_ = status;
  } else if (!decision.suspect_node) {
    may_be_served_ = true;
  }
  if (end.code == absl::StatusCode::kDeadlineExceeded) {
    ++timeouts_;
  }
  // The meta leader's "no such keyspace" is final.
  if ((spec_.planned && end.reason == kv::v1::REASON_STALE_EPOCH) ||
      (spec_.scope == Scope::kMeta && end.reason == kv::v1::REASON_KEYSPACE_NOT_FOUND)) {
    EndRefused(status, false);
    return;
  }
  // The node used all the time. Another attempt could only turn "not done" into "unknown".
  if (end.reason == kv::v1::REASON_DEADLINE && spec_.write && !maybe_applied_ &&
      spec_.deadline - parts_->clock->Now() <= 2 * kAnswerMargin) {
    EndAtDeadline();
    return;
  }
  Duration advice = std::chrono::milliseconds(end.retry_delay_ms);
  if (!spec_.urgent &&
      (end.reason == kv::v1::REASON_QUEUE_FULL || end.reason == kv::v1::REASON_MEMORY_PRESSURE)) {
    advice = std::max(advice, parts_->retry_budget.Take(spec_.keyspace, spec_.bytes,
                                                        parts_->clock->Now(), spec_.deadline));
  }
  ActOn(decision, status, advice);
}

void Operation::ActOn(const Decision& decision, const absl::Status& status, Duration advice) {
  switch (decision.action) {
    case Action::kGiveUp:
      EndRefused(status, decision.settles_earlier_attempts);
      return;
    case Action::kLater:
      tried_.clear();
      [[fallthrough]];
    case Action::kElsewhereLater:
      Pause(parts_->AdvisedPause(advice, ++round_));
      return;
    case Action::kRenewRequestId:
      if (++renewals_ > kRenewalsMax) {
        EndRefused(status, false);
        return;
      }
      // The refresh also fetches the cluster time, which the next request id needs.
      spec_.request_id.reset();
      tried_.clear();
      AwaitRefresh();
      return;
    case Action::kElsewhere:
      decision.refresh ? AwaitRefresh() : Step();
      return;
  }
}

void Operation::NoteFailure(const Target& target, const absl::Status& status) {
  const kv::v1::ErrorDetail detail = DetailOf(status).value_or(kv::v1::ErrorDetail());
  if (detail.reason() == kv::v1::REASON_WRONG_CLUSTER) {
    return;  // that one node went to another cluster says nothing of the others
  }
  bool replaces_message = false;
  if (const Reason reason = PublicReason(status);
      Weight(reason) >= Weight(failure_reason_) || detail.reason() == kv::v1::REASON_CONFLICT) {
    failure_reason_ = reason;
    replaces_message = true;
  }
  // What the leader says explains more than a redirect to it.
  const bool redirects = detail.reason() == kv::v1::REASON_NOT_LEADER;
  const uint64_t about = redirects ? detail.leader().node_id() : target.node_id;
  if (about != 0 && about == failure_about_ && detail.reason() != kv::v1::REASON_UNSPECIFIED) {
    replaces_message = !redirects;
  }
  if (replaces_message) {
    failure_status_ = ErrorAtNode(target.address, status);
    failure_about_ = detail.reason() != kv::v1::REASON_UNSPECIFIED ? about : 0;
  }
}

void Operation::LearnFrom(const Target& target, const absl::Status& status,
                          const Decision& decision) {
  NoteFailure(target, status);
  if (!decision.settles_earlier_attempts &&
      MayBeWrongNode(status, target.address, target.node_id)) {
    parts_->transport->Reconnect(target.address);
  }
  Router& router = *parts_->router;
  if (decision.settles_earlier_attempts) {
    router.NoteServed(route_, target);
    NoteRoundTrip(target);  // that a key is absent takes as long to say as its value
  } else if (decision.suspect_node) {
    router.NoteNoAnswer(target.address, open_.sent, parts_->clock->Now());
  } else {
    router.NoteAnswer(target.address);
  }
  // Before the refusal's own hint is taken below, which this could forget again.
  if (route_.leader_only && (decision.forget_leader || decision.action == Action::kElsewhere)) {
    router.ForgetLeader(route_.group, target.node_id);
  }
  const auto detail = DetailOf(status);
  if (!detail) {
    return;
  }
  NoteReceipt(target, detail->receipt());
  if (detail->has_session_token() && spec_.session != nullptr) {
    spec_.session->Add(detail->session_token());
  }
  if (detail->has_leader() && route_.leader_only) {
    router.NoteLeader(route_.group, detail->leader(), target.address);
  } else if (detail->reason() == kv::v1::REASON_NO_LEADER && route_.leader_only) {
    router.NoteNoLeader(route_.group, target.address, parts_->clock->Now());
  }
  if (detail->has_placement()) {
    router.NotePlacement(spec_.keyspace, detail->placement());
  }
}

void Operation::AwaitRefresh() {
  // Parked before the refresh is asked for, which may answer at once.
  const uint64_t ticket = parts_->wait_list->Park(
      spec_.deadline,
      [self = shared_from_this()](const absl::Status& status) {
        if (status.ok()) {
          self->Step();
          return;
        }
        if (self->attempts_ == 0) {
          self->failure_status_ = status;
        }
        self->keyspace_lookups_ = 0;  // no node has reported the keyspace absent
        const kv::v1::Reason reason = ReasonOf(status);
        if (reason == kv::v1::REASON_WRONG_CLUSTER || reason == kv::v1::REASON_NO_NAME ||
            (reason == kv::v1::REASON_NOT_INITIALISED && !self->KnowsCluster())) {
          self->EndRefused(status, false);
        } else {
          self->NextRound();
        }
      },
      absl::DeadlineExceededError("no answer about the cluster state"));
  if (ticket == 0) {
    EndCancelled();
    return;
  }
  parts_->refresher->Refresh(spec_.unrouted ? std::string() : spec_.keyspace, spec_.deadline,
                             [parts = parts_, ticket](absl::Status status) {
                               parts->wait_list->Wake(ticket, std::move(status));
                             });
}

void Operation::OnKeyspaceUnknown() {
  const bool can_exist = IsKeyspaceName(spec_.keyspace);
  if (can_exist && ++keyspace_lookups_ <= kKeyspaceLookupsMax) {
    AwaitRefresh();
    return;
  }
  if (can_exist && parts_->router->KnownEpoch({spec_.keyspace}) < parts_->router->epoch()) {
    failure_reason_ = Reason::kCannotServe;
    failure_status_ = absl::UnavailableError(fmt::format(
        "only lagging nodes answered, and they know of no keyspace {}", spec_.keyspace));
    NextRound();
    return;
  }
  EndRefused(MakeError(kv::v1::REASON_KEYSPACE_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE,
                       fmt::format("no keyspace is named {}", spec_.keyspace)),
             false);
}

// An uninitialised node may then have lost its data directory, and others may serve soon.
bool Operation::KnowsCluster() const { return parts_->router->epoch() != 0; }

void Operation::NextRound() {
  if (uninitialised_only_ && !tried_.empty() && !KnowsCluster()) {
    EndRefused(MakeError(kv::v1::REASON_NOT_INITIALISED, kv::v1::OUTCOME_NOT_DONE,
                         std::string(failure_status_.message())),
               false);
    return;
  }
  if (!too_few_owners_.ok() && !may_be_served_) {
    EndRefused(too_few_owners_, false);
    return;
  }
  tried_.clear();
  uninitialised_only_ = true;
  too_few_owners_ = absl::OkStatus();
  may_be_served_ = false;
  if (spec_.scope != Scope::kAnyNode) {
    parts_->refresher->Refresh(spec_.keyspace, spec_.deadline, [](const absl::Status&) {});
  }
  Pause(parts_->JitteredBackoff(++round_));
}

void Operation::Pause(Duration delay) {
  const MonotonicTime now = parts_->clock->Now();
  const MonotonicTime wake_at = std::min(now + delay, spec_.deadline);
  if (parts_->on_retry && wake_at < spec_.deadline) {
    parts_->on_retry({.cause = failure_status_.ok() ? absl::UnavailableError("no node answers")
                                                    : failure_status_,
                      .spent = now - began_.value_or(now),
                      .left = spec_.deadline - now});
  }
  const auto step = [self = shared_from_this()](const absl::Status&) { self->Step(); };
  if (parts_->wait_list->Park(wake_at, step) == 0) {
    EndCancelled();
  }
}

void Operation::EndDone() { End(absl::OkStatus(), Reason::kNone, Outcome::kDone); }

void Operation::EndRefused(const absl::Status& status, bool settles_earlier_attempts) {
  const bool unknown = maybe_applied_ && !settles_earlier_attempts;
  End(status, PublicReason(status), unknown ? Outcome::kUnknown : Outcome::kNotDone);
}

void Operation::EndAtDeadline() {
  const char* what = maybe_applied_ ? "it may or may not have been applied" : "nothing was applied";
  std::string message = failure_reason_ == Reason::kUnreachable
                            ? std::string("no node answered before the deadline")
                            : fmt::format("the deadline passed after {} attempt{}", attempts_,
                                          attempts_ == 1 ? "" : "s");
  message += fmt::format("; {}", spec_.write ? what : "nothing was read");
  if (!failure_status_.ok()) {
    message += fmt::format("; {}", std::string(failure_status_.message()));
  }
  End(absl::DeadlineExceededError(message), failure_reason_,
      maybe_applied_ ? Outcome::kUnknown : Outcome::kNotDone);
}

void Operation::EndCancelled() {
  End(absl::CancelledError("the client was closed"), Reason::kCancelled,
      maybe_applied_ ? Outcome::kUnknown : Outcome::kNotDone);
}

void Operation::End(absl::Status status, Reason reason, Outcome outcome) {
  // Leave before Finish, since the handler may start an operation that needs the slot.
  if (std::exchange(entered_, false)) {
    parts_->Leave(spec_.bytes);
  }
  OperationResult ended;
  if (const auto detail = DetailOf(status)) {
    ended.current_version = VersionOf(detail->current_version());
    ended.current_value = CurrentValueOf(*detail);
    ended.receipt = ReceiptOf(detail->receipt());
  }
  ended.status = std::move(status);
  ended.reason = reason;
  ended.outcome = outcome;
  ended.attempts = attempts_;
  ended.request_id = spec_.request_id;
  Finish(std::move(ended));
}

}  // namespace quorate::client
