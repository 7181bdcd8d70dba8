#ifndef SERVER_REDIS_EXECUTION_EFFECTS_CHAIN_H_
#define SERVER_REDIS_EXECUTION_EFFECTS_CHAIN_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "server/redis/execution/execution.h"

namespace quorate::redis {

// A request that has run. Its response may leave once its batch has succeeded.
struct HeldResponse {
  Callback<internal::v1::ExecuteResponse> done;  // null after its deadline
  internal::v1::ExecuteResponse response{};
  MonotonicTime deadline{};
  bool is_retry = false;
  bool is_logged = false;  // its id is in the entry
};

// Requests that ran together. They have one log entry, or none if they changed nothing.
struct Batch {
  uint64_t id = 0;  // as in EffectsCommand
  bool is_logged = false;
  bool has_result_to_come = false;  // of its entry, or of the read that confirms its view
  uint64_t alive_until_us = 0;
  size_t bytes = 0;
  std::vector<HeldResponse> responses{};
  std::optional<absl::StatusOr<WriteAnswer>> result{};
};

// The batches that an executor has run ahead of the log. Each depends on all before it, so this
// answers them in order, and fails those after one that failed (docs/internals/redis.md).
//
// A PartitionExecutor owns it, and uses it on its loop. It does no I/O.
class EffectsChain {
 public:
  // Replaces the chain by one whose empty first entry was applied. No batch may be open.
  void Begin(uint64_t first_id);
  // Says that the replica may have applied what this chain does not know.
  void Lose() { is_lost_ = true; }
  // Goes on after the last batch that succeeded. No batch may be open.
  void RollBack();

  // Ids grow, and are not used again after a rollback.
  [[nodiscard]] uint64_t NextId() { return ++newest_id_; }
  void Add(Batch batch);
  // Takes the result that a batch waits for. Results may come in any order.
  void OnResult(uint64_t id, absl::StatusOr<WriteAnswer> result);
  // Fails the requests whose deadlines have passed. Their batches stay open.
  void FailOverdue(MonotonicTime now);

  [[nodiscard]] bool Contains(uint64_t id) const { return id >= first_id_ && id <= newest_id_; }
  // Returns the id of the entry that the next one follows.
  [[nodiscard]] uint64_t last_id() const { return last_id_; }
  [[nodiscard]] size_t open_batches() const { return open_.size(); }
  [[nodiscard]] size_t open_bytes() const { return open_bytes_; }
  // Nothing may be added while one of these holds.
  [[nodiscard]] bool needs_begin() const { return is_lost_; }
  [[nodiscard]] bool needs_rollback() const { return failed_id_ != kNone; }

 private:
  static constexpr uint64_t kNone = UINT64_MAX;

  void AnswerFinished();
  void Answer(Batch batch);

  std::deque<Batch> open_;
  size_t open_bytes_ = 0;
  uint64_t first_id_ = 0;
  uint64_t applied_id_ = 0;
  uint64_t last_id_ = 0;
  uint64_t newest_id_ = 0;
  uint64_t failed_id_ = kNone;       // the first entry that has failed
  uint64_t expired_through_us_ = 0;  // as of `applied_id_`
  bool is_lost_ = true;
};

// Returns whether the error says that a disk has no room.
[[nodiscard]] bool IsForLackOfSpace(const absl::Status& error);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_EXECUTION_EFFECTS_CHAIN_H_
