#include "client/src/calls/retry_policy.h"

#include <algorithm>
#include <chrono>

#include "client/src/transport/node_error.h"
#include "common/backoff.h"
#include "common/random.h"
#include "proto/error_detail.h"
#include "proto/method.h"

namespace quorate::client {
namespace {

constexpr Backoff kRetryBackoff{.first = std::chrono::milliseconds(20),
                                .max = std::chrono::milliseconds(160)};
constexpr Backoff kAttemptTimeouts{.first = std::chrono::seconds(1),
                                   .max = std::chrono::seconds(16)};
constexpr int kQuickChecksPerCall = 10;
constexpr Duration kQuickCheckMin = std::chrono::milliseconds(2);
constexpr int kOnlyNodeTimeoutFactor = 3;
// The rate of a link over which a live node can be heard in time.
constexpr size_t kBytesPerSecondLeast = size_t{8} << 20;
// The rate of the slowest link that is worth waiting for.
constexpr size_t kBytesPerSecondSlow = size_t{1} << 20;
constexpr size_t kLargeBytes = size_t{256} << 10;

Duration TimeFor(size_t bytes, size_t bytes_per_second) {
  return std::chrono::milliseconds(bytes * 1000 / bytes_per_second);
}

// Errors without a detail: from gRPC, a proxy, or a server that is not ours.
Decision DecideUntyped(const AttemptEnd& end) {
  switch (end.code) {
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kCancelled:
    case absl::StatusCode::kUnknown:
    case absl::StatusCode::kInternal:
    case absl::StatusCode::kAborted:
      return {.action = Action::kElsewhere, .suspect_node = true, .forget_leader = true};
    default:
      return {.action = Action::kGiveUp};
  }
}

// A reason of a later version: its code and its delay say what to do, as in docs/using/errors.md.
// The node has answered, so it is not suspect.
Decision DecideUnknown(const AttemptEnd& end) {
  const bool waits = end.retry_delay_ms > 0;
  if (end.code == absl::StatusCode::kUnavailable ||
      end.code == absl::StatusCode::kDeadlineExceeded || end.code == absl::StatusCode::kDataLoss) {
    return {.action = waits ? Action::kElsewhereLater : Action::kElsewhere, .forget_leader = true};
  }
  return {.action = waits ? Action::kLater : Action::kGiveUp};
}

Decision DecideTyped(const AttemptEnd& end) {
  if (!kv::v1::Reason_IsValid(end.reason)) {
    return DecideUnknown(end);
  }
  switch (end.reason) {
    case kv::v1::REASON_CONDITION_FALSE:
    case kv::v1::REASON_BATCH_NOT_APPLIED:
    case kv::v1::REASON_ANSWER_TOO_LARGE:
    case kv::v1::REASON_NOT_A_NUMBER:
    case kv::v1::REASON_NUMBER_OVERFLOW:
    case kv::v1::REASON_KEY_NOT_FOUND:
      return {.action = Action::kGiveUp, .settles_earlier_attempts = true};
    case kv::v1::REASON_NOT_INITIALISED:
    case kv::v1::REASON_NOT_LEADER:
    case kv::v1::REASON_TOO_FEW_OWNERS:  // another node may reach more
    case kv::v1::REASON_TOO_STALE:       // another replica may be newer
      return {.action = Action::kElsewhere};
    case kv::v1::REASON_NO_LEADER:
    case kv::v1::REASON_LEADER_LOST:
    case kv::v1::REASON_STORE_POISONED:
    case kv::v1::REASON_DEADLINE:
    case kv::v1::REASON_CORRUPT:
      return {.action = Action::kElsewhere, .forget_leader = true};
    case kv::v1::REASON_WRONG_CLUSTER:  // other nodes may still be in our cluster
      return {.action = Action::kElsewhere,
              .suspect_node = true,
              .forget_leader = true,
              .refresh = true};
    case kv::v1::REASON_SHUTTING_DOWN:
      return {.action = Action::kElsewhere, .suspect_node = true, .forget_leader = true};
    case kv::v1::REASON_KEYSPACE_NOT_FOUND:
    case kv::v1::REASON_WRONG_NODE:
    case kv::v1::REASON_STALE_EPOCH:
      return {.action = Action::kElsewhere, .forget_leader = true, .refresh = true};
    case kv::v1::REASON_QUEUE_FULL:
    case kv::v1::REASON_MEMORY_PRESSURE:
    case kv::v1::REASON_CONFLICT:
      return {.action = Action::kLater};
    case kv::v1::REASON_LOG_FULL:
    case kv::v1::REASON_QUOTA_EXCEEDED:
      // Without a delay there is no hope that waiting helps.
      return {.action = end.retry_delay_ms > 0 ? Action::kLater : Action::kGiveUp};
    case kv::v1::REASON_REQUEST_ID_EXPIRED:
      // No earlier attempt can have been applied: our idea of the cluster's time is old. Otherwise
      // nobody can tell any more.
      return end.repeat ? Decision{.action = Action::kGiveUp}
                        : Decision{.action = Action::kRenewRequestId, .refresh = true};
    default:
      return {.action = Action::kGiveUp};
  }
}

}  // namespace

AttemptEnd EndOf(const absl::Status& status, bool write, bool repeatable, bool repeat) {
  AttemptEnd end;
  end.code = status.code();
  end.write = write;
  end.repeatable = repeatable;
  end.repeat = repeat;
  end.maybe_applied = write && MayBeApplied(status);
  if (const auto detail = DetailOf(status)) {
    end.reason = detail->reason();
    end.retry_delay_ms = detail->retry_delay_ms();
    end.known_beforehand = detail->known_beforehand();
  }
  // Servers say "unknown", since they cannot know that this was the first attempt.
  if (end.reason == kv::v1::REASON_REQUEST_ID_EXPIRED && !repeat) {
    end.maybe_applied = false;
  }
  return end;
}

Decision Decide(const AttemptEnd& end) {
  Decision decision =
      end.reason == kv::v1::REASON_UNSPECIFIED ? DecideUntyped(end) : DecideTyped(end);
  if (end.maybe_applied && !end.repeatable) {
    decision.action = Action::kGiveUp;
  }
  return decision;
}

bool MayBeWrongNode(const absl::Status& status, const std::string& address, uint64_t node_id) {
  const auto detail = DetailOf(status).value_or(kv::v1::ErrorDetail());
  switch (detail.reason()) {
    case kv::v1::REASON_WRONG_CLUSTER:
    case kv::v1::REASON_NOT_INITIALISED:
      return true;
    case kv::v1::REASON_WRONG_NODE:  // the right node says so too, but without naming itself
      return std::any_of(detail.placement().replicas().begin(), detail.placement().replicas().end(),
                         [node_id](const auto& replica) { return replica.node_id() == node_id; });
    case kv::v1::REASON_NOT_LEADER:  // no node names itself
      return detail.leader().address() == address;
    default:
      return false;
  }
}

Duration RetryPause(int round, Random& random) {
  return kRetryBackoff.JitteredDelay(round - 1, random);
}

Duration PauseAsAdvised(Duration advice, int round, Random& random) {
  return std::max(UniformDuration(random, advice, advice + advice / 2), RetryPause(round, random));
}

Duration QuickCheckFor(Duration timeout) {
  return timeout <= kAttemptTimeouts.first * 3 / 2
             ? std::max(timeout / kQuickChecksPerCall, kQuickCheckMin)
             : Duration::zero();
}

AttemptDeadlines DeadlinesFor(const AttemptNeeds& needs, MonotonicTime now) {
  const Duration attempt_timeouts =
      kAttemptTimeouts.Delay(needs.timeouts) + TimeFor(needs.bytes, kBytesPerSecondLeast);
  AttemptDeadlines deadlines{.silent_until = now + attempt_timeouts,
                             .busy_until = now + attempt_timeouts};
  if (needs.bulk) {
    deadlines.busy_until = now + kBulkAttemptMax;
  } else if (needs.only_here) {
    deadlines.busy_until = needs.bytes >= kLargeBytes
                               ? MonotonicTime::max()
                               : now + kOnlyNodeTimeoutFactor * attempt_timeouts +
                                     TimeFor(needs.before, kBytesPerSecondSlow);
  }
  if (needs.timeouts > 0 && deadlines.busy_until < MonotonicTime::max()) {
    deadlines.over_at = now + 2 * (deadlines.busy_until - now);
  }
  return deadlines;
}

}  // namespace quorate::client
