#include "server/service/batch_plan.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/condition.h"
#include "proto/error_detail.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/service/key_operation.h"
#include "server/service/validate.h"

namespace quorate {
namespace {

using kv::v1::BatchOperation;
using kv::v1::BatchRequest;

std::string PathOf(const BatchRequest& request, int position) {
  const auto* kind =
      BatchOperation::descriptor()->FindFieldByNumber(request.operations(position).kind_case());
  return fmt::format("operations[{}]{}", position, kind == nullptr ? "" : "." + kind->name());
}

absl::Status CheckOne(const BatchOperation& operation, bool atomic) {
  if (operation.kind_case() == BatchOperation::KIND_NOT_SET) {
    return InvalidField("kind", "needs one of get, put, delete, increment, touch and check");
  }
  if (auto status =
          VisitOperation(operation, [](const auto& each) { return CheckOperation(each); });
      !status.ok()) {
    return status;
  }
  const kv::v1::Condition& condition = ConditionOf(operation);
  if (!operation.keyspace().empty()) {
    return InvalidField("keyspace", "is only for the operations of a transaction");
  }
  if (operation.has_check() && !atomic) {
    return InvalidField("condition", "has no effect in a batch that is not atomic");
  }
  if (operation.has_check() && !IsConditionSet(condition)) {
    return InvalidField("condition", "is needed in a check");
  }
  return absl::OkStatus();
}

absl::Status CheckSequences(const BatchRequest& request) {
  absl::flat_hash_set<uint64_t> seen;
  for (int i = 0; i < request.operations_size(); ++i) {
    const BatchOperation& operation = request.operations(i);
    const auto invalid = [&](const std::string& why) {
      return InvalidField(fmt::format("operations[{}].sequence", i), why);
    };
    if (operation.sequence() != 0 && (request.atomic() || !IsWrite(operation))) {
      return invalid("is only for writes of a batch that is not atomic");
    }
    if (operation.sequence() != 0 && !request.header().has_request_id()) {
      return invalid("needs header.request_id");
    }
    if (request.atomic() || !IsWrite(operation) || !request.header().has_request_id()) {
      continue;
    }
    const uint64_t room =
        std::numeric_limits<uint64_t>::max() - request.header().request_id().sequence();
    if (operation.sequence() == 0 && static_cast<uint64_t>(i) > room) {
      return invalid("would exceed the largest sequence");
    }
    if (!seen.insert(SequenceOf(request, i)).second) {
      return invalid(
          fmt::format("{} is already used by another write of this batch", SequenceOf(request, i)));
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ErrorOfOperation(const BatchRequest& request, int position,
                              const absl::Status& status) {
  auto detail = DetailOf(status);
  if (!detail) {
    return status;
  }
  const std::string path = PathOf(request, position);
  detail->set_field(path + "." + detail->field());
  return MakeError(*detail, path + "." + std::string(status.message()));
}

const std::string& KeyOf(const BatchOperation& operation) {
  return *VisitOperation(operation, [](const auto& each) { return &each.key(); });
}

const kv::v1::Condition& ConditionOf(const BatchOperation& operation) {
  return operation.has_put()     ? operation.put().condition()
         : operation.has_touch() ? operation.touch().condition()
         : operation.has_check() ? operation.check().condition()
                                 : operation.delete_().condition();
}

bool IsWrite(const BatchOperation& operation) {
  return operation.kind_case() != BatchOperation::KIND_NOT_SET && !operation.has_get();
}

internal::v1::BatchStep StepOf(BatchOperation&& operation, int position,
                               const kv::v1::KeyspacePolicy& policy) {
  internal::v1::BatchStep step;
  step.set_position(static_cast<uint32_t>(position));
  if (operation.has_put()) {
    BuildCommand(operation.mutable_put(), policy, step.mutable_put());
  } else if (operation.has_delete_()) {
    BuildCommand(operation.mutable_delete_(), policy, step.mutable_delete_());
  } else if (operation.has_increment()) {
    BuildCommand(operation.mutable_increment(), policy, step.mutable_increment());
  } else if (operation.has_touch()) {
    BuildCommand(operation.mutable_touch(), policy, step.mutable_touch());
  } else if (operation.has_check()) {
    *step.mutable_check() = std::move(*operation.mutable_check());
  } else {
    step.set_get(std::move(*operation.mutable_get()->mutable_key()));
  }
  return step;
}

uint64_t SequenceOf(const BatchRequest& request, int position) {
  // A retry that omits some operations carries explicit sequence numbers.
  const uint64_t own = request.operations(position).sequence();
  return own != 0 ? own
                  : request.header().request_id().sequence() + static_cast<uint64_t>(position);
}

absl::Status CheckBatch(const BatchRequest& request, std::string_view what) {
  RETURN_IF_ERROR(CheckReadHeader(request.header()));
  RETURN_IF_ERROR(CheckWriteHeader(request.header()));
  RETURN_IF_ERROR(CheckLinearizable(request.header(), what));
  if (request.operations().empty() || request.operations_size() > kBatchOperationsMax) {
    return InvalidField("operations", fmt::format("must be 1..{}, not {}", kBatchOperationsMax,
                                                  request.operations_size()));
  }
  size_t bytes = 0;
  for (int i = 0; i < request.operations_size(); ++i) {
    if (absl::Status status = CheckOne(request.operations(i), request.atomic()); !status.ok()) {
      return ErrorOfOperation(request, i, status);
    }
    bytes += KeyOf(request.operations(i)).size() + request.operations(i).put().value().size() +
             ConditionOf(request.operations(i)).if_value().size();
  }
  if (bytes > kBatchBytesMax) {
    return InvalidField("operations",
                        fmt::format("keys and values must be at most {} bytes together, not {}",
                                    kBatchBytesMax, bytes));
  }
  return CheckSequences(request);
}

absl::Status CheckBatchIn(const BatchRequest& request, RoutingRule rule,
                          const kv::v1::KeyspacePolicy& policy) {
  const auto check = [&policy](const auto& each) { return CheckOperationIn(each, policy); };
  absl::flat_hash_set<std::string> written;
  const std::string_view first = RoutingKey(KeyOf(request.operations(0)), rule);
  for (int i = 0; i < request.operations_size(); ++i) {
    const BatchOperation& operation = request.operations(i);
    if (absl::Status status = VisitOperation(operation, check); !status.ok()) {
      return ErrorOfOperation(request, i, status);
    }
    if (!request.atomic()) {
      continue;
    }
    if (RoutingKey(KeyOf(operation), rule) != first) {
      return InvalidField(PathOf(request, i) + ".key",
                          "an atomic batch needs keys of one routing key, but this key's differs "
                          "from that of operations[0]; give them a common {hash tag}");
    }
    if (IsWrite(operation) && !operation.has_check() && !written.insert(KeyOf(operation)).second) {
      return InvalidField(PathOf(request, i) + ".key", "is written twice in an atomic batch");
    }
  }
  return absl::OkStatus();
}

void BatchStages::Add(const BatchOperation& operation, int position) {
  // The writes of a stage are one log entry and take effect in their order, so only a read behind a
  // write of its key, or a write behind a read, needs a later stage.
  size_t& stage = stage_of_[KeyOf(operation)];
  if (Reads(stage) == IsWrite(operation)) {
    ++stage;
  }
  const size_t bytes = Reads(stage) ? 0 : KeyOf(operation).size() + operation.put().value().size();
  while (stage < stages_.size() && write_bytes_[stage] != 0 &&
         write_bytes_[stage] + bytes > kWriteStageBytesMax) {
    write_bytes_[stage] = kWriteStageBytesMax;  // so that no smaller write overtakes this one
    stage += 2;
  }
  if (stages_.size() <= stage) {
    stages_.resize(stage + 1);
    write_bytes_.resize(stage + 1);
  }
  write_bytes_[stage] += bytes;
  stages_[stage].push_back(position);
}

}  // namespace quorate
