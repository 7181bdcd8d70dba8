// What to do after an attempt failed. Pure: the same failure gives the same decision; the only
// randomness is the jitter, drawn from the generator handed in.
#ifndef CLIENT_SRC_CALLS_RETRY_POLICY_H_
#define CLIENT_SRC_CALLS_RETRY_POLICY_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "common/executor.h"
#include "kv/v1/errors.pb.h"

namespace quorate::client {

// Describes a failed attempt.
struct AttemptEnd {
  absl::StatusCode code = absl::StatusCode::kUnknown;
  // REASON_UNSPECIFIED: the status carried no detail; it comes from the transport.
  kv::v1::Reason reason = kv::v1::REASON_UNSPECIFIED;
  // It may have been applied. Never set for reads.
  bool maybe_applied = false;
  bool write = false;
  // A repeat is applied at most once: reads, writes with a request id, idempotent admin calls.
  bool repeatable = true;
  // An earlier attempt under the same request id may have been applied.
  bool repeat = false;
  uint32_t retry_delay_ms = 0;
  // kv.v1.ErrorDetail.known_beforehand
  bool known_beforehand = false;
};

// Classifies an attempt's status. `write` decides what a missing error detail means.
AttemptEnd EndOf(const absl::Status& status, bool write, bool repeatable, bool repeat);

enum class Action : uint8_t {
  kGiveUp,          // return the error to the caller
  kElsewhere,       // at once, at a node not yet tried in this round
  kLater,           // after backoff, the same node included
  kElsewhereLater,  // after backoff, at a node not yet tried in this round
  kRenewRequestId,  // never applied under this id, so retry with a new one
};

struct Decision {
  Action action = Action::kGiveUp;
  // The answer comes from the replicated state under this very request id, so it holds even though
  // an earlier attempt's outcome is unknown.
  bool settles_earlier_attempts = false;
  // The node did not answer: prefer others for a while.
  bool suspect_node = false;
  // The cached leader of the group was wrong.
  bool forget_leader = false;
  // Read the cluster state again before the next attempt.
  bool refresh = false;
};

Decision Decide(const AttemptEnd& end);

// Pause before round `round` (from 1): 20 ms doubling up to 160 ms, of which the random half is
// jitter.
Duration RetryPause(int round, Random& random);

// Returns the pause when a node asked the client to wait for `advice`. It is never shorter, and has
// up to 50% of jitter, so that clients that were refused together do not return together.
Duration PauseAsAdvised(Duration advice, int round, Random& random);

// When to abandon an unanswered attempt. max() means at the call's deadline.
struct AttemptDeadlines {
  MonotonicTime silent_until = MonotonicTime::max();  // if the node is silent
  MonotonicTime busy_until = MonotonicTime::max();    // if the node is alive
  // When the node abandons the attempt too. Until then, a late response is accepted.
  MonotonicTime over_at = MonotonicTime::max();
};

struct AttemptNeeds {
  int timeouts = 0;        // earlier attempts of this call that timed out
  size_t bytes = 0;        // the request's size, including other operations in it
  size_t before = 0;       // bytes that this client has in flight, possibly ahead of it
  bool only_here = false;  // no other node can do it, as far as is known
  bool bulk = false;       // see MethodOptions
};

// A silent node gets one second, doubled per earlier timeout, plus the transfer time. A dead node
// thus cannot use up the deadline, and a slow one gets enough time. A live node gets at least that.
// If no other node can serve the request, it gets three times as long (not forever, as that may
// change), plus the time for the bytes ahead on a slow link. A large request to a live node never
// times out, since a resend would only queue behind it.
//
// The node may work on the first attempt until the call's deadline. Later attempts expire after
// twice a live node's time, or a stuck node would accumulate them.
AttemptDeadlines DeadlinesFor(const AttemptNeeds& needs, MonotonicTime now);

// A call with a short timeout cannot give a silent node a second. Returns how long it waits before
// it consults another node, or zero if `timeout` is not short.
[[nodiscard]] Duration QuickCheckFor(Duration timeout);

// Whether the error suggests that the connection to `address` leads to another node than the one
// that has this address in the cluster state. `node_id` is that node, where the request was routed
// to it.
[[nodiscard]] bool MayBeWrongNode(const absl::Status& status, const std::string& address,
                                  uint64_t node_id = 0);

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_RETRY_POLICY_H_
