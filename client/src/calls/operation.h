// The retry loop of one call: picks a node, sends, and retries until an outcome or the deadline.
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
#include "client/src/calls/public_reason.h"
#include "client/src/calls/request_ids.h"
#include "client/src/calls/retry_budget.h"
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
  std::shared_ptr<AttemptTimeouts> attempt_timeouts;
  std::shared_ptr<StaleReadDetector> stale_read_detector;
  std::shared_ptr<WaitList> wait_list;
  RetryBudget retry_budget;
  std::atomic<bool> closed{false};
  bool short_lived = false;
  std::function<void(const Retry& retry)> on_retry;

  Duration JitteredBackoff(int round) ABSL_LOCKS_EXCLUDED(random_mutex) {
    MutexLock lock(&random_mutex);
    return RetryPause(round, random);
  }
  Duration AdvisedPause(Duration advice, int round) ABSL_LOCKS_EXCLUDED(random_mutex) {
    MutexLock lock(&random_mutex);
    return PauseAsAdvised(advice, round, random);
  }

  // Admits an operation of `bytes` if it is within the limits. If so, the caller must call Leave.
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

  // Returns a random starting point, to spread requests that any node can serve.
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
  bool bulk = false;  // see MethodOptions
  // It may renew or release a lock, so the RetryBudget does not delay it.
  bool urgent = false;
  // The operation writes keys, and gets a request id when first sent.
  bool named = false;
  // The request names the epoch that it is based on, so a stale epoch is returned, not retried.
  bool planned = false;
  // How many consecutive sequence numbers to reserve: one for each write of a batch.
  uint64_t names = 1;
  // The key and value bytes, which count towards the client's in-flight limit.
  size_t bytes = 0;
  // The bytes of all operations that share its request, including itself; 0 if it is sent alone.
  size_t bytes_together = 0;
  // Set if the caller supplied the id.
  std::optional<RequestId> request_id;
  // The user repeats an earlier write: its outcome so far is unknown.
  bool repeats = false;
  // The mode of a single read. If it allows stale data, any replica may be asked.
  std::optional<ReadMode> read{};
  // Null without a session.
  std::shared_ptr<SessionTokens> session{};
  // Selects the first node to try when any node can serve. If unset, it is random.
  std::optional<uint64_t> turn{};
  // For reads of one partition: if the keyspace is not cached, the first attempt goes to an
  // endpoint that forwards it. Cleared once the operation is routed.
  bool unrouted = false;
};

// Identifies an attempt when its response arrives.
struct AttemptMark {
  int number = 0;
  ObservedAnswer floor;
};

// The values that go into the request's header before each send.
struct AttemptHeader {
  uint64_t placement_epoch = 0;
  uint64_t policy_epoch = 0;
  uint64_t cluster = 0;
  uint32_t timeout_ms = 0;
  std::optional<RequestId> request_id;
  uint64_t hash = 0;  // of the routing key
  AttemptMark mark;
};

struct OperationResult {
  absl::Status status;
  Outcome outcome = Outcome::kDone;
  Reason reason = Reason::kNone;
  int attempts = 0;
  std::optional<RequestId> request_id;
  // These are set by a refusal that reports the key's current state.
  std::optional<Version> current_version;
  std::optional<std::string> current_value;
  Receipt receipt;
};

