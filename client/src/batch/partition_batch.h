// The part of a batch that belongs to one partition.
#ifndef CLIENT_SRC_BATCH_PARTITION_BATCH_H_
#define CLIENT_SRC_BATCH_PARTITION_BATCH_H_

#include <memory>
#include <utility>
#include <vector>

#include "client/src/batch/batch_call.h"
#include "client/src/calls/operation.h"

namespace quorate::client {

// An operation of several operations: those that have ended drop out, the others go into the next
// attempt. Each keeps account of whether it may have been applied. Threads: as Operation.
class PartitionBatch final : public Operation {
 public:
  // `positions` in the order of the batch.
  PartitionBatch(std::shared_ptr<CoreParts> parts, OperationSpec spec,
                 std::shared_ptr<BatchCall> call, const std::vector<size_t>& positions);

  // Adds what is left to the request; once for each part that was enqueued.
  void AddTo(const Stamp& stamp, kv::v1::BatchRequest* request);
  // False: the attempt was cut off, and neither of the next two may be called.
  [[nodiscard]] bool Claim(const Stamp& stamp, const absl::Status& status) {
    return ClaimAnswer(stamp.mark, status, /*late_counts=*/false);
  }
  // The attempt failed as a whole.
  void OnFailed(const Target& target, const absl::Status& status);
  // Takes its results, `left()` of them, from *next on, and moves it behind them.
  void OnResults(const Target& target,
                 google::protobuf::RepeatedPtrField<kv::v1::BatchResult>* results, int* next);
  [[nodiscard]] size_t left() const { return left_.size(); }

 private:
  struct Item {
    size_t position = 0;
    bool write = false;
    // Some attempt may have been applied.
    bool maybe_applied = false;
  };

  void Send(const Target& target, const Stamp& stamp, MonotonicTime deadline) override;
  void Finish(Ended ended) override;
  void OnCutOff(const Target& target, const absl::Status& status) override {
    OnFailed(target, status);
  }
  // A read sees no write that comes after it in the batch. Where such a write may have been
  // applied, the read cannot be repeated.
  void EndOvertakenReads(const absl::Status& status);
  // Refused behind a write of its key whose outcome stays unknown.
  void EndBehindUnsure(const Item& item, const absl::Status& status);
  // True: it has ended. Else `refusal` says why it is to be sent again.
  bool Take(Item& item, kv::v1::BatchResult& result, absl::Status* refusal);

  const std::shared_ptr<BatchCall> call_;
  std::vector<Item> left_;
};

// What one result says, apart from outcome and attempts.
void Fill(kv::v1::BatchResult&& from, BatchOperationResult* to);

}  // namespace quorate::client

#endif  // CLIENT_SRC_BATCH_PARTITION_BATCH_H_
