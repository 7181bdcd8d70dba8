#include "server/transactions/finished_attempts.h"

#include <utility>

namespace quorate {

using internal::v1::AttemptId;

void FinishedAttempts::Add(AttemptId attempt) {
  const GroupId primary(attempt.primary_group());
  const auto [entry, is_new] = waiting_.try_emplace(primary);
  Waiting& waiting = entry->second;
  if (waiting.attempts.empty()) {
    waiting.due = clock_->Now() + kReleaseAfter;
  }
  waiting.attempts.push_back(std::move(attempt));
  if (is_new) {
    scope_.Spawn(ReleaseWhenDue(primary));
  }
}

std::vector<AttemptId> FinishedAttempts::Take(GroupId primary) {
  const auto found = waiting_.find(primary);
  return found == waiting_.end() ? std::vector<AttemptId>()
                                 : std::exchange(found->second.attempts, {});
}

Coroutine<> FinishedAttempts::ReleaseWhenDue(GroupId primary) {
  const Waiting& waiting = waiting_.at(primary);
  while (clock_->Now() < waiting.due) {
    co_await SleepUntil(waiting.due);
  }
  for (AttemptId& attempt : Take(primary)) {
    scope_.Spawn(partition_client_->Finish(primary, internal::v1::TransactionCommand::KIND_RELEASE,
                                           std::move(attempt)));
  }
  waiting_.erase(primary);
  co_return absl::OkStatus();
}

}  // namespace quorate
