#include "tools/kvctl/data/batch_input.h"

#include <chrono>
#include <utility>

#include "client/src/convert.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/json_lines.h"
#include "quorate/transaction.h"
#include "tools/kvctl/cli/byte_argument.h"

namespace quorate::kvctl {
namespace {

using OperationKind = client::BatchOperation::Kind;

absl::Status Invalid(const std::string& why) { return absl::InvalidArgumentError(why); }

// `Part` is a BatchPut or the like.
template <class Part>
client::BatchOperation OperationOf(OperationKind kind, const Part& part) {
  client::BatchOperation operation{.kind = kind, .key = part.key()};
  if constexpr (requires { part.value(); }) {
    operation.value = part.value();
  }
  if constexpr (requires { part.delta(); }) {
    operation.delta = part.delta();
  }
  if constexpr (requires { part.ttl_ms(); }) {
    if (part.has_ttl_ms()) {
      operation.ttl = std::chrono::milliseconds(part.ttl_ms());
    }
  }
  if constexpr (requires { part.condition(); }) {
    operation.condition.if_absent = part.condition().if_absent();
    operation.condition.if_present = part.condition().if_present();
    operation.condition.if_version = client::VersionOf(part.condition().if_version());
    if (part.condition().has_if_value()) {
      operation.condition.if_value = part.condition().if_value();
    }
  }
  return operation;
}

}  // namespace

const char* OpName(OperationKind kind) {
  kv::v1::BatchOperation wire;
  client::ToWire(client::BatchOperation{.kind = kind, .key = ""}, &wire);
  return quorate::OpName(wire.kind_case());
}

absl::StatusOr<client::BatchOperation> ParseBatchLine(std::string_view line,
                                                      std::string* keyspace) {
  ASSIGN_OR_RETURN(const auto wire, ParseOperationLine(line));
  if (!wire.keyspace().empty()) {
    if (keyspace == nullptr) {
      return Invalid(R"(field "keyspace" is for `kvctl transact`)");
    }
    *keyspace = wire.keyspace();
  } else if (keyspace != nullptr && keyspace->empty()) {
    return Invalid(R"("keyspace" is missing)");
  }
  return wire.has_put()         ? OperationOf(OperationKind::kPut, wire.put())
         : wire.has_delete_()   ? OperationOf(OperationKind::kDelete, wire.delete_())
         : wire.has_increment() ? OperationOf(OperationKind::kIncrement, wire.increment())
         : wire.has_touch()     ? OperationOf(OperationKind::kTouch, wire.touch())
         : wire.has_check()     ? OperationOf(OperationKind::kCheck, wire.check())
                                : OperationOf(OperationKind::kGet, wire.get());
}

absl::StatusOr<client::BatchOperations> ReadBatch(std::istream& in,
                                                  std::vector<std::string>* keyspaces,
                                                  const std::string& default_keyspace) {
  constexpr size_t kLineBytesMax = 7 * client::kBatchBytesMax;  // an escape takes six bytes
  const bool transacts = keyspaces != nullptr;
  const size_t most = transacts ? client::kTransactionStepsMax : client::kBatchOperationsMax;
  client::BatchOperations operations;
  std::string text;
  for (uint64_t line = 1; ReadLine(in, kLineBytesMax, &text); ++line) {
    if (text.size() > kLineBytesMax) {
      return Invalid(fmt::format(
          "line {}: it is longer than {} bytes, and a {} has at most {} bytes of keys and values",
          line, kLineBytesMax, transacts ? "transaction" : "batch", client::kBatchBytesMax));
    }
    if (text.find_first_not_of(" \t\r") == std::string::npos) {
      continue;
    }
    auto operation =
        ParseBatchLine(text, transacts ? &keyspaces->emplace_back(default_keyspace) : nullptr);
    if (!operation.ok()) {
      return Invalid(fmt::format("line {}: {}", line, std::string(operation.status().message())));
    }
    operations.Add(*std::move(operation));
    if (operations.all().size() > most || operations.bytes() > client::kBatchBytesMax) {
      return Invalid(
          fmt::format("line {}: a {} has at most {} operations and {} bytes of keys and "
                      "values",
                      line, transacts ? "transaction" : "batch", most, client::kBatchBytesMax));
    }
  }
  if (in.bad()) {
    return Invalid("the input cannot be read");
  }
  return operations;
}

}  // namespace quorate::kvctl
