// Writes that a replica has proposed and that have no answer yet.
#ifndef SERVER_REPLICATION_RAFT_GROUPS_INFLIGHT_WRITES_H_
#define SERVER_REPLICATION_RAFT_GROUPS_INFLIGHT_WRITES_H_

#include <cstddef>
#include <deque>
#include <memory>
#include <vector>

#include "raft/types.h"
#include "server/replication/applying/deadline_queue.h"
#include "server/replication/applying/request.h"

namespace quorate {

// A write is here until its entry is committed and goes to the apply loop, which answers; or until
// this replica cannot know any more what becomes of it, and the answer is that it may have
// happened.
//
// Owned by Group, which proposes; same thread. A write that enters is in the worker's deadlines
// until it is answered.
class InflightWrites {
 public:
  explicit InflightWrites(DeadlineQueue* deadlines) : deadlines_(deadlines) {}

  // Proposed and not finished, wherever they are.
  [[nodiscard]] size_t size() const { return open_; }

  // Just proposed, behind all others.
  void Add(std::shared_ptr<WriteRequest> write);
  // This node's own log holds entries up to `last`: for the write's trace.
  void MarkDurable(raft::LogIndex last, MonotonicTime now);
  // Those that `entries` are of, for the apply loop; not empty, and next to be applied. Whose place
  // another leader's entry has taken is refused.
  [[nodiscard]] std::vector<std::shared_ptr<WriteRequest>> TakeCommitted(
      const std::vector<raft::Entry>& entries, MonotonicTime now);
  // One that was taken has ended.
  void Finish(OpenRequest& write);
  // This replica leads in the term `led`; zero: it does not. What it proposed in an earlier one may
  // still be committed by its successor, or not.
  void OnRoleChanged(raft::Term led);
  void RefuseAll(const Refusal& refusal);

 private:
  void RefuseFirst(const Refusal& refusal);

  DeadlineQueue* const deadlines_;
  size_t open_ = 0;
  std::deque<std::shared_ptr<WriteRequest>> proposed_;  // not yet committed, by index
  raft::LogIndex marked_durable_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_INFLIGHT_WRITES_H_
