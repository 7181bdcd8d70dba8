#ifndef SERVER_REPLICATION_RAFT_GROUPS_INFLIGHT_WRITES_H_
#define SERVER_REPLICATION_RAFT_GROUPS_INFLIGHT_WRITES_H_

#include <cstddef>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "raft/types.h"
#include "server/replication/applying/deadline_queue.h"
#include "server/replication/applying/request.h"

namespace quorate {

// Tracks the writes that a replica has proposed and not yet answered. A committed write moves to
// the apply loop, which answers it. If the replica can no longer learn a write's fate, the write
// fails with an unknown outcome.
//
// The Group owns it and uses it on its thread. A write stays in the worker's DeadlineQueue until it
// is answered.
class InflightWrites {
 public:
  explicit InflightWrites(DeadlineQueue* deadlines) : deadlines_(deadlines) {}

  [[nodiscard]] bool HasGathered() const { return !gathered_.empty(); }
  // Counts unfinished writes, including those gathered and those handed to the apply loop.
  [[nodiscard]] size_t size() const { return open_ + gathered_.size(); }

  // Gathers the writes of the next entry, within one turn. Returns false if `write` cannot share
  // the entry with those before it (WriteRequest::Absorb).
  [[nodiscard]] bool Gather(const std::shared_ptr<WriteRequest>& write);
  [[nodiscard]] std::vector<std::shared_ptr<WriteRequest>> TakeGathered() {
    return std::exchange(gathered_, {});
  }
  // Writes must be added in the order of their proposals.
  void Add(std::shared_ptr<WriteRequest> write);
  // Records in the writes' traces that the local log is durable up to `last`.
  void MarkDurable(raft::LogIndex last, MonotonicTime now);
  // Takes the writes that belong to `entries`, which must be the next to apply and not empty. Fails
  // any write whose entry another leader has overwritten.
  [[nodiscard]] std::vector<std::shared_ptr<WriteRequest>> TakeCommitted(
      const std::vector<raft::Entry>& entries, MonotonicTime now);
  // Call this when a write from TakeCommitted has ended.
  void Finish(OpenRequest& write);
  // `led` is the term in which this replica leads, or zero. Writes from other terms fail with an
  // unknown outcome, since the next leader may still commit them.
  void OnRoleChanged(raft::Term led);
  void RefuseAll(const Refusal& refusal);

 private:
  void RefuseFirst(const Refusal& refusal);

  DeadlineQueue* const deadlines_;
  size_t open_ = 0;
  std::vector<std::shared_ptr<WriteRequest>> gathered_;
  std::deque<std::shared_ptr<WriteRequest>> proposed_;  // not yet committed, by index
  raft::LogIndex marked_durable_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_INFLIGHT_WRITES_H_
