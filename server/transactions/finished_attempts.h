#ifndef SERVER_TRANSACTIONS_FINISHED_ATTEMPTS_H_
#define SERVER_TRANSACTIONS_FINISHED_ATTEMPTS_H_

#include <chrono>
#include <map>
#include <vector>

#include "server/service/forwarding/partition_client.h"

namespace quorate {

// Holds the attempts whose commit records are no longer needed. The primary's next commit deletes
// those, which saves a log entry for each. If none comes soon, they are released singly.
//
// A TransactionCoordinator owns it and uses it on the control loop.
class FinishedAttempts {
 public:
  // This is well below TransactionRecovery::kFinishAfter, which would resolve them again.
  static constexpr Duration kReleaseAfter = std::chrono::milliseconds(250);

  // The pointers must outlive it.
  FinishedAttempts(const Clock* clock, Executor* control, PartitionClient* partition_client)
      : clock_(clock), partition_client_(partition_client), scope_(control) {}

  void Add(internal::v1::AttemptId attempt);
  // The caller must add them again if its commit is not applied.
  [[nodiscard]] std::vector<internal::v1::AttemptId> Take(GroupId primary);

 private:
  struct Waiting {
    std::vector<internal::v1::AttemptId> attempts{};
    MonotonicTime due{};  // of the first
  };

  // Runs as long as `waiting_` has the group.
  Coroutine<> ReleaseWhenDue(GroupId primary);

  const Clock* const clock_;
  PartitionClient* const partition_client_;
  std::map<GroupId, Waiting> waiting_;
  CoroutineScope scope_;
};

}  // namespace quorate

#endif  // SERVER_TRANSACTIONS_FINISHED_ATTEMPTS_H_
