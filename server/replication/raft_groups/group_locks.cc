// The methods of Group for requests that may have to wait for a transaction or a snapshot.
#include <memory>
#include <utility>
#include <vector>

#include "server/replication/raft_groups/group.h"

namespace quorate {
namespace {

// Writes wait for a WritePause as for a lock with this log index.
constexpr uint64_t kPauseIndex = UINT64_MAX;

}  // namespace

void Group::Write(std::shared_ptr<WriteRequest> request, MonotonicTime now) {
  node_.Wake(now);  // a follower too: whoever asks it may have found the leader dead
  CountRecentValues(*request, now);
  if (const auto refusal = WhyNotWritten(*request)) {
    request->Refuse(*refusal);
    return;
  }
  const internal::v1::Command& command = request->command();
  const bool pauses = command.has_pause();
  pause_.Take(command.copy(), now);
  if (pauses) {
    pause_.Take(command.pause(), now);
  } else if (pause_.RefusesPrepares(now) &&
             command.transaction().kind() == internal::v1::TransactionCommand::KIND_PREPARE) {
    request->Refuse(
        {.reason = kv::v1::REASON_CONFLICT,
         .message = "a snapshot is being taken, or the keyspace is about to get new partitions"});
    return;
  } else if (pause_.HoldsWrites()) {
    lock_waiters_.Add({.request = std::move(request), .lock = {.key = "", .index = kPauseIndex}});
    return;
  }
  while (!writes_.Gather(request)) {
    ProposeGathered(now);
  }
  if (pauses) {
    AwaitLocks({}, now);  // after a release they need not wait for its commit, only follow it
  }
}

void Group::AwaitLocks(std::vector<BlockedRequest> blocked, MonotonicTime now) {
  for (BlockedRequest& each : blocked) {
    lock_waiters_.Add(std::move(each));
  }
  // The apply loop publishes a release before its notice, so no request misses both. A former
  // leader starts all requests, to refuse them.
  const auto is_locked = [this](uint64_t index) {
    return IsLeader() && (index == kPauseIndex ? pause_.HoldsWrites()
                                               : context_->transactions.Has(spec_.group, index));
  };
  for (const std::shared_ptr<OpenRequest>& request : lock_waiters_.TakeReady(is_locked)) {
    request->is_write() ? Write(std::static_pointer_cast<WriteRequest>(request), now)
                        : Read(std::static_pointer_cast<ReadRequest>(request), now);
  }
}

}  // namespace quorate