// Fills the fields that all public results share.
template <class R>
[[nodiscard]] R ResultOf(const OperationResult& ended) {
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

// Exactly one thing owns and drives an operation at a time: the attempt in flight (its response, or
// its timeout in AttemptTimeouts) or a wait-list entry. Its state thus needs no lock, but the
// request must not change while IsSending(). It runs on the thread that calls Start, the
// transport's and the executor's.
//
// A round tries each replica at most once, following leader hints, without pauses. Then the
// operation backs off and refreshes the cluster state. It ends after one round if every responding
// node reports too few owners of a quorum partition. Those owners have been silent for seconds, so
// a brief fault cannot end a call early.
//
// Once an attempt of a write may have been applied, a refused retry leaves the outcome unknown,
// unless the refusal comes from the replicated state under the same request id.
class Operation : public std::enable_shared_from_this<Operation> {
 public:
  Operation(std::shared_ptr<CoreParts> parts, OperationSpec spec);
  virtual ~Operation();
  Operation(const Operation&) = delete;
  Operation& operator=(const Operation&) = delete;

  // Call this once. It fails as overloaded if the client has too much in flight.
  void Start();

  // Called by AttemptTimeouts to abandon the current attempt, but never while IsSending().
  void OnSilence(bool node_lives);
  // Returns whether some thread may be reading the request.
  [[nodiscard]] bool IsSending() const { return sending_.load(std::memory_order_acquire) > 0; }
  // AttemptTimeouts may use these three while an attempt is open, since nothing changes then.
  [[nodiscard]] std::optional<Target> Pick(const Tried& tried, MonotonicTime now) const;
  [[nodiscard]] const Route& route() const { return route_; }
  [[nodiscard]] const std::string& keyspace() const { return spec_.keyspace; }

 protected:
  // Sends one attempt and arranges for OnAttemptEnd with the same target, once its answer is
  // claimed. An earlier attempt's late answer may end the operation meanwhile.
  virtual void Send(const Target& target, const AttemptHeader& attempt, MonotonicTime deadline) = 0;
  // Delivers the result. It is called exactly once.
  virtual void Finish(OperationResult ended) = 0;
  // Called when an attempt is abandoned without a response.
  virtual void OnCutOff(const Target& target, const absl::Status& status) {
    OnAttemptEnd(target, status);
  }

  // Returns false if the response is too late and must be ignored. With `late_counts`, a late
  // response that settles the operation is accepted while the operation is still running.
  [[nodiscard]] bool ClaimAnswer(const AttemptMark& mark, const absl::Status& status,
                                 bool late_counts);
  // Records a receipt of the claimed response, once per part. Errors need no such call.
  void NoteReceipt(const Target& target, const kv::v1::ConsistencyReceipt& receipt);

  // These bracket any reading of the request that happens after Send returns.
  void BeginSending() { sending_.fetch_add(1, std::memory_order_relaxed); }
  void EndSending() { sending_.fetch_sub(1, std::memory_order_release); }

  void OnAttemptEnd(const Target& target, const absl::Status& status);
  // In place of OnAttemptEnd: a part was served, and the rest is to be sent at once.
  void OnPartlyServed(const Target& target);
  [[nodiscard]] CoreParts& parts() { return *parts_; }
  // Returns null without a session.
  [[nodiscard]] SessionTokens* session() const { return spec_.session.get(); }
  // Valid once the first attempt is sent. Writes to quorum keyspaces are never repeatable.
  [[nodiscard]] bool repeatable() const { return spec_.repeatable; }
  // Whether an attempt that has ended may be applied. The request id is then never renewed.
  [[nodiscard]] bool maybe_applied() const { return maybe_applied_; }

 private:
  void Step();
  [[nodiscard]] Router::Lookup FindRoute();
  [[nodiscard]] bool MayBeOld() const;
  // Returns false if the operation has to be routed after all.
  [[nodiscard]] bool SendUnrouted(MonotonicTime now);
  void SendTo(const Target& target, MonotonicTime now);
  // Probes the target first. Once a node has reported too few owners, the next may well be dead,
  // and a write that cannot be repeated would wait there until its deadline and end as unknown.
  void SendIfAlive(const Target& target, MonotonicTime asked);
  void OnFailure(const Target& target, const absl::Status& status);
  void NoteRoundTrip(const Target& target);
  // Keeps the failure that explains best why the call has not succeeded.
  void NoteFailure(const Target& target, const absl::Status& status);
  void LearnFrom(const Target& target, const absl::Status& status, const Decision& decision);
  void ActOn(const Decision& decision, const absl::Status& status, Duration advice);

  // Waits for the cluster state, at most until the deadline, and goes on.
  void AwaitRefresh();
  // Reports an absent keyspace once several nodes agree, one of them at the newest known epoch.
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
  // This round's "too few owners" error, and whether any node responded differently.
  absl::Status too_few_owners_;
  bool may_be_served_ = false;
  // Some attempt of this write, or the user's earlier call that it repeats, may have been applied.
  bool maybe_applied_ = false;
  // The most informative failure so far, which is reported at the deadline.
  Reason failure_reason_ = Reason::kUnreachable;
  absl::Status failure_status_;
  uint64_t failure_about_ = 0;  // the node that sent it, or the leader that it names
};

// Builds the result of a call that is refused before it is sent.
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
