#ifndef SERVER_REPLICATION_RAFT_GROUPS_LOCK_WAITERS_H_
#define SERVER_REPLICATION_RAFT_GROUPS_LOCK_WAITERS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "server/replication/applying/apply_work.h"
#include "server/replication/applying/deadline_queue.h"

namespace quorate {

// Holds a leader's requests that wait for keys which transactions have locked, in order of arrival.
// Until such a request ends, it reserves those keys against younger transactions, which could
// otherwise take turns at them for ever. Nothing here is replicated, and only fairness depends on
// it.
//
// The Group owns it and uses it on its thread. The worker's DeadlineQueue owns a waiting request.
class LockWaiters {
 public:
  static constexpr size_t kWaitersMax = 8192;
  // The limit per lock, so that one stuck lock cannot take every slot.
  static constexpr ptrdiff_t kWaitersOfLockMax = 1024;

  explicit LockWaiters(DeadlineQueue* deadlines) : deadlines_(deadlines) {}

  // Makes the request wait, or refuses it if too many do.
  void Add(BlockedRequest blocked);
  // Returns the requests whose locks are gone. The caller must start them again.
  [[nodiscard]] std::vector<std::shared_ptr<OpenRequest>> TakeReady(
      absl::FunctionRef<bool(uint64_t index)> is_locked);
  // Returns whether the write is a new prepare of a key that is reserved against it.
  [[nodiscard]] bool HoldsBack(const WriteRequest& write) const;
  void RefuseAll(const Refusal& refusal);

 private:
  struct Waiter {
    std::weak_ptr<OpenRequest> request;
    bool waits = false;  // else it is being tried again
    uint64_t index = 0;  // of the lock that it waits for
    std::set<std::string, std::less<>> keys{};
    // Only transactions that began before this may overtake it. There are finitely many.
    uint64_t began_us = UINT64_MAX;

    [[nodiscard]] bool HasEnded() const;
  };

  DeadlineQueue* const deadlines_;
  std::vector<Waiter> waiters_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_LOCK_WAITERS_H_
