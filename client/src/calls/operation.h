// One call of a user on its way: chooses a node, sends, judges the answer, tries again inside the
// deadline, and ends with one of the three outcomes.
#ifndef CLIENT_SRC_CALLS_OPERATION_H_
#define CLIENT_SRC_CALLS_OPERATION_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "client/src/calls/attempt_timeouts.h"
#include "client/src/calls/request_ids.h"
#include "client/src/calls/retry_policy.h"
#include "client/src/calls/stale_read_detector.h"
#include "client/src/calls/wait_list.h"
#include "client/src/routing/refresher.h"
#include "client/src/routing/router.h"
#include "client/src/transport/transport.h"
#include "common/executor.h"
#include "common/mutex.h"
#include "common/random.h"
#include "quorate/options.h"
#include "quorate/result.h"

namespace quorate::client {

class SessionTokens;

// What all operations of one client share. Lives as long as the last of them.
struct CoreParts {
  Transport* transport = nullptr;
  const Clock* clock = nullptr;
  Executor* executor = nullptr;
  std::shared_ptr<Router> router;
  std::shared_ptr<RequestIds> ids;
  std::shared_ptr<Refresher> refresher;
  std::shared_ptr<AttemptTimeouts> patience;
  std::shared_ptr<StaleReadDetector> witness;
  std::shared_ptr<WaitList> parking;
  std::atomic<bool> closed{false};
  bool short_lived = false;
  std::function<void(const Retry& retry)> on_retry;

  Duration JitteredBackoff(int round) ABSL_LOCKS_EXCLUDED(random_mutex) {
    MutexLock lock(&random_mutex);
    return Backoff(round, random);
  }
  Duration AdvisedPause(Duration advice, int round) ABSL_LOCKS_EXCLUDED(random_mutex) {
    MutexLock lock(&random_mutex);
    return PauseAsAdvised(advice, round, random);
  }

  // Whether one more operation that holds `bytes` fits; Leave must follow then.
  [[nodiscard]] bool Enter(size_t bytes) {
    const size_t before = inflight.fetch_add(1, std::memory_order_relaxed);
    const size_t bytes_before = inflight_bytes.fetch_add(bytes, std::memory_order_relaxed);
    if (before < inflight_max &&
        (bytes_before == 0 || bytes_before + bytes <= inflight_bytes_max)) {
      return true;
    }
    Leave(bytes);
    return false;
  }
  void Leave(size_t bytes) {
    inflight.fetch_sub(1, std::memory_order_relaxed);
    inflight_bytes.fetch_sub(bytes, std::memory_order_relaxed);
  }
  size_t inflight_max = SIZE_MAX;
  size_t inflight_bytes_max = SIZE_MAX;
  std::atomic<size_t> inflight{0};
  std::atomic<size_t> inflight_bytes{0};

  // Spreads requests that any node serves.
  uint64_t Turn() ABSL_LOCKS_EXCLUDED(random_mutex) {
    MutexLock lock(&random_mutex);
    return random.Next();
  }

