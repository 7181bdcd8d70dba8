// Pure functions that validate a transaction, split it by partition, and build its results.
#ifndef SERVER_SERVICE_TRANSACTION_PLAN_H_
#define SERVER_SERVICE_TRANSACTION_PLAN_H_

#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "common/api_limits.h"
#include "common/callback.h"
#include "internal/v1/command.pb.h"
#include "kv/v1/key_value.pb.h"
#include "server/cluster/state/cluster_view.h"
#include "server/replication/replica_answers.h"

namespace quorate {

// A valid transaction.
struct TransactionPlan {
  // The operations in one partition.
  struct Part {
    GroupId group;
    internal::v1::BatchCommand batch{};
    bool writes = false;
  };

  std::vector<Part> parts;  // the first is the primary
  std::vector<bool> gets;   // for each operation
  bool writes = false;
  bool decides_for_others = false;                // the primary's keyspace needs that mark
  std::optional<kv::v1::RequestId> request_id{};  // unset unless it writes
  uint32_t request_digest = 0;                    // of all parts; see request_digest.h
};

// Checks all limits, and that each keyspace exists and is replicated by Raft.
[[nodiscard]] absl::StatusOr<TransactionPlan> PlanTransaction(
    const ClusterView& view, const kv::v1::TransactRequest& request);

// Returns a result for each operation, or the error of the first that could not be applied.
[[nodiscard]] absl::StatusOr<std::vector<kv::v1::BatchResult>> TransactionResults(
    const std::vector<bool>& gets, WriteAnswer answer);

// Runs transactions whose primary this node leads. Thread-safe.
class TransactionRunner {
 public:
  virtual ~TransactionRunner() = default;
  // `done` is called once, by the deadline, with the answer to the commit: a step for each
  // operation. Errors are as for ReplicaHost::Write.
  virtual void Run(TransactionPlan plan, MonotonicTime deadline, Callback<WriteAnswer> done) = 0;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_TRANSACTION_PLAN_H_
