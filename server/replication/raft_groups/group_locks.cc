// The method of Group for requests that meet the locks of transactions.
#include <memory>
#include <utility>
#include <vector>

#include "server/replication/raft_groups/group.h"

namespace quorate {

void Group::AwaitLocks(std::vector<BlockedRequest> blocked, MonotonicTime now) {
  for (BlockedRequest& each : blocked) {
    lock_waiters_.Add(std::move(each));
  }
  // The apply loop publishes a release before its notice, so no request misses both. A former
  // leader starts all requests, to refuse them.
  const auto is_locked = [this](uint64_t index) {
    return IsLeader() && context_->transactions.Has(spec_.group, index);
  };
  for (const std::shared_ptr<OpenRequest>& request : lock_waiters_.TakeReady(is_locked)) {
    request->is_write() ? Write(std::static_pointer_cast<WriteRequest>(request), now)
                        : Read(std::static_pointer_cast<ReadRequest>(request), now);
  }
}

}  // namespace quorate
