#ifndef SERVER_TRANSACTIONS_TRANSACTION_COORDINATOR_H_
#define SERVER_TRANSACTIONS_TRANSACTION_COORDINATOR_H_

#include <cstdint>
#include <memory>
#include <set>

#include "common/random.h"
#include "server/runtime/metrics.h"
#include "server/service/transaction_plan.h"
#include "server/transactions/finished_attempts.h"
#include "server/transactions/transaction_parts.h"
#include "server/transactions/transaction_queue.h"

namespace quorate {

// Runs two-phase commit for the transactions whose primary this node leads: it prepares the other
// partitions, commits in the primary, and resolves the others (docs/internals/transactions.md). It
// stores nothing itself. What it leaves unfinished, a TransactionRecovery finishes.
//
// Transactions owns it. Run may be called on any thread; all else runs on the control loop.
class TransactionCoordinator final : public TransactionRunner {
 public:
  // `nonce` must differ at each start.
  TransactionCoordinator(const TransactionParts& parts, uint64_t nonce);

  void Run(TransactionPlan plan, MonotonicTime deadline, Callback<WriteAnswer> done) override;

  // Returns whether the attempt may still propose its commit. Once it is false, it stays so.
  [[nodiscard]] bool Decides(const internal::v1::AttemptId& attempt) const {
    return deciding_.contains(attempt.number());
  }

 private:
  struct Call;
  struct Attempt;

  // Makes attempts until one is decided or time runs out, and answers.
  Coroutine<> Coordinate(std::shared_ptr<Call> call);
  // Queues the call where it would overtake one that has met a lock. Waits at most until `until`.
  Coroutine<> AwaitTurn(std::shared_ptr<Call> call, MonotonicTime until);
  void Answer(Call* call, absl::StatusOr<WriteAnswer> answer);
  // Fails if a keyspace was dropped. Sets Keyspace.decides_for_others first if the call needs it.
  Coroutine<> AwaitKeyspaces(const Call* call);
  // Returns the term in which this node leads the primary, or why the transaction cannot run here.
  Coroutine<uint64_t> TermOf(const Call* call);
  Coroutine<WriteAnswer> Try(Call* call, uint64_t term);
  Coroutine<> Prepare(Attempt* attempt, size_t part);
  Coroutine<WriteAnswer> Commit(Attempt* attempt);
  // Repeats the step until the call's time is up. Adds the new versions to `result`, unless null.
  Coroutine<> Resolve(Call* call, internal::v1::AttemptId attempt,
                      const TransactionPlan::Part* part, internal::v1::AppliedResult* result);
  // For a retry: resolves all that the primary has committed in the call's partitions.
  Coroutine<> ResolveEarlier(Call* call);
  // Returns TransactionCommand.began_us.
  [[nodiscard]] uint64_t BeganUs(const TransactionPlan& plan);

  const TransactionParts parts_;
  Counter& commits_;
  Counter& refusals_;
  Counter& failures_;
  Counter& conflicts_;
  SeededRandom random_;
  uint64_t last_number_;
  std::set<uint64_t> deciding_;  // admission control limits how many
  TransactionQueue queue_;
  FinishedAttempts finished_;
  CoroutineScope scope_;
};

}  // namespace quorate

#endif  // SERVER_TRANSACTIONS_TRANSACTION_COORDINATOR_H_
