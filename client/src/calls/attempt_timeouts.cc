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

}  // namespace

void AttemptTimeouts::Begin(OpenAttempt* attempt, int number) {
  {
    MutexLock lock(&mutex_);
    attempt->number = number;
    attempt->slow = false;
    attempt->before = last_;
    attempt->behind = nullptr;
    (last_ == nullptr ? first_ : last_->behind) = attempt;
    last_ = attempt;
    if (std::exchange(timer_set_, true)) {
      return;
    }
  }
  executor_->PostAt(attempt->sent + kCheckInterval,
                    [self = shared_from_this()] { self->CheckAttempts(); });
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

void AttemptTimeouts::CheckAttempts() {
  std::vector<std::pair<std::shared_ptr<Operation>, bool>> silent;
  std::vector<std::string> unheard;
  std::optional<MonotonicTime> next;
  {
    MutexLock lock(&mutex_);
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
      OpenAttempt* const attempt = slow_.begin()->second;
      Node& node = nodes_[attempt->target.address];
      const bool lives = node.heard + kSilenceMax > now;
      const MonotonicTime end =
          lives ? attempt->deadlines.busy_until : attempt->deadlines.silent_until;
      // The sending thread may have been stalled all this time.
      const bool is_over = end <= now;
      if (is_over && !attempt->operation->IsSending()) {
        silent.emplace_back(attempt->operation->shared_from_this(), lives);
        Unlink(attempt);
        continue;
      }
      if (!std::exchange(node.asked, true)) {
        unheard.push_back(attempt->target.address);
      }
      slow_.erase(slow_.begin());
      ScheduleCheck(attempt, is_over ? now + kCheckInterval : std::min(end, now + kCheckInterval));
    }
    if (slow_.empty()) {
      nodes_.clear();
    }
    if (first_ != nullptr) {
      next = first_->sent + kCheckInterval;
    }
    if (!slow_.empty()) {
      next = std::min(next.value_or(MonotonicTime::max()), slow_.begin()->first.first);
    }
    timer_set_ = next.has_value();
  }
  if (next) {
    executor_->PostAt(*next, [self = shared_from_this()] { self->CheckAttempts(); });
  }
  for (const std::string& address : unheard) {
    ProbeLiveness(address);
  }
  // What they send next to one node leaves in one message.
  const Burst burst;
  for (const auto& [operation, lives] : silent) {
    operation->OnSilence(lives);
  }
}

void AttemptTimeouts::ProbeLiveness(const std::string& address) {
  const MonotonicTime asked = clock_->Now();
  transport_->Call(address, kv::v1::GetNodeStatusRequest(), asked + kLivenessProbeTimeout,
                   [self = shared_from_this(), address,
                    asked](const absl::StatusOr<kv::v1::GetNodeStatusResponse>& answer) {
                     MutexLock lock(&self->mutex_);
                     const auto node = self->nodes_.find(address);
                     if (node == self->nodes_.end()) {
                       return;
                     }
                     node->second.asked = false;
                     if (answer.ok() || ReasonOf(answer.status()) != kv::v1::REASON_UNSPECIFIED) {
                       node->second.heard = std::max(node->second.heard, asked);
                     }
                   });
}

}  // namespace quorate::client
