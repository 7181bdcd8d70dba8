// ClientCore: the call that sends a transaction's steps.
#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/src/batch/batch_call.h"
#include "client/src/batch/partition_batch.h"
#include "client/src/calls/call.h"
#include "client/src/client_core.h"
#include "client/src/convert.h"
#include "client/src/transport/node_error.h"
#include "common/api_limits.h"
#include "fmt/format.h"
#include "proto/error_detail.h"

namespace quorate::client {
namespace {

static_assert(kTransactionStepsMax == kTransactionOperationsMax);

TransactionResult FailedTransaction(size_t steps, const Result& why) {
  return {RefusedBatch(steps, why)};
}

absl::Status CheckSteps(const std::vector<TransactionStep>& steps) {
  if (steps.size() > kTransactionStepsMax) {
    return InvalidField("operations",
                        fmt::format("must be 1 to {}, not {}", kTransactionStepsMax, steps.size()));
  }
  BatchOperations operations;
  for (const TransactionStep& step : steps) {
    operations.Add(step.operation);
  }
  return CheckBatch(operations, {.atomic = true});
}

TransactionResult TransactionResultOf(const OperationResult& ended, size_t steps,
                                      kv::v1::BatchResponse response) {
  auto whole = ResultOf<Result>(ended);
  if (whole.ok() && static_cast<size_t>(response.results_size()) != steps) {
    whole = {.status = absl::InternalError("the node returned the wrong number of results"),
             .outcome = Outcome::kUnknown,
             .reason = Reason::kInternal};
  }
  TransactionResult result = FailedTransaction(steps, whole);
  result.request_id = ended.request_id;
  if (const auto detail = DetailOf(whole.status);
      detail && detail->has_operation() && detail->operation() < steps) {
    result.failed_step = detail->operation();
    result.operations[detail->operation()].current_version = ended.current_version;
    result.operations[detail->operation()].current_value = ended.current_value;
  }
  for (size_t i = 0; i < steps; ++i) {
    BatchOperationResult& to = result.operations[i];
    if (whole.ok()) {
      kv::v1::BatchResult& from = *response.mutable_results(static_cast<int>(i));
      if (const absl::Status absent = StatusOfAnswer(from); !absent.ok()) {
        static_cast<Result&>(to) = Refused<Result>(absent);
      }
      Fill(std::move(from), &to);
    } else if (result.failed_step && i != *result.failed_step) {
      static_cast<Result&>(to) = Refused<Result>(
          MakeError(kv::v1::REASON_BATCH_NOT_APPLIED, kv::v1::OUTCOME_NOT_DONE,
                    "another step could not be done, so nothing of the transaction was applied"));
    }
    to.receipt = whole.ok() ? ReceiptOf(response.header().receipt()) : ended.receipt;
  }
  return result;
}

// Looks up the other keyspaces of a transaction and then sends it. A node's "no such keyspace"
// would not tell one that is missing from one that this node has not heard of yet.
struct TransactCall {
  std::shared_ptr<CoreParts> parts;
  OperationSpec spec;
  kv::v1::TransactRequest request;
  std::set<std::string> keyspaces;
  Handler<TransactionResult> handler;

  void Send() && {
    const auto steps = static_cast<size_t>(request.operations_size());
    StartCall(
        parts, std::move(spec), std::move(request),
        [parts = parts, steps, keyspaces = std::move(keyspaces), handler = std::move(handler)](
            const OperationResult& ended, kv::v1::BatchResponse response) mutable {
          if (ended.reason == Reason::kKeyspaceNotFound) {
            for (const std::string& name : keyspaces) {  // so that the next call fails at once
              parts->refresher->Refresh(name, MonotonicTime::max(), [](const auto&) {});
            }
          }
          handler(TransactionResultOf(ended, steps, std::move(response)));
        });
  }

  static void Continue(TransactCall call) {
    Route route;
    const auto unknown = std::ranges::find_if(call.keyspaces, [&](const std::string& name) {
      return call.parts->router->FindKeyspace(name, 0, &route) != Router::Lookup::kFound;
    });
    if (unknown == call.keyspaces.end()) {
      std::move(call).Send();
      return;
    }
    OperationSpec lookup;
    lookup.scope = Scope::kKeyspace;
    lookup.keyspace = call.keyspaces.extract(unknown).value();
    lookup.deadline = call.spec.deadline;
    const std::shared_ptr<CoreParts> parts = call.parts;
    StartLookup(parts, std::move(lookup), [call = std::move(call)](Result found) mutable {
      if (found.ok()) {
        Continue(std::move(call));
        return;
      }
      found.outcome = call.spec.repeats ? Outcome::kUnknown : Outcome::kNotDone;
      TransactionResult result =
          FailedTransaction(static_cast<size_t>(call.request.operations_size()), found);
      result.request_id = call.spec.request_id;
      call.handler(std::move(result));
    });
  }
};

}  // namespace

void ClientCore::Transact(const std::vector<TransactionStep>& steps,
                          const TransactionOptions& options, Handler<TransactionResult> handler) {
  if (const absl::Status valid = CheckSteps(steps); !valid.ok()) {
    handler(FailedTransaction(steps.size(), Refused<Result>(valid)));
    return;
  }
  TransactCall call{parts_, {}, {}, {}, std::move(handler)};
  OperationSpec& spec = call.spec;
  spec.scope = Scope::kPartition;
  spec.keyspace = steps.front().keyspace;
  spec.routing = steps.front().operation.key;
  spec.deadline = DeadlineAfter(options.timeout);
  call.request.mutable_header()->set_keyspace(spec.keyspace);
  for (const TransactionStep& step : steps) {
    kv::v1::BatchOperation* const operation = call.request.add_operations();
    ToWire(step.operation, operation);
    spec.bytes += step.operation.bytes();
    if (step.keyspace != spec.keyspace) {
      operation->set_keyspace(step.keyspace);
      call.keyspaces.insert(step.keyspace);
    }
  }
  spec.write = spec.named = PermissionForTransact(call.request) != Permission::kRead;
  if (spec.write) {
    spec.request_id = options.request_id;
    spec.repeats = options.request_id.has_value();
  }
  TransactCall::Continue(std::move(call));
}

}  // namespace quorate::client
