#include "client/src/calls/attempt_timeouts.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <vector>

#include "client/src/calls/operation.h"
#include "common/burst.h"
#include "proto/error_detail.h"

namespace quorate::client {
namespace {

// Every attempt is checked within this interval, so one timer serves them all.
constexpr Duration kCheckInterval = std::chrono::milliseconds(500);
// A node counts as alive for this long after an answered request was sent. With two intervals, a
// node that dies is abandoned as quickly as one that was dead from the start.
constexpr Duration kSilenceMax = 2 * kCheckInterval;
constexpr Duration kLivenessProbeTimeout = std::chrono::seconds(2);
// A probe may have to connect first, so it gets this many of the witness's round trips.
constexpr int kProbeRoundTrips = 3;

bool IsFromNode(const absl::Status& status) {
  return status.ok() || ReasonOf(status) != kv::v1::REASON_UNSPECIFIED;
}

}  // namespace

void AttemptTimeouts::Begin(OpenAttempt* attempt, int number) {
  const bool is_short = attempt->quick_check > Duration::zero();
  const MonotonicTime check = attempt->sent + (is_short ? attempt->quick_check : kCheckInterval);
  {
    MutexLock lock(&mutex_);
    attempt->number = number;
    attempt->slow = is_short;
    if (is_short) {
      attempt->doubted_at.reset();
      ScheduleCheck(attempt, check);
    } else {
      attempt->before = last_;
      attempt->behind = nullptr;
      (last_ == nullptr ? first_ : last_->behind) = attempt;
      last_ = attempt;
    }
    if (timer_ <= check) {
      return;
    }
    timer_ = check;
  }
  SetTimer(check);
}

void AttemptTimeouts::SetTimer(MonotonicTime when) {
  executor_->PostAt(when, [self = shared_from_this(), when] { self->CheckAttempts(when); });
}

bool AttemptTimeouts::End(OpenAttempt* attempt, int number, bool is_answer, bool late_counts) {
  MutexLock lock(&mutex_);
  const bool is_late = attempt->number != number;
  if (attempt->number == 0 || (is_late && !late_counts)) {
    return false;
  }
  // A late answer may be another node's, and was asked for before `sent`.
  if (is_answer && !is_late && !nodes_.empty()) {
    const auto node = nodes_.find(attempt->target.address);
    if (node != nodes_.end()) {
      node->second.heard = std::max(node->second.heard, attempt->sent);
      node->second.answered = clock_->Now();
    }
  }
  Unlink(attempt);
  return true;
}

void AttemptTimeouts::Unlink(OpenAttempt* attempt) {
  attempt->number = 0;
  if (attempt->slow) {
    slow_.erase(attempt->next_check);
    return;
  }
  (attempt->before == nullptr ? first_ : attempt->before->behind) = attempt->behind;
  (attempt->behind == nullptr ? last_ : attempt->behind->before) = attempt->before;
}

void AttemptTimeouts::ScheduleCheck(OpenAttempt* attempt, MonotonicTime when) {
  attempt->next_check = {when, ++last_check_id_};
  slow_.emplace(attempt->next_check, attempt);
}

void AttemptTimeouts::CheckAttempts(MonotonicTime timer) {
  Findings findings;
  std::optional<MonotonicTime> next;
  {
    MutexLock lock(&mutex_);
    if (timer != timer_) {
      return;
    }
    const MonotonicTime now = clock_->Now();
    while (first_ != nullptr && first_->sent + kCheckInterval <= now) {
      OpenAttempt* const attempt = first_;
      first_ = attempt->behind;
      (first_ == nullptr ? last_ : first_->before) = nullptr;
      attempt->slow = true;
      // This key is not in slow_, for an attempt that never times out and needs no more checks.
      attempt->next_check = {};
      if (attempt->deadlines.silent_until < MonotonicTime::max()) {
        ScheduleCheck(attempt, attempt->sent + kCheckInterval);
      }
    }
    while (!slow_.empty() && slow_.begin()->first.first <= now) {
      CheckSlow(slow_.extract(slow_.begin()).mapped(), now, &findings);
    }
    if (slow_.empty()) {
      nodes_.clear();
      witnesses_.clear();
    }
    if (first_ != nullptr) {
      next = first_->sent + kCheckInterval;
    }
    if (!slow_.empty()) {
      next = std::min(next.value_or(MonotonicTime::max()), slow_.begin()->first.first);
    }
    timer_ = next.value_or(MonotonicTime::max());
  }
  if (next) {
    SetTimer(*next);
  }
  for (const std::string& address : findings.unheard) {
    ProbeLiveness(address);
  }
  for (const WitnessName& name : findings.witnesses) {
    AskWitness(name);
  }
  // What they send next to one node leaves in one message.
  const Burst burst;
  for (const auto& [operation, lives] : findings.silent) {
    operation->OnSilence(lives);
  }
  // A node that only paused must not stay suspect: calls for what it leads would fail meanwhile.
  for (const std::string& address : findings.left_early) {
    transport_->Call(
        address, kv::v1::GetNodeStatusRequest(), clock_->Now() + kLivenessProbeTimeout,
        [router = router_, address](const absl::StatusOr<kv::v1::GetNodeStatusResponse>& answer) {
          if (IsFromNode(answer.status())) {
            router->NoteAnswer(address);
          }
        });
  }
}

void AttemptTimeouts::CheckSlow(OpenAttempt* attempt, MonotonicTime now, Findings* findings) {
  Node& node = nodes_[attempt->target.address];
  const bool is_short = attempt->quick_check > Duration::zero();
  if (is_short &&
      (node.answered > attempt->sent || now < trusted_until_[attempt->target.address])) {
    attempt->quick_check = Duration::zero();
    ScheduleCheck(attempt, attempt->sent + kCheckInterval);
    return;
  }
  const bool leaves = is_short && WitnessSaysLeave(attempt, now, findings);
  const bool lives = !leaves && node.heard + kSilenceMax > now;
  const MonotonicTime end = lives ? attempt->deadlines.busy_until : attempt->deadlines.silent_until;
  // The sending thread may have been stalled all this time.
  const bool is_over = leaves || end <= now;
  if (is_over && !attempt->operation->IsSending()) {
    findings->silent.emplace_back(attempt->operation->shared_from_this(), lives);
    if (leaves) {
      findings->left_early.insert(attempt->target.address);
    }
    Unlink(attempt);
    return;
  }
  if (!std::exchange(node.asked, true)) {
    findings->unheard.push_back(attempt->target.address);
  }
  const MonotonicTime next = now + (is_short ? attempt->quick_check : kCheckInterval);
  ScheduleCheck(attempt, is_over ? next : std::min(end, next));
}

bool AttemptTimeouts::WitnessSaysLeave(OpenAttempt* attempt, MonotonicTime now,
                                       Findings* findings) {
  const Operation& operation = *attempt->operation;
  const MonotonicTime doubted_at = attempt->doubted_at.value_or(now);
  attempt->doubted_at = doubted_at;
  const std::optional<Target> other = operation.Pick({attempt->target.address}, now);
  if (!other) {
    return false;
  }
  const WitnessName name(other->address, operation.keyspace());
  Witness& witness = witnesses_[name];
  const auto leader = witness.leaders.find(operation.route().group);
  const bool another_leads =
      leader != witness.leaders.end() && leader->second != attempt->target.node_id;
  if (witness.heard >= attempt->sent && now - doubted_at > kProbeRoundTrips * witness.took &&
      (another_leads || !operation.route().leader_only)) {
    return true;
  }
  if (!witness.is_open && witness.asked + attempt->quick_check <= now) {
    witness.is_open = true;
    witness.asked = now;
    findings->witnesses.push_back(name);
  }
  return false;
}

void AttemptTimeouts::AskWitness(const WitnessName& name) {
  kv::v1::GetClusterStateRequest request;
  request.set_named_only(true);
  request.set_known_epoch(router_->epoch());  // only the leaders matter
  if (!name.second.empty()) {
    request.add_keyspaces(name.second);
  }
  const MonotonicTime asked = clock_->Now();
  transport_->Call(name.first, request, asked + kLivenessProbeTimeout,
                   [self = shared_from_this(), name,
                    asked](const absl::StatusOr<kv::v1::GetClusterStateResponse>& answer) {
                     const MonotonicTime now = self->clock_->Now();
                     Witness witness{.asked = asked, .leaders = {}};
                     if (answer.ok()) {
                       witness.heard = asked;
                       witness.took = now - asked;
                       for (const auto& hint : answer->leaders()) {
                         witness.leaders[hint.group_id()] = hint.node_id();
                       }
                     } else if (!IsFromNode(answer.status())) {
                       self->router_->NoteNoAnswer(name.first, asked,
                                                   now);  // so another becomes the witness
                     }
                     MutexLock lock(&self->mutex_);
                     self->witnesses_[name] = std::move(witness);
                   });
}

void AttemptTimeouts::ProbeLiveness(const std::string& address) {
  const MonotonicTime asked = clock_->Now();
  transport_->Call(address, kv::v1::GetNodeStatusRequest(), asked + kLivenessProbeTimeout,
                   [self = shared_from_this(), address,
                    asked](const absl::StatusOr<kv::v1::GetNodeStatusResponse>& answer) {
                     MutexLock lock(&self->mutex_);
                     if (IsFromNode(answer.status())) {
                       self->trusted_until_[address] = self->clock_->Now() + kCheckInterval;
                     }
                     const auto node = self->nodes_.find(address);
                     if (node == self->nodes_.end()) {
                       return;
                     }
                     node->second.asked = false;
                     if (IsFromNode(answer.status())) {
                       node->second.heard = std::max(node->second.heard, asked);
                       node->second.answered = self->clock_->Now();
                     }
                   });
}

}  // namespace quorate::client
