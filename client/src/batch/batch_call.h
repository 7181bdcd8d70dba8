// Validates and sends batches.
#ifndef CLIENT_SRC_BATCH_BATCH_CALL_H_
#define CLIENT_SRC_BATCH_BATCH_CALL_H_

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/src/calls/operation.h"
#include "common/mutex.h"
#include "quorate/batch.h"

namespace quorate::client {

class PartitionBatch;

// Rejects a batch that no server would accept.
absl::Status CheckBatch(const BatchOperations& operations, const BatchOptions& options);

[[nodiscard]] bool FitsOneRequest(const BatchOperations& operations);

[[nodiscard]] std::vector<BatchOperation::Kind> KindsOf(const BatchOperations& operations);

// Derives the batch's overall outcome from the results of its operations.
void Summarise(const std::vector<BatchOperation::Kind>& kinds, BatchResult* result);

// Builds a result in which every operation failed with `why` before being sent.
BatchResult RefusedBatch(size_t operations, const Result& why);

// The router must know the keyspace. `operations` must be validated and not empty.
void StartAtomicBatch(std::shared_ptr<CoreParts> parts, const std::string& keyspace,
                      const BatchOperations& operations, const BatchOptions& options,
                      MonotonicTime deadline, Handler<BatchResult> handler);

// Runs a non-atomic batch. Each partition's share is a PartitionBatch with its own retries. Shares
// that go to one node at the same time are merged into one request. A share sends its remaining
// operations in batch order, and servers stop at a refusal, so each key's operations apply in
// order.
//
// It is owned by its shares, and is thread-safe: only an operation's own share touches its state.
class BatchCall : public std::enable_shared_from_this<BatchCall> {
 public:
  BatchCall(std::shared_ptr<CoreParts> parts, std::string keyspace, BatchOperations operations,
            MonotonicTime deadline, QuorumSize quorum, Handler<BatchResult> handler);

  // Call this once, when the router knows the keyspace.
  void Start();

  // ---- For the shares.

  // One share's part of the next request.
  struct Part {
    std::shared_ptr<PartitionBatch> share;
    Target target;
    AttemptHeader attempt;
    MonotonicTime deadline;
    size_t operations = 0;  // how many it contributes to the request
  };
  void Enqueue(Part part) ABSL_LOCKS_EXCLUDED(mutex_);
  [[nodiscard]] const BatchOperation& operation(size_t position) const {
    return operations_.all()[position];
  }
  [[nodiscard]] BatchOperationResult& result(size_t position) {
    return result_.operations[position];
  }
  void OnShareEnd() ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  // While a scope is open, parts are gathered; the end of the last one sends them.
  void OpenScope() ABSL_LOCKS_EXCLUDED(mutex_);
  void CloseScope() ABSL_LOCKS_EXCLUDED(mutex_);
  // All parts are for one node and under one request id.
  void Send(std::vector<Part> parts);
  void OnAnswer(const std::vector<Part>& parts, absl::StatusOr<kv::v1::BatchResponse> answer);

  const std::shared_ptr<CoreParts> parts_;
  const std::string keyspace_;
  const BatchOperations operations_;
  const MonotonicTime deadline_;
  const QuorumSize quorum_;
  Handler<BatchResult> handler_;
  BatchResult result_;

  Mutex mutex_;
  size_t shares_left_ ABSL_GUARDED_BY(mutex_) = 0;
  int scopes_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<Part> gathered_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_BATCH_BATCH_CALL_H_
