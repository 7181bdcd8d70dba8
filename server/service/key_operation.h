// The one validator and command builder for operations on a key. `Operation` is a single request,
// such as PutRequest, or the matching part of a batch, such as BatchPut: their fields have the same
// names. All functions are pure, and report errors as validate.h does.
#ifndef SERVER_SERVICE_KEY_OPERATION_H_
#define SERVER_SERVICE_KEY_OPERATION_H_

#include <concepts>
#include <type_traits>
#include <utility>

#include "server/cluster/state/keyspace_policy.h"
#include "server/service/validate.h"

namespace quorate {

template <class Operation, class... Kinds>
concept OperationAmong = (std::same_as<Operation, Kinds> || ...);

// Returns `visit(part)` for the part of the batch operation that is set, or else for an empty get.
template <class Visit>
decltype(auto) VisitOperation(const kv::v1::BatchOperation& operation, Visit visit) {
  return operation.has_put()         ? visit(operation.put())
         : operation.has_delete_()   ? visit(operation.delete_())
         : operation.has_increment() ? visit(operation.increment())
         : operation.has_touch()     ? visit(operation.touch())
         : operation.has_check()     ? visit(operation.check())
                                     : visit(operation.get());
}

// Checks what does not depend on the keyspace.
template <class Operation>
[[nodiscard]] absl::Status CheckOperation(const Operation& operation) {
  absl::Status status = CheckKey(operation.key());
  if constexpr (OperationAmong<Operation, kv::v1::PutRequest, kv::v1::BatchPut,
                               kv::v1::BatchCheck>) {
    status.Update(CheckCondition(operation.condition()));
  } else if constexpr (requires { operation.condition(); }) {
    status.Update(CheckDeleteCondition(operation.condition()));
  }
  return status;
}

// Checks the value and the ttl against the keyspace's policy.
template <class Operation>
[[nodiscard]] absl::Status CheckOperationIn(const Operation& operation,
                                            const kv::v1::KeyspacePolicy& policy) {
  absl::Status status;
  if constexpr (requires { operation.value(); }) {
    status = CheckValue(operation.value(), policy);
  }
  if constexpr (requires { operation.ttl_ms(); }) {
    status.Update(CheckTtl("ttl_ms", operation.ttl_ms(), policy));
  }
  if constexpr (OperationAmong<Operation, kv::v1::TouchRequest, kv::v1::BatchTouch>) {
    status.Update(CheckTouchTtl(operation.has_ttl_ms(), policy));
  }
  return status;
}

// Fills the log command for a write, such as a PutCommand. Unless the operation is const, its key
// and value are moved out of it.
template <class Operation, class Command>
void BuildCommand(Operation* operation, const kv::v1::KeyspacePolicy& policy, Command* command) {
  if constexpr (std::is_const_v<Operation>) {
    command->set_key(operation->key());
  } else {
    command->set_key(std::move(*operation->mutable_key()));
  }
  if constexpr (requires { operation->mutable_value(); }) {
    command->set_value(std::move(*operation->mutable_value()));
  } else if constexpr (requires { command->value(); }) {
    command->set_value(operation->value());
  }
  if constexpr (requires { command->delta(); }) {
    command->set_delta(operation->delta());
  }
  if constexpr (requires { command->ttl_ms(); }) {
    command->set_ttl_ms(operation->has_ttl_ms() ? operation->ttl_ms() : policy.ttl_ms());
  }
  if constexpr (requires { command->condition(); }) {
    if (operation->has_condition()) {
      *command->mutable_condition() = operation->condition();
    }
  }
}

}  // namespace quorate

#endif  // SERVER_SERVICE_KEY_OPERATION_H_
