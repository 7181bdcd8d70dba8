// Batches: many operations in one log entry.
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

// Applies one batch. All that can fail is done before anything goes into the store's batch: first
// what the steps have to know of their keys is read. From then on it is kept here.
//
// Lives for one entry, on the apply loop. Errors are the store's: nothing was written.
class BatchWrites {
 public:
  // What the gets of an atomic batch that also writes may meet in all: they are remembered. Part of
  // the state machine; a change needs a new feature level.
  static constexpr size_t kAtomicReadBytesMax = size_t{1} << 20;
  // What the touches of a batch may write anew: they name only keys. The largest value fits.
  static constexpr size_t kTouchedBytesMax = size_t{16} << 20;

  // What became of steps that are writes of their own.
  struct Separate {
    internal::v1::AppliedResult result{};
    // To be remembered, but for its place in the log. Without sequences: nothing new was written.
    internal::v1::RequestRow row{};
    uint64_t last_stamp = 0;
  };

  explicit BatchWrites(const ReplicaData& data) : data_(data), writes_(data) {}

  // All of an atomic batch, or nothing and the reasons.
  absl::StatusOr<internal::v1::AppliedResult> ApplyAtomic(const internal::v1::BatchCommand& batch,
                                                          uint64_t stamp);
  // Any other: each step has a request id and a stamp of its own. `last_stamp`: given before.
  absl::StatusOr<Separate> ApplySteps(const internal::v1::Command& command,
                                      const DeduplicationTable& memory, uint64_t last_stamp);

 private:
  absl::Status ReadKeys(const internal::v1::BatchCommand& batch);
  // Reads what the gets and checks ask for into their steps.
  absl::Status ReadValues(const internal::v1::BatchCommand& batch,
                          internal::v1::AppliedResult* result) const;
  // Judges every step on the state before the batch. True: all can be done.
  [[nodiscard]] bool Judge(const internal::v1::BatchCommand& batch,
                           internal::v1::AppliedResult* result) const;
  // Counts what a touch would write now. False: that is too much.
  [[nodiscard]] bool HasRoomFor(const internal::v1::BatchStep& step);
  // Not of a get, nor of a check.
  internal::v1::AppliedResult ApplyStep(const internal::v1::BatchStep& step, uint64_t stamp);

  const ReplicaData data_;
  const KeyWrites writes_;
  // Of the keys of steps that have to know something. Rests on the command.
  std::map<std::string_view, KeyWrites::Current> keys_;
  size_t touched_bytes_ = 0;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_BATCH_WRITES_H_
