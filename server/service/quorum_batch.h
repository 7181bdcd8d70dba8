// A Batch in a quorum keyspace.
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

// Each operation by itself; those on one key one after the other, a bounded number of keys at a
// time. When an operation is refused, or its outcome is unknown, what its key has left is refused
// too, as not done: for the same reason, so that whoever repeats it keeps the order, and behind a
// write of unknown outcome as TOO_FEW_OWNERS. Gets read no more values than the answer is likely to
// hold (read_ahead.h); the rest is refused as ANSWER_TOO_LARGE, to be asked for again.
//
// Keeps itself alive until it is done. Any thread.
class QuorumBatch : public std::enable_shared_from_this<QuorumBatch> {
 public:
  using Results = std::vector<kv::v1::BatchResult>;
  struct Plan {
    uint64_t keyspace_id = 0;
    kv::v1::BatchRequest request;             // checked, not atomic
    std::vector<QuorumPartition> partitions;  // of each operation
    MonotonicTime deadline;
  };

  // `coordinator` and `sizes` outlive it. An answer to every operation, by the deadline.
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

  // Begins operations while there are any and room; whoever finds none left ends the batch.
  void Pump();
  // The chain whose next operation may begin; null: none, for now.
  [[nodiscard]] Chain* TakeNext() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Begin(Chain* chain);
  void Get(Chain* chain, int position);
  void Write(Chain* chain, int position);
  void End(Chain* chain, int position, kv::v1::BatchResult result) ABSL_LOCKS_EXCLUDED(mutex_);
  // What the chain has left is not tried. Its last operation that was has its result.
  void BreakOff(Chain* chain) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Coordinator* const coordinator_;
  ValueSizes* const sizes_;
  const Plan plan_;
  std::vector<Chain> chains_;

  Mutex mutex_;
  // Have operations left, none of them under way.
  std::deque<Chain*> waiting_ ABSL_GUARDED_BY(mutex_);
  size_t under_way_ ABSL_GUARDED_BY(mutex_) = 0;
  ReadAhead values_ ABSL_GUARDED_BY(mutex_);
  Results results_ ABSL_GUARDED_BY(mutex_);  // taken at the end
  absl::AnyInvocable<void(Results)> done_;   // called by whoever takes them
};

}  // namespace quorate

#endif  // SERVER_SERVICE_QUORUM_BATCH_H_