  explicit CoreParts(uint64_t seed) : random(seed) {}
  Mutex random_mutex;
  SeededRandom random ABSL_GUARDED_BY(random_mutex);
};

// Who can serve an operation.
enum class Scope : uint8_t {
  kPartition,  // the leader of the partition of `routing`
  kKeyspace,   // any node, once the keyspace is known
  kMeta,       // the meta group's leader
  kAnyNode,    // any node, whether or not anything is known of the cluster
};

struct OperationSpec {
  Scope scope = Scope::kAnyNode;
  std::string keyspace;
  std::string routing;  // key or routing key
  MonotonicTime deadline;
  bool write = false;
  bool repeatable = true;
  // Writes of keys: gets a request id when first sent.
  bool named = false;
  // The request names the state that it was planned on: that this is out of date is an answer, and
  // to be told.
  bool planned = false;
  // How many sequences a request id takes, from its own on: one for each write of a batch.
  uint64_t names = 1;
  // Keys and values, for the client's own bound.
  size_t bytes = 0;
  // Of all that are sent together with it, its own included. 0: it goes alone.
  size_t bytes_together = 0;
  // Given by the caller.
  std::optional<RequestId> request_id;
  // The user repeats an earlier write: its outcome so far is unknown.
  bool repeats = false;
  // Single reads: what they asked for. Where an old answer will do, any replica is asked.
  std::optional<ReadMode> read{};
  // Null: of no session.
  std::shared_ptr<SessionTokens> session{};
  // Where any node serves it: another one is asked first for each. Unset: drawn.
  std::optional<uint64_t> turn{};
  // Reads of one partition: where the keyspace is not known, the first attempt goes to an endpoint
  // that passes it on. Cleared as soon as it is routed.
  bool unrouted = false;
};

// Goes along with an attempt, and comes back with its answer.
struct AttemptMark {
  int number = 0;
  ObservedAnswer floor;
};

// What the driver puts into the request's header before each send.
struct Stamp {
  uint64_t placement_epoch = 0;
  uint64_t policy_epoch = 0;
  uint64_t cluster = 0;
  uint32_t timeout_ms = 0;
  std::optional<RequestId> request_id;
  uint64_t hash = 0;  // of the routing key
  AttemptMark mark;
};

// How an operation ended.
struct Ended {
  absl::Status status;
  Outcome outcome = Outcome::kDone;
  Reason reason = Reason::kNone;
  int attempts = 0;
  std::optional<RequestId> request_id;
  // Of a refusal that tells what is there.
  std::optional<Version> current_version;
  std::optional<std::string> current_value;
  Receipt receipt;
};

// What every result has of how its operation ended.
template <class R>
[[nodiscard]] R ResultOf(const Ended& ended) {
  R result;
  result.status = ended.status;
  result.outcome = ended.outcome;
  result.reason = ended.reason;
  result.attempts = ended.attempts;
  if constexpr (requires { result.receipt; }) {
    result.receipt = ended.receipt;
  }
  return result;
}

// At any time exactly one thing carries an operation on: the attempt under way (its answer, or
// Patience that cuts it off) or the ticket it is parked with; so its state needs no lock, but what
// is sent must stay as it is until it has been (IsSending). Owned by whichever of them it is. Runs
// on the thread that calls Start, the transport's and the executor's.
//
// Rounds: every replica of the group is tried at most once a round, following leader hints, without
// pauses between; then the operation backs off and refreshes the cluster state. Where all that
// answered know of too few owners of a quorum keyspace's partition, one round is all: they have not
// been heard from for seconds, so that no short fault ends a call that has time.
//
// Outcomes: once any attempt of a write may have been applied, a later refusal of the repeat says
// nothing about it, except an answer out of the replicated state under the same request id.
class Operation : public std::enable_shared_from_this<Operation> {
 public:
  Operation(std::shared_ptr<CoreParts> parts, OperationSpec spec);
  virtual ~Operation();
  Operation(const Operation&) = delete;
  Operation& operator=(const Operation&) = delete;

  // Once. Refused as overloaded when the client has too much in flight.
  void Start();

  // For AttemptTimeouts: the attempt under way has no answer, and none is waited for any more. Not
  // while an attempt is being sent.
  void OnSilence(bool node_lives);
  // Some thread may be reading what is to be sent.
  [[nodiscard]] bool IsSending() const { return sending_.load(std::memory_order_acquire) > 0; }

 protected:
  // Sends one attempt and arranges for OnAttemptEnd with the same target, once its answer is
  // claimed. An earlier attempt's late answer may end the operation meanwhile.
  virtual void Send(const Target& target, const Stamp& stamp, MonotonicTime deadline) = 0;
  // The end; called exactly once.
  virtual void Finish(Ended ended) = 0;
  // The attempt was cut off.
  virtual void OnCutOff(const Target& target, const absl::Status& status) {
    OnAttemptEnd(target, status);
  }

