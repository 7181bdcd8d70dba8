#include "server/replication/raft_groups/lock_waiters.h"

#include <algorithm>
#include <utility>

#include "server/replication/applying/command_keys.h"

namespace quorate {

bool LockWaiters::Waiter::HasEnded() const {
  const std::shared_ptr<OpenRequest> alive = request.lock();
  return alive == nullptr || alive->ended();
}

void LockWaiters::Add(BlockedRequest blocked) {
  OpenRequest& request = *blocked.request;
  auto waiter = !std::exchange(request.has_waited, true)
                    ? waiters_.end()
                    : std::ranges::find_if(waiters_, [&blocked](const Waiter& each) {
                        return each.request.lock() == blocked.request;
                      });
  if (waiter == waiters_.end() && blocked.lock.index != 0 &&
      (waiters_.size() >= kWaitersMax ||
       std::ranges::count(waiters_, blocked.lock.index, &Waiter::index) >= kWaitersOfLockMax)) {
    request.Refuse(
        {.reason = kv::v1::REASON_QUEUE_FULL,
         .message =
             "too many requests wait for a snapshot, or for keys that transactions have locked",
         .retry_delay_ms = 50});
  }
  if (request.ended()) {
    return;
  }
  if (waiter == waiters_.end()) {
    waiter = waiters_.insert(waiters_.end(), {.request = blocked.request});
  }
  waiter->waits = true;
  waiter->index = blocked.lock.index;
  if (blocked.lock.index != 0) {
    waiter->keys.insert(std::move(blocked.lock.key));
    waiter->began_us = std::min(waiter->began_us, blocked.lock.began_us);
  }
  if (const auto* const write = dynamic_cast<const WriteRequest*>(&request);
      write != nullptr && write->command().has_transaction()) {
    waiter->began_us = std::min(waiter->began_us, write->command().transaction().began_us());
  }
  deadlines_->Add(std::move(blocked.request));
}

std::vector<std::shared_ptr<OpenRequest>> LockWaiters::TakeReady(
    absl::FunctionRef<bool(uint64_t index)> is_locked) {
  std::erase_if(waiters_, std::mem_fn(&Waiter::HasEnded));
  std::vector<std::shared_ptr<OpenRequest>> ready;
  std::set<uint64_t> held;
  for (Waiter& waiter : waiters_) {
    if (!waiter.waits || held.contains(waiter.index)) {
      continue;
    }
    if (is_locked(waiter.index)) {
      held.insert(waiter.index);
    } else {
      waiter.waits = false;
      deadlines_->Remove(*ready.emplace_back(waiter.request));
    }
  }
  return ready;
}

bool LockWaiters::HoldsBack(const WriteRequest& write) const {
  const internal::v1::Command& command = write.command();
  if (command.transaction().kind() != internal::v1::TransactionCommand::KIND_PREPARE ||
      write.has_waited) {
    return false;
  }
  return std::ranges::any_of(waiters_, [&command](const Waiter& waiter) {
    const auto is_reserved = [&waiter](const auto& step) {
      return waiter.keys.contains(KeyOfStep(step));
    };
    return command.transaction().began_us() >= waiter.began_us &&
           std::ranges::any_of(command.batch().steps(), is_reserved) && !waiter.HasEnded();
  });
}

void LockWaiters::RefuseAll(const Refusal& refusal) {
  for (const std::shared_ptr<OpenRequest>& request : TakeReady([](uint64_t) { return false; })) {
    request->Refuse(refusal);
  }
}

}  // namespace quorate
