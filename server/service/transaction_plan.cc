#include "server/service/transaction_plan.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "common/routing_key.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "proto/feature_level.h"
#include "proto/key_value_methods.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/replication/applying/request.h"
#include "server/replication/applying/request_digest.h"
#include "server/service/batch_plan.h"
#include "server/service/batch_result.h"
#include "server/service/key_operation.h"
#include "server/service/routing.h"

namespace quorate {
namespace {

// Returns the atomic batch with the same operations, so that the rules for those apply.
absl::StatusOr<kv::v1::BatchRequest> CheckedAsBatch(const kv::v1::TransactRequest& request) {
  if (request.operations().empty() || request.operations_size() > kTransactionOperationsMax) {
    return InvalidField(
        "operations",
        fmt::format("must be 1..{}, not {}", kTransactionOperationsMax, request.operations_size()));
  }
  kv::v1::BatchRequest batch;
  *batch.mutable_header() = request.header();
  batch.mutable_header()->set_keyspace(KeyspaceOf(request, request.operations(0)));
  batch.set_atomic(true);
  *batch.mutable_operations() = request.operations();
  for (int i = 0; i < request.operations_size(); ++i) {
    RETURN_IF_ERROR(CheckKeyspaceName(fmt::format("operations[{}].keyspace", i),
                                      KeyspaceOf(request, request.operations(i))));
    batch.mutable_operations(i)->clear_keyspace();
  }
  RETURN_IF_ERROR(CheckBatch(batch, "transactions"));
  return batch;
}

absl::Status CheckInKeyspace(const kv::v1::BatchRequest& batch, int position,
                             const kv::v1::Keyspace& keyspace) {
  if (IsRedis(keyspace.policy())) {
    return RequireNative(fmt::format("operations[{}].keyspace", position), keyspace);
  }
  if (IsQuorum(keyspace)) {
    return MakeError(
        kv::v1::REASON_NEEDS_RAFT, kv::v1::OUTCOME_NOT_DONE,
        fmt::format("operations[{}]: {} has replication = quorum, whose replicas share "
                    "no log in which to lock a key; transactions need replication = raft",
                    position, keyspace.name()));
  }
  const kv::v1::BatchOperation& operation = batch.operations(position);
  absl::Status status = VisitOperation(operation, [&keyspace](const auto& each) {
    return CheckOperationIn(each, keyspace.policy());
  });
  if (!operation.put().context().empty() || !operation.delete_().context().empty()) {
    status = InvalidField("context", "is for keyspaces with replication = quorum");
  }
  return ErrorOfOperation(batch, position, status);
}

TransactionPlan::Part& PartOf(const kv::v1::Keyspace& keyspace, std::string_view key,
                              TransactionPlan* plan) {
  const uint32_t partition =
      PartitionOfKey(key, RoutingRuleOf(keyspace), keyspace.policy().partitions());
  const GroupId group(keyspace.partitions(static_cast<int>(partition)).group_id());
  const auto found = std::ranges::find(plan->parts, group, &TransactionPlan::Part::group);
  if (found != plan->parts.end()) {
    return *found;
  }
  plan->parts.push_back({.group = group});
  plan->parts.back().batch.set_atomic(true);
  return plan->parts.back();
}

}  // namespace

absl::StatusOr<TransactionPlan> PlanTransaction(const ClusterView& view,
                                                const kv::v1::TransactRequest& request) {
  ASSIGN_OR_RETURN(auto batch, CheckedAsBatch(request));
  TransactionPlan plan;
  std::map<std::pair<GroupId, std::string_view>, int> written;
  bool has_data_elsewhere = false;
  for (int i = 0; i < request.operations_size(); ++i) {
    const kv::v1::BatchOperation& operation = request.operations(i);
    const auto keyspace = RequireKeyspace(view, KeyspaceOf(request, operation));
    RETURN_IF_ERROR(keyspace.ok() ? CheckInKeyspace(batch, i, **keyspace) : keyspace.status());
    TransactionPlan::Part& part = PartOf(**keyspace, KeyOf(operation), &plan);
    if (PermissionForStep(operation) != Permission::kRead) {
      const auto [first, is_new] = written.try_emplace({part.group, KeyOf(operation)}, i);
      if (!is_new) {
        const std::string why = fmt::format(
            "is written twice in a transaction, first by operations[{}]", first->second);
        return ErrorOfOperation(batch, i, InvalidField("key", why));
      }
      plan.writes = part.writes = true;
    }
    // A get leaves its value in the answer that the primary keeps.
    has_data_elsewhere |=
        (*keyspace)->name() != batch.header().keyspace() &&
        (operation.has_get() || PermissionForStep(operation) != Permission::kRead);
    plan.gets.push_back(operation.has_get());
    *part.batch.add_steps() =
        StepOf(std::move(*batch.mutable_operations(i)), i, (*keyspace)->policy());
  }
  plan.decides_for_others = plan.writes && has_data_elsewhere;
  if (plan.writes && request.header().has_request_id()) {
    plan.request_id = request.header().request_id();
  }
  if (plan.request_id && view.feature_level() >= kRequestDigestsFrom) {
    for (const TransactionPlan::Part& part : plan.parts) {
      plan.request_digest = AddToDigest(plan.request_digest, part.batch);
    }
  }
  return plan;
}

absl::StatusOr<std::vector<kv::v1::BatchResult>> TransactionResults(const std::vector<bool>& gets,
                                                                    WriteAnswer answer) {
  if (answer.result.answer_too_large()) {
    return AnswerTooLarge();
  }
  auto& steps = *answer.result.mutable_steps();
  if (static_cast<size_t>(steps.size()) != gets.size()) {
    return RequestIdReused();
  }
  std::vector<kv::v1::BatchResult> results;
  for (internal::v1::AppliedResult& step : steps) {
    if (const absl::Status refused = RefusalOf(step); !refused.ok()) {
      kv::v1::ErrorDetail detail = DetailOf(refused).value_or(kv::v1::ErrorDetail());
      detail.set_operation(static_cast<uint32_t>(results.size()));
      return MakeError(detail, fmt::format("operations[{}]: {}; nothing was applied",
                                           results.size(), std::string(refused.message())));
    }
    results.push_back(StepResult(std::move(step), gets[results.size()], answer));
    results.back().clear_receipt();  // the position is the primary's
  }
  return results;
}

}  // namespace quorate
