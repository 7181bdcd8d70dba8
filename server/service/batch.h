#ifndef SERVER_SERVICE_BATCH_H_
#define SERVER_SERVICE_BATCH_H_

#include <atomic>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "kv/v1/key_value.pb.h"
#include "server/service/batch_plan.h"
#include "server/service/routing.h"
#include "server/service/service_context.h"

namespace quorate {

// A validated batch request. It lives until the response.
struct BatchPlan {
  SharedView view;
  const kv::v1::Keyspace* keyspace = nullptr;  // points into `view`
  CallOptions options;                         // has a trace only if atomic (one group)
  kv::v1::BatchRequest request;
};

using BatchResults = std::vector<kv::v1::BatchResult>;

// Runs the batch as one command or one read. An error and its outcome apply to the whole batch.
// `context` must outlive the call. `done` is called once, by the deadline, on any thread.
void RunAtomicBatch(const ServiceContext* context, BatchPlan plan, Callback<BatchResults> done);

// Runs a non-atomic batch. Partitions run in parallel and their stages in sequence; the writes of a
// stage form one log entry. If an operation is rejected, the partition's remaining operations fail
// as "not done", so that a retry keeps their order.
//
// It keeps itself alive until it is done, and runs on any thread. Only a partition's Share writes
// that partition's results, and never on two threads at once.
class BatchRun : public std::enable_shared_from_this<BatchRun> {
 public:
  // Like RunAtomicBatch, but every operation gets its own result and the batch never fails.
  static void Start(const ServiceContext* context, BatchPlan plan,
                    absl::AnyInvocable<void(BatchResults)> done);

 private:
  // One partition's part.
  struct Share {
    GroupId group;
    BatchStages stages;
    size_t next = 0;
  };

  BatchRun(const ServiceContext* context, BatchPlan plan,
           absl::AnyInvocable<void(BatchResults)> done);

  // Groups the operations by partition, and fails those without a local replica.
  void Route();
  // Runs stages until one has to wait. The last share to finish completes the batch.
  void Advance(Share& share);
  // Returns true if the stage finished inline. Otherwise its callback calls Advance.
  [[nodiscard]] bool Read(Share& share, const std::vector<int>& stage);
  void ReadByIndex(Share& share, const std::vector<int>& stage, size_t from);
  void Write(Share& share, const std::vector<int>& stage);
  // Returns false if the response is full.
  [[nodiscard]] bool GiveValue(int position, ReadAnswer answer);
  // Fails the stage's operations starting at `from`, and all later stages as "not done".
  void Refuse(Share& share, const std::vector<int>& stage, size_t from, const absl::Status& status);

  const ServiceContext* const context_;
  BatchPlan plan_;
  std::vector<Share> shares_;
  BatchResults results_;
  // The size of the values in the response so far.
  std::atomic<size_t> value_bytes_{0};
  std::atomic<size_t> shares_left_{0};
  absl::AnyInvocable<void(BatchResults)> done_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_BATCH_H_