  // False: this attempt's answer comes too late, and is not to be looked at. `late_counts`: an
  // answer that settles the operation does not, as long as that is under way.
  [[nodiscard]] bool ClaimAnswer(const AttemptMark& mark, const absl::Status& status,
                                 bool late_counts);
  // What the claimed answer says of itself; once for each part of it. Errors tell it by themselves.
  void NoteReceipt(const Target& target, const kv::v1::ConsistencyReceipt& receipt);

  // Around what reads the request, where Send leaves that for later.
  void BeginSending() { sending_.fetch_add(1, std::memory_order_relaxed); }
  void EndSending() { sending_.fetch_sub(1, std::memory_order_release); }

  void OnAttemptEnd(const Target& target, const absl::Status& status);
  // In place of OnAttemptEnd: a part was served, and the rest is to be sent at once.
  void OnPartlyServed(const Target& target);
  [[nodiscard]] CoreParts& parts() { return *parts_; }
  // Null: it is of none.
  [[nodiscard]] SessionTokens* session() const { return spec_.session.get(); }
  // Known once a first attempt is sent: in quorum keyspaces no write is.
  [[nodiscard]] bool repeatable() const { return spec_.repeatable; }

 private:
  void Step();
  [[nodiscard]] Router::Lookup FindRoute();
  [[nodiscard]] bool MayBeOld() const;
  // False: it has to be routed after all.
  [[nodiscard]] bool SendUnrouted(MonotonicTime now);
  void SendTo(const Target& target, MonotonicTime now);
  void OnFailure(const Target& target, const absl::Status& status);
  void NoteRoundTrip(const Target& target);
  void LearnFrom(const Target& target, const absl::Status& status, const Decision& decision);

  // Waits for the cluster state, at most until the deadline, and goes on.
  void AwaitRefresh();
  // Absent is what several nodes say, one of them as of the newest epoch that is known here.
  void OnKeyspaceUnknown();
  [[nodiscard]] bool KnowsCluster() const;
  // Every node was tried: waits, and begins again.
  void NextRound();
  void Pause(Duration delay);

  void EndDone();
  void EndRefused(const absl::Status& status, bool settles_earlier_attempts);
  void EndAtDeadline();
  void EndCancelled();
  void End(absl::Status status, Reason reason, Outcome outcome);

  const std::shared_ptr<CoreParts> parts_;
  OperationSpec spec_;
  const uint64_t turn_;
  bool entered_ = false;
  std::optional<MonotonicTime> began_;

  Route route_;
  Tried tried_;
  OpenAttempt open_;
  std::atomic<int> sending_{0};  // an answer may come, and the next be sent, inside Send
  ObservedAnswer floor_;         // of the answer that was claimed last
  int round_ = 0;
  int attempts_ = 0;
  int timeouts_ = 0;
  int keyspace_lookups_ = 0;
  int renewals_ = 0;
  // This round's only answers were NOT_INITIALISED.
  bool uninitialised_only_ = true;
  // What a node said in this round that knows of too few owners; and another answer than that.
  absl::Status too_few_owners_;
  bool may_be_served_ = false;
  // Some attempt of this write, or the user's earlier call that it repeats, may have been applied.
  bool maybe_applied_ = false;
  // The most telling failure so far, for the deadline's answer.
  Reason told_reason_ = Reason::kUnreachable;
  absl::Status told_status_;
};

// The public reason of a server's or transport's error.
Reason PublicReason(const absl::Status& status);

// Of what is refused before it is sent.
template <class R>
[[nodiscard]] R Refused(const absl::Status& status) {
  R result;
  result.status = status;
  result.outcome = Outcome::kNotDone;
  result.reason = PublicReason(status);
  return result;
}

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_OPERATION_H_
