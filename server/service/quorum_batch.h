#ifndef SERVER_SERVICE_QUORUM_BATCH_H_
#define SERVER_SERVICE_QUORUM_BATCH_H_

#include <cstddef>
#include <deque>
#include <memory>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/mutex.h"
#include "kv/v1/key_value.pb.h"
#include "server/quorum/coordinator.h"
#include "server/runtime/runtime.h"
#include "server/service/read_ahead.h"

namespace quorate {

// Runs a batch in a quorum keyspace. Operations on one key run in order, and a limited number of
// keys run in parallel. After a failure, the key's remaining operations fail as "not done" with the
// same reason, so that a retry keeps their order; after a write of unknown outcome the reason is
// TOO_FEW_OWNERS. Gets that probably would not fit the response (read_ahead.h) fail with
// ANSWER_TOO_LARGE, and can be retried.
//
// It keeps itself alive until it is done, and is thread-safe.
class QuorumBatch : public std::enable_shared_from_this<QuorumBatch> {
 public:
  using Results = std::vector<kv::v1::BatchResult>;
  struct Plan {
    uint64_t keyspace_id = 0;
    kv::v1::BatchRequest request;             // checked, not atomic
    std::vector<QuorumPartition> partitions;  // one per operation
    MonotonicTime deadline;
  };

  // `coordinator` and `sizes` must outlive the batch. All operations get a result by the deadline.
  static void Start(Coordinator* coordinator, ValueSizes* sizes, Plan plan,
                    absl::AnyInvocable<void(Results)> done);

 private:
  // Operations on one key, in their order.
  struct Chain {
    std::vector<int> positions{};
    size_t next = 0;
  };

  static constexpr size_t kParallelMax = 64;

  QuorumBatch(Coordinator* coordinator, ValueSizes* sizes, Plan plan,
              absl::AnyInvocable<void(Results)> done);

  // Starts as many operations as the limits allow, and completes the batch when none is left.
  void Pump();
  // Returns a chain whose next operation may start now, or null.
  [[nodiscard]] Chain* TakeNext() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Begin(Chain* chain);
  void Get(Chain* chain, int position);
  void Write(Chain* chain, int position);
  void End(Chain* chain, int position, kv::v1::BatchResult result) ABSL_LOCKS_EXCLUDED(mutex_);
  // Skips the rest of the chain. The last attempted operation must have its result already.
  void SkipRest(Chain* chain) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Coordinator* const coordinator_;
  ValueSizes* const sizes_;
  const Plan plan_;
  std::vector<Chain> chains_;

  Mutex mutex_;
  // The chains that have operations left and none in flight.
  std::deque<Chain*> waiting_ ABSL_GUARDED_BY(mutex_);
  size_t inflight_ ABSL_GUARDED_BY(mutex_) = 0;
  ReadAhead values_ ABSL_GUARDED_BY(mutex_);
  Results results_ ABSL_GUARDED_BY(mutex_);  // taken at the end
  absl::AnyInvocable<void(Results)> done_;   // called by whoever takes them
};

}  // namespace quorate

#endif  // SERVER_SERVICE_QUORUM_BATCH_H_
