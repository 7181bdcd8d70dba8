#ifndef SERVER_REPLICATION_APPLYING_BATCH_WRITES_H_
#define SERVER_REPLICATION_APPLYING_BATCH_WRITES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "internal/v1/command.pb.h"
#include "server/replication/applying/deduplication_table.h"
#include "server/replication/applying/key_writes.h"
#include "server/replication/applying/replica_data.h"

namespace quorate {

// For one partition's part of a transaction.
struct AtomicOptions {
  // Computes the results, except for new versions, and writes nothing.
  bool dry_run = false;
  // What other partitions have read, which counts towards the limit.
  size_t bytes_read = 0;
};

// Applies a batch: many operations in one log entry. It first reads and caches the state of the
// keys, so everything that can fail happens before anything is added to the store's write batch.
//
// It lives for one entry, on the apply loop. Errors come from the store and leave nothing written.
class BatchWrites {
 public:
  // Limits the bytes read by an atomic batch that also writes, since the deduplication table stores
  // them. This is part of the state machine: a change needs a new feature level.
  static constexpr size_t kAtomicReadBytesMax = size_t{1} << 20;
  // Limits the value bytes that a batch's touches rewrite. The largest allowed value fits.
  static constexpr size_t kTouchedBytesMax = size_t{16} << 20;

  // The result of a non-atomic batch.
  struct StepResults {
    internal::v1::AppliedResult result{};
    // The deduplication row, without its log index. It has no sequences if no step was new.
    internal::v1::RequestRow row{};
    uint64_t last_stamp = 0;
  };

  explicit BatchWrites(const ReplicaData& data) : data_(data), writes_(data) {}

  // Applies all steps, or applies none and reports why. Only in the first case has the result a
  // version.
  absl::StatusOr<internal::v1::AppliedResult> ApplyAtomic(const internal::v1::BatchCommand& batch,
                                                          uint64_t stamp,
                                                          AtomicOptions options = {});
  // Applies a non-atomic batch. Each step has its own request id, and a stamp above `last_stamp`.
  absl::StatusOr<StepResults> ApplySteps(const internal::v1::Command& command,
                                         const DeduplicationTable& deduplication,
                                         uint64_t last_stamp);

 private:
  absl::Status ReadKeys(const internal::v1::BatchCommand& batch);
  // Fills in the results of the get and check steps. `bytes` were read already.
  absl::Status ReadValues(const internal::v1::BatchCommand& batch, size_t bytes,
                          internal::v1::AppliedResult* result) const;
  // Returns whether every step is allowed, given the state before the batch.
  [[nodiscard]] bool CheckSteps(const internal::v1::BatchCommand& batch,
                                internal::v1::AppliedResult* result) const;
  // Counts the bytes that a touch would rewrite. Returns false if they exceed the limit.
  [[nodiscard]] bool ChargeTouch(const internal::v1::BatchStep& step);
  // `step` must be a write, not a get or a check.
  internal::v1::AppliedResult ApplyStep(const internal::v1::BatchStep& step, uint64_t stamp);
  // Likewise, for a dry run.
  [[nodiscard]] internal::v1::AppliedResult Preview(const internal::v1::BatchStep& step) const;

  const ReplicaData data_;
  const KeyWrites writes_;
  // The current state of the keys that the steps depend on. The views point into the command.
  std::map<std::string_view, KeyWrites::Current> keys_;
  size_t touched_bytes_ = 0;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_BATCH_WRITES_H_
