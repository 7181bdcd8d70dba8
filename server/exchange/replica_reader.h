// Reads of raft partitions from the replica on this node, whether it leads or not, with a proof of
// how old they can be.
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
#include "server/runtime/runtime.h"
#include "server/storage/version.h"

namespace quorate {

class ReadIndexClient;

struct ReplicaRead {
  ReadAnswer answer;
  // It reflects all that was acknowledged this long before the read arrived. Unset: nothing shows
  // how old it is.
  std::optional<Duration> age;
};

// The proof: this node asks the group's leader for its read index, and remembers when it asked, by
// its own monotonic clock. Once the replica has applied its log up to there, its state reflects all
// that was acknowledged before the question: from then on it is as old as the question, and no
// older. Times are stretched by the bound of clock drift, so the node's clock may be slow.
//
// One question serves all readers that wait, and nothing is asked for groups that nobody reads.
// Owned by the node. Any thread; `done` comes on a loop of replication, on the thread that received
// a leader's answer, on the control loop or on the caller's, and must not block. All reads end by
// their deadline, and errors are never of unknown outcome.
class ReplicaReader {
 public:
  struct Parts {
    Clock* clock = nullptr;
    // For timers; its tasks do not run after this.
    Executor* control = nullptr;
    ReplicaHost* host = nullptr;
    ReadIndexClient* indexes = nullptr;
    // Two clocks run at rates that differ by less.
    double clock_drift_max = 0.01;
  };
  explicit ReplicaReader(Parts parts) : parts_(std::move(parts)) {}

  // What is here, however old.
  void GetAny(GroupId group, std::string key, CallOptions terms, Callback<ReplicaRead> done);
  // At most `bound` old. Without any message while the last proof is young enough. TOO_STALE when
  // there is none, and no leader gives another one.
  void GetBounded(GroupId group, std::string key, Duration bound, CallOptions terms,
                  Callback<ReplicaRead> done);
  // Waits until the partition's last version here is at least `seen`; TOO_STALE when it is not by
  // the deadline.
  void GetSince(GroupId group, std::string key, Version seen, CallOptions terms,
                Callback<ReplicaRead> done);
  // A page with its age. `bound`: as GetBounded; unset: as GetAny.
  void ReadPage(GroupId group, PageQuery query, std::optional<Duration> bound, CallOptions terms,
                Callback<PageAnswer> done);

 private:
  // The replica had applied its log up to `index`, which was the leader's after `asked`.
  struct Proof {
    MonotonicTime asked;
    uint64_t index = 0;
  };
  struct Waiter {
    MonotonicTime since;     // when it began to wait
    MonotonicTime youngest;  // a proof that was asked for then, or later, will do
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
  // The last one where it is young enough, else a new one; an error when there is none to be had.
  void AwaitProof(GroupId group, MonotonicTime youngest, MonotonicTime deadline,
                  Callback<Proof> done);
  // A proof that is at most `bound` old at `arrived`; else TOO_STALE.
  void AwaitBound(GroupId group, Duration bound, MonotonicTime arrived, MonotonicTime deadline,
                  Callback<Proof> done);
  // Drops the proofs of groups that have no replica here any more.
  void ForgetRemoved() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Ask(GroupId group);
  // The leader's answer to a question; then, that it is applied here.
  void OnIndex(GroupId group, const Proof& proof);
  void OnProven(GroupId group, const Proof& proof);
  void OnFailed(GroupId group, MonotonicTime asked, const absl::Status& why);
  // Takes those out for whom `ends` is true, or whose deadline has come: nothing is asked for them.
  std::vector<Waiter> TakeWaiters(Partition* partition,
                                  const std::function<bool(const Waiter&)>& ends) const;

  void Step(const std::shared_ptr<SinceRead>& read, uint64_t from_index);
  void CatchUp(const std::shared_ptr<SinceRead>& read);
  void StepLater(const std::shared_ptr<SinceRead>& read, const absl::Status& why);

  [[nodiscard]] Duration AgeAt(MonotonicTime arrived, MonotonicTime asked) const;
  // What an answer that rests on no question of its own can say of its age.
  [[nodiscard]] std::optional<Duration> AgeOf(GroupId group, MonotonicTime arrived,
                                              uint64_t applied_index);
  [[nodiscard]] ReplicaRead WithAge(GroupId group, MonotonicTime arrived, ReadAnswer answer);
  [[nodiscard]] absl::Status TooOld(GroupId group, MonotonicTime arrived, Duration bound,
                                    const absl::Status& why);

  const Parts parts_;
  PendingRpcs<Proof> waiting_{parts_.control, 0};
  Mutex mutex_;
  std::map<GroupId, Partition> partitions_ ABSL_GUARDED_BY(mutex_);
  size_t forget_at_ ABSL_GUARDED_BY(mutex_) = 64;  // the size at which ForgetRemoved next looks
};

}  // namespace quorate

#endif  // SERVER_EXCHANGE_REPLICA_READER_H_
