#ifndef SERVER_EXCHANGE_REPLICA_READER_H_
#define SERVER_EXCHANGE_REPLICA_READER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/mutex.h"
#include "server/exchange/pending_rpcs.h"
#include "server/replication/replica_host.h"
#include "server/runtime/round_trips.h"
#include "server/runtime/runtime.h"
#include "server/storage/version.h"

namespace quorate {

class ReadIndexClient;

struct ReplicaRead {
  ReadAnswer answer;
  // The answer reflects every write acknowledged at least this long before the read arrived. Unset
  // if its staleness is unknown.
  std::optional<Duration> age;
};

// Reads raft partitions from the local replica, leader or not, and proves a bound on staleness. For
// a proof, it asks the leader for its read index and notes when it asked, by the monotonic clock.
// Once the replica has applied that index, it has every write acknowledged before that time. Ages
// are stretched by the maximum clock drift, in case this node's clock is slow.
//
// Waiting readers share one ReadIndex request, and groups without readers send none. Every read
// ends by its deadline, never with an unknown outcome. The node owns it. Thread-safe. `done` must
// not block: it runs on a replication loop, a receiving thread, the control loop or the caller's.
class ReplicaReader {
 public:
  struct Parts {
    Clock* clock = nullptr;
    // Runs timers. It must run none after the reader is destroyed.
    Executor* control = nullptr;
    ReplicaHost* host = nullptr;
    ReadIndexClient* indexes = nullptr;
    // The rates of any two clocks differ by less than this fraction.
    double clock_drift_max = 0.01;
    const RoundTrips* round_trips = &RoundTrips::None();
  };
  explicit ReplicaReader(Parts parts) : parts_(std::move(parts)) {}

  // Reads the local value, however stale.
  void GetAny(GroupId group, std::string key, CallOptions options, Callback<ReplicaRead> done);
  // Reads a value that is at most `bound` stale. Waits for no message while the last proof is
  // recent enough. Fails with TOO_STALE if it is not, and no leader provides a new one.
  void GetBounded(GroupId group, std::string key, Duration bound, CallOptions options,
                  Callback<ReplicaRead> done);
  // Reads once the local replica has reached version `seen`; fails with TOO_STALE at the deadline.
  void GetSince(GroupId group, std::string key, Version seen, CallOptions options,
                Callback<ReplicaRead> done);
  // Reads a page and its age, like GetBounded if `bound` is set and like GetAny otherwise.
  void ReadPage(GroupId group, PageQuery query, std::optional<Duration> bound, CallOptions options,
                Callback<PageAnswer> done);

 private:
  // The replica has applied `index`, which was the leader's read index at some time after `asked`.
  struct Proof {
    MonotonicTime asked;
    uint64_t index = 0;
  };
  struct Waiter {
    MonotonicTime since;     // when it began to wait
    MonotonicTime youngest;  // it needs a proof requested at this time or later
    MonotonicTime deadline;
    uint64_t number = 0;  // in `waiting_`, unless its deadline has come
  };
  struct Partition {
    std::optional<Proof> proof;
    bool asking = false;
    std::vector<Waiter> waiters{};
  };
  struct SinceRead;

  [[nodiscard]] std::optional<Proof> ProofOf(GroupId group);
  // Passes `done` the last proof if it is recent enough, otherwise a new one or an error.
  void AwaitProof(GroupId group, MonotonicTime youngest, MonotonicTime deadline,
                  Callback<Proof> done);
  // Waits for a proof that is at most `bound` old at `arrived`, or fails with TOO_STALE.
  void AwaitBound(GroupId group, Duration bound, MonotonicTime arrived, MonotonicTime deadline,
                  Callback<Proof> done);
  // Among distant nodes, asks for the next proof once the last is half used up, so no read waits.
  void RenewEarly(GroupId group, Duration bound);
  // Drops the proofs of groups that have no replica here any more.
  void ForgetRemoved() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Ask(GroupId group);
  // OnIndex runs when the leader answers, and OnProven when its index has been applied here.
  void OnIndex(GroupId group, const Proof& proof);
  void OnProven(GroupId group, const Proof& proof);
  void OnFailed(GroupId group, MonotonicTime asked, const absl::Status& why);
  // Removes the waiters that match `ends` or are past their deadline, so they cause no requests.
  std::vector<Waiter> TakeWaiters(Partition* partition,
                                  const std::function<bool(const Waiter&)>& ends) const;

  void Step(const std::shared_ptr<SinceRead>& read, uint64_t from_index);
  void CatchUp(const std::shared_ptr<SinceRead>& read);
  void StepLater(const std::shared_ptr<SinceRead>& read, const absl::Status& why);

  [[nodiscard]] Duration AgeAt(MonotonicTime arrived, MonotonicTime asked) const;
  // Returns the age of an answer according to the last proof, without requesting a new one.
  [[nodiscard]] std::optional<Duration> AgeOf(GroupId group, MonotonicTime arrived,
                                              uint64_t applied_index);
  [[nodiscard]] ReplicaRead WithAge(GroupId group, MonotonicTime arrived, ReadAnswer answer);
  [[nodiscard]] absl::Status TooOld(GroupId group, MonotonicTime arrived, Duration bound,
                                    const absl::Status& why);

  const Parts parts_;
  PendingRpcs<Proof> waiting_{parts_.control, 0};
  Mutex mutex_;
  std::map<GroupId, Partition> partitions_ ABSL_GUARDED_BY(mutex_);
  size_t forget_at_ ABSL_GUARDED_BY(mutex_) = 64;  // ForgetRemoved next scans at this size
};

}  // namespace quorate

#endif  // SERVER_EXCHANGE_REPLICA_READER_H_
