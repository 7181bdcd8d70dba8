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

// How one attempt ended, short of success.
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

// Reads an attempt's status; `write` decides how the lack of a detail is taken.
AttemptEnd EndOf(const absl::Status& status, bool write, bool repeatable, bool repeat);

enum class Action : uint8_t {
  kGiveUp,          // the answer, as it stands
  kElsewhere,       // at once, at a node not yet tried in this round
  kLater,           // after backoff, the same node included
  kElsewhereLater,  // after backoff, at a node not yet tried in this round
  kRenewRequestId,  // it never happened under this id: once more under a new one
};

struct Decision {
  Action action = Action::kGiveUp;
  // The answer comes from the replicated state under this very request id, so it holds even though
  // an earlier attempt's outcome is unknown.
  bool settles_earlier_attempts = false;
  // The node did not answer: prefer others for a while.
  bool suspect_node = false;
  // What is known about the group's leader led astray.
  bool forget_leader = false;
  // Read the cluster state again before the next attempt.
  bool refresh = false;
};

Decision Decide(const AttemptEnd& end);

// Pause before round `round` (from 1): 20 ms doubling up to 320 ms, of which the random half is
// jitter (AWS, "Exponential Backoff and Jitter", equal jitter).
Duration Backoff(int round, Random& random);

// The pause before round `round` when a node asked to wait for `advice`: never less, and spread
// over half as much again, so that those refused together do not come back together.
Duration PauseAsAdvised(Duration advice, int round, Random& random);

// Until when an attempt without an answer is waited for. max(): as long as its call has time.
struct AttemptTerms {
  MonotonicTime silent_until = MonotonicTime::max();  // while nothing is heard of the node
  MonotonicTime busy_until = MonotonicTime::max();    // while it lives
  // When its node gives it up, too; until then a late answer counts.
  MonotonicTime over_at = MonotonicTime::max();
};

struct AttemptNeeds {
  int timeouts = 0;        // attempts of this call that were cut off before
  size_t bytes = 0;        // that the request carries, those of others included
  size_t before = 0;       // that this client has on its way, perhaps in front of it
  bool only_here = false;  // no other node can do it, as far as is known
};

// A node that is silent has one second, doubled for each attempt that was cut off before, and what
// the bytes need to reach it: so a dead node does not eat the deadline, and a slow one gets its
// time. One that lives has no less; where no other node could do it three times as long, in case
// that has changed meanwhile, and what all before it needs on a slow link; and for something large
// as long as it takes, since sent again that would only be in its own way.
//
// The first attempt may go on at its node for all the time that its call has. Later ones are over
// after twice the time that a live node has, or a node that is stuck would hold them all.
AttemptTerms TermsOf(const AttemptNeeds& needs, MonotonicTime now);

// Whether the error suggests that the connection to `address` leads to another node than the one
// that has this address in the cluster state. `node_id` is that node, where the request was routed
// to it.
[[nodiscard]] bool MayBeWrongNode(const absl::Status& status, const std::string& address,
                                  uint64_t node_id = 0);

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_RETRY_POLICY_H_
