#ifndef CLIENT_SRC_BATCH_PARTITION_BATCH_H_
#define CLIENT_SRC_BATCH_PARTITION_BATCH_H_

#include <memory>
#include <utility>
#include <vector>

#include "client/src/batch/batch_call.h"
#include "client/src/calls/operation.h"

namespace quorate::client {

// The operations of a batch that belong to one partition. Finished ones drop out, and the rest go
// into the next attempt. Each tracks whether it may have been applied. The threading rules of
// Operation apply.
class PartitionBatch final : public Operation {
 public:
  // `positions` are indexes into the batch, in ascending order.
  PartitionBatch(std::shared_ptr<CoreParts> parts, OperationSpec spec,
                 std::shared_ptr<BatchCall> call, const std::vector<size_t>& positions);

  // Adds the remaining operations to the request. Call it once per enqueued part.
  void AddTo(const AttemptHeader& attempt, kv::v1::BatchRequest* request);
  // Returns false if the attempt was abandoned. Do not call OnFailed or OnResults then.
  [[nodiscard]] bool Claim(const AttemptHeader& attempt, const absl::Status& status) {
    return ClaimAnswer(attempt.mark, status, /*late_counts=*/false);
  }
  // The attempt failed as a whole.
  void OnFailed(const Target& target, const absl::Status& status);
  // Consumes left() results starting at *next, and advances *next past them.
  void OnResults(const Target& target,
                 google::protobuf::RepeatedPtrField<kv::v1::BatchResult>* results, int* next);
  [[nodiscard]] size_t left() const { return left_.size(); }

 private:
  struct Item {
    size_t position = 0;
    bool write = false;
    // Some attempt may have been applied.
    bool maybe_applied = false;
    // Why the last answer did not finish it.
    absl::Status refusal{};
  };

  void Send(const Target& target, const AttemptHeader& attempt, MonotonicTime deadline) override;
  void Finish(OperationResult ended) override;
  void OnCutOff(const Target& target, const absl::Status& status) override {
    OnFailed(target, status);
  }
  // Fails each read that is followed by a possibly applied write of its key, since a retry could
  // see that later write.
  void EndOvertakenReads(const absl::Status& status);
  // Ends an operation that was refused after a write of its key whose outcome stays unknown.
  void EndAfterUnknownWrite(const Item& item);
  // Returns true if the item is finished. Otherwise its refusal says why it needs a retry.
  bool Take(Item& item, kv::v1::BatchResult& result);
  // Returns the refusal that decides how the remaining items are retried, or OK if none remains.
  // They can differ, because a share spans several partitions after a repartitioning.
  [[nodiscard]] absl::Status DecidingRefusal(bool some_ended) const;

  const std::shared_ptr<BatchCall> call_;
  std::vector<Item> left_;
};

// Copies a result's fields, except for outcome and attempts.
void Fill(kv::v1::BatchResult&& from, BatchOperationResult* to);

}  // namespace quorate::client

#endif  // CLIENT_SRC_BATCH_PARTITION_BATCH_H_
