#include "client/src/routing/refresher.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "client/src/calls/retry_policy.h"
#include "client/src/routing/cluster_id_check.h"
#include "client/src/transport/node_error.h"
#include "common/step_pump.h"
#include "proto/error_detail.h"

namespace quorate::client {
namespace {

constexpr Duration kAskTimeout = std::chrono::seconds(1);
// At startup, how long to wait for other endpoints, relative to the first response's latency.
constexpr Duration kOthersTimeoutMin = std::chrono::milliseconds(250);
constexpr int kOthersFactor = 4;

}  // namespace

// The state of one refresh: the nodes tried, and their errors.
struct Refresher::Progress {
  uint64_t turn = 0;
  bool is_hedge = false;  // it leaves the verdict on failures to the first request
  KeyspaceNames keyspaces;
  Tried asked;
  MonotonicTime asked_at;  // the last of them
  size_t uninitialised = 0;
  size_t foreign = 0;
  absl::Status uninitialised_status;
  absl::Status foreign_status;
  absl::Status nameless_status;
  absl::Status last_status = absl::UnavailableError("no endpoint");
};

void Refresher::Refresh(const std::string& keyspace, MonotonicTime deadline, Waiter waiter) {
  auto progress = std::make_shared<Progress>();
  if (IsClosed()) {
    waiter(absl::CancelledError("the client was closed"));
    return;
  }
  {
    // A waiter that races with Close is completed when the request below ends.
    MutexLock lock(&mutex_);
    waiting_.push_back({.keyspace = IsKeyspaceName(keyspace) ? keyspace : std::string(),
                        .deadline = deadline,
                        .waiter = std::move(waiter)});
    if (std::exchange(running_, true)) {
      progress = nullptr;
    } else {
      progress->turn = turn_++;
    }
  }
  progress == nullptr ? PlanHedge(deadline) : AskNext(std::move(progress));
}

void Refresher::PlanHedge(MonotonicTime deadline) {
  const MonotonicTime now = clock_->Now();
  const Duration wait = QuickCheckFor(deadline - now);
  uint64_t turn = 0;
  {
    MutexLock lock(&mutex_);
    if (wait == Duration::zero() || !running_ || std::exchange(hedge_planned_, true)) {
      return;
    }
    turn = turn_ - 1;
  }
  executor_->PostAt(now + wait, [self = shared_from_this(), turn] { self->Hedge(turn); });
}

void Refresher::Hedge(uint64_t turn) {
  auto progress = std::make_shared<Progress>();
  progress->turn = turn;
  progress->is_hedge = true;
  {
    MutexLock lock(&mutex_);
    if (!IsRunning(turn)) {
      return;
    }
    hedge_planned_ = false;
    progress->asked = asked_;
  }
  AskNext(std::move(progress));
}

kv::v1::GetClusterStateRequest ProbeRequest() {
  kv::v1::GetClusterStateRequest request;
  request.set_known_epoch(UINT64_MAX);
  request.set_named_only(true);
  return request;
}

void Refresher::Probe(const Route& route, uint64_t chosen, MonotonicTime now) {
  for (const Target& target : router_->TakeProbes(route, chosen, now)) {
    const MonotonicTime asked = clock_->Now();
    transport_->Call(target.address, ProbeRequest(), asked + kDistanceProbeTimeout,
                     [self = shared_from_this(), target,
                      asked](const absl::StatusOr<kv::v1::GetClusterStateResponse>& answer) {
                       const bool answered =
                           answer.ok() && answer->cluster_id() == self->router_->cluster_id();
                       if (!self->IsClosed()) {
                         self->router_->NoteProbe(target, answered, asked, self->clock_->Now());
                       }
                     });
  }
}

bool Refresher::IsClosed() {
  MutexLock lock(&mutex_);
  return closed_;
}

void Refresher::Close() {
  std::vector<Waiting> waiting;
  {
    MutexLock lock(&mutex_);
    closed_ = true;
    waiting.swap(waiting_);
  }
  // Waiters hold references to this object, which a lost response must not keep alive.
  for (Waiting& each : waiting) {
    each.waiter(absl::CancelledError("the client was closed"));
  }
}

void Refresher::AskNext(std::shared_ptr<Progress> progress) {
  const auto target = router_->PickAny(progress->asked, clock_->Now(), progress->turn);
  bool closed = false;
  {
    MutexLock lock(&mutex_);
    if (!IsRunning(progress->turn) || (progress->is_hedge && !target)) {
      return;
    }
    if (target) {
      asked_.push_back(target->address);
    }
    closed = closed_;
    progress->keyspaces.clear();
    for (const Waiting& each : waiting_) {
      if (!each.keyspace.empty()) {
        progress->keyspaces.insert(each.keyspace);
      }
    }
  }
  if (!target || closed) {
    Complete(*progress, Verdict(*progress));
    return;
  }
  progress->asked.push_back(target->address);
  progress->asked_at = clock_->Now();
  kv::v1::GetClusterStateRequest request;
  request.set_known_epoch(router_->KnownEpoch(progress->keyspaces));
  request.set_named_only(true);
  request.mutable_keyspaces()->Assign(progress->keyspaces.begin(), progress->keyspaces.end());
  PlanHedge(DeadlineAfter(clock_->Now()));
  transport_->Call(target->address, request, clock_->Now() + kAskTimeout,
                   [self = shared_from_this(), progress,
                    target = *target](absl::StatusOr<kv::v1::GetClusterStateResponse> answer) {
                     self->OnAnswer(progress, target, std::move(answer));
                   });
}

void Refresher::OnAnswer(std::shared_ptr<Progress> progress, const Target& target,
                         absl::StatusOr<kv::v1::GetClusterStateResponse> answer) {
  if (!answer.ok()) {
    OnFailure(std::move(progress), target, answer.status());
    return;
  }
  Take(*std::move(answer),
       {.keyspaces = progress->keyspaces,
        .took = clock_->Now() - progress->asked_at,
        .deadline = DeadlineAfter(clock_->Now()),
        .answered_by = target.address},
       [self = shared_from_this(), progress, target](const absl::Status& status) {
         // Before there is a first state, it is the endpoints that do not agree.
         if (!status.ok() && self->router_->epoch() != 0) {
           self->OnFailure(progress, target, status);
           return;
         }
         self->router_->NoteAnswer(target.address);
         self->Complete(*progress, status);
       });
}

MonotonicTime Refresher::DeadlineAfter(MonotonicTime now) {
  MutexLock lock(&mutex_);
  MonotonicTime earliest = MonotonicTime::max();
  for (const Waiting& each : waiting_) {
    if (each.deadline > now) {
      earliest = std::min(earliest, each.deadline);
    }
  }
  return earliest;
}

void Refresher::Take(kv::v1::GetClusterStateResponse answer, Query query, Waiter done) {
  const MonotonicTime now = clock_->Now();
  const Duration attempt_timeouts =
      std::clamp(kOthersFactor * query.took, kOthersTimeoutMin, kAskTimeout);
  // Use at most half of the callers' time, and leave the rest for their own requests.
  ClusterIdCheck others{.cluster_id = answer.cluster_id(),
                        .until = now + std::min(attempt_timeouts, (query.deadline - now) / 2)};
  if (router_->epoch() == 0) {
    others.endpoints = router_->EndpointsOutside(answer, now);
    std::erase(others.endpoints, query.answered_by);
  }
  CheckSameCluster(transport_, others,
                   [self = shared_from_this(), answer = std::move(answer),
                    keyspaces = std::move(query.keyspaces), from = std::move(query.answered_by),
                    now, done = std::move(done)](absl::Status status) mutable {
                     if (status.ok()) {
                       status = self->router_->Install(answer, keyspaces);
                     }
                     if (status.ok()) {
                       self->router_->NoteStateFrom(from);
                       self->ids_->NoteClusterTime(answer.cluster_time_us(), now);
                     }
                     done(std::move(status));
                   });
}

void Refresher::OnFailure(std::shared_ptr<Progress> progress, const Target& target,
                          const absl::Status& status) {
  const kv::v1::Reason reason = ReasonOf(status);
  if (MayBeWrongNode(status, target.address)) {
    transport_->Reconnect(target.address);
  }
  // Treat a node of another cluster like a silent one.
  if (reason != kv::v1::REASON_UNSPECIFIED && reason != kv::v1::REASON_WRONG_CLUSTER) {
    router_->NoteAnswer(target.address);
  } else {
    router_->NoteNoAnswer(target.address, progress->asked_at, clock_->Now());
  }
  progress->last_status = ErrorAtNode(target.address, status);
  if (reason == kv::v1::REASON_NOT_INITIALISED) {
    ++progress->uninitialised;
    progress->uninitialised_status = status;
  } else if (reason == kv::v1::REASON_NO_NAME) {
    progress->nameless_status = status;
  } else if (reason == kv::v1::REASON_WRONG_CLUSTER) {
    ++progress->foreign;
    progress->foreign_status =
        MakeError(reason, kv::v1::OUTCOME_NOT_DONE,
                  std::string(progress->last_status.message()) +
                      ", of which no node answers any more: it was created again, or its "
                      "addresses were reassigned. If that is intended, begin a new client");
  }
  AskNext(std::move(progress));
}

absl::Status Refresher::Verdict(const Progress& progress) {
  if (progress.uninitialised > 0 && progress.uninitialised == progress.asked.size()) {
    return progress.uninitialised_status;
  }
  if (progress.foreign > 0 && progress.foreign == progress.asked.size()) {
    return progress.foreign_status;
  }
  return progress.nameless_status.ok() ? progress.last_status : progress.nameless_status;
}

void Refresher::Complete(const Progress& progress, const absl::Status& status) {
  std::vector<Waiting> ended;
  std::shared_ptr<Progress> next;
  {
    MutexLock lock(&mutex_);
    if (!IsRunning(progress.turn)) {
      return;
    }
    asked_.clear();
    hedge_planned_ = false;
    std::vector<Waiting> left;
    for (Waiting& each : waiting_) {
      const bool was_asked_for =
          each.keyspace.empty() || progress.keyspaces.contains(each.keyspace);
      (status.ok() && !was_asked_for ? left : ended).push_back(std::move(each));
    }
    waiting_.swap(left);
    running_ = !waiting_.empty();
    if (running_) {
      next = std::make_shared<Progress>();
      next->turn = turn_++;
    }
  }
  for (Waiting& each : ended) {
    each.waiter(status);
  }
  if (next != nullptr) {
    StepPump::Run([self = shared_from_this(), next] { self->AskNext(next); });
  }
}

}  // namespace quorate::client
