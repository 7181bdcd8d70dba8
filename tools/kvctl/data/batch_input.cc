#include "tools/kvctl/data/batch_input.h"

#include <limits>
#include <string>
#include <utility>

#include "fmt/format.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/record.h"

namespace quorate::kvctl {
namespace {

using OperationKind = client::BatchOperation::Kind;

constexpr std::pair<const char*, OperationKind> kBatchOps[] = {
    {"get", OperationKind::kGet},     {"put", OperationKind::kPut},
    {"del", OperationKind::kDelete},  {"increment", OperationKind::kIncrement},
    {"touch", OperationKind::kTouch}, {"check", OperationKind::kCheck}};

absl::Status Invalid(const std::string& why) { return absl::InvalidArgumentError(why); }

absl::StatusOr<OperationKind> TakeKind(const Json& json) {
  const auto op = json.find("op");
  if (op != json.end()) {
    for (const auto& [name, kind] : kBatchOps) {
      if (*op == name) {
        return kind;
      }
    }
  }
  return Invalid(R"("op" must be "get", "put", "del", "increment", "touch" or "check")");
}

// Returns whether the operation takes this field.
bool Allows(OperationKind kind, const std::string& field) {
  if (field == "op" || field == "key" || field == "key_b64") {
    return true;
  }
  if (field == "if_version" || field == "if_present" || field == "if_value" ||
      field == "if_value_b64") {
    return kind != OperationKind::kGet && kind != OperationKind::kIncrement;
  }
  if (field == "if_absent") {
    return kind == OperationKind::kPut || kind == OperationKind::kCheck;
  }
  if (field == "ttl" || field == "ttl_ms") {
    return kind == OperationKind::kPut || kind == OperationKind::kIncrement ||
           kind == OperationKind::kTouch;
  }
  if (field == "delta") {
    return kind == OperationKind::kIncrement;
  }
  return kind == OperationKind::kPut && (field == "value" || field == "value_b64");
}

// The default is 1, as for `incr`.
absl::StatusOr<int64_t> TakeDelta(const Json& json) {
  const auto delta = json.find("delta");
  if (delta == json.end()) {
    return 1;
  }
  // Beyond the range the parser makes a floating or an unsigned number of it.
  if (!delta->is_number_integer() ||
      (delta->is_number_unsigned() &&
       delta->get<uint64_t>() > uint64_t{std::numeric_limits<int64_t>::max()})) {
    return Invalid(R"("delta" is not an integer of 64 bits)");
  }
  return delta->get<int64_t>();
}

absl::Status CheckConditionCount(const Json& json, OperationKind kind) {
  const char* first = nullptr;
  for (const char* name : {"if_absent", "if_present", "if_value", "if_value_b64", "if_version"}) {
    if (!json.contains(name)) {
      continue;
    }
    if (first != nullptr) {
      return Invalid(fmt::format(R"("{}" and "{}" exclude each other)", first, name));
    }
    first = name;
  }
  return first == nullptr && kind == OperationKind::kCheck
             ? Invalid(R"(a check needs "if_absent", "if_present", "if_value" or "if_version")")
             : absl::OkStatus();
}

absl::Status TakeCondition(Json& json, client::Condition* condition) {
  for (const auto& [name, flag] : {std::pair("if_absent", &condition->if_absent),
                                   std::pair("if_present", &condition->if_present)}) {
    if (const auto given = json.find(name); given != json.end()) {
      if (*given != true) {
        return Invalid(fmt::format(R"("{}" must be true when given)", name));
      }
      *flag = true;
    }
  }
  if (json.contains("if_value") || json.contains("if_value_b64")) {
    auto value = TakeBytes(json, "if_value");
    if (!value.ok()) {
      return value.status();
    }
    condition->if_value = *std::move(value);
  }
  if (const auto version = json.find("if_version"); version != json.end()) {
    if (version->is_string()) {
      condition->if_version = client::Version::FromHex(version->get_ref<const std::string&>());
    }
    if (!condition->if_version) {
      return Invalid(R"("if_version" is not 32 hexadecimal digits)");
    }
  }
  return absl::OkStatus();
}

}  // namespace

const char* OpName(OperationKind kind) {
  for (const auto& [name, each] : kBatchOps) {
    if (each == kind) {
      return name;
    }
  }
  return "";
}

absl::StatusOr<client::BatchOperation> ParseBatchLine(std::string_view line) {
  Json json = Json::parse(line.begin(), line.end(), nullptr, /*allow_exceptions=*/false);
  if (json.is_discarded() || !json.is_object()) {
    return Invalid("not a JSON object");
  }
  const auto kind = TakeKind(json);
  if (!kind.ok()) {
    return kind.status();
  }
  for (const auto& [name, value] : json.items()) {
    if (!Allows(*kind, name)) {
      return Invalid(
          fmt::format("field \"{}\" is unknown, or has no meaning for this \"op\"", name));
    }
  }
  client::BatchOperation operation;
  operation.kind = *kind;
  auto key = TakeBytes(json, "key");
  if (!key.ok()) {
    return key.status();
  }
  operation.key = *std::move(key);
  if (*kind == OperationKind::kPut) {
    auto value = TakeBytes(json, "value");
    if (!value.ok()) {
      return value.status();
    }
    operation.value = *std::move(value);
  }
  if (*kind == OperationKind::kIncrement) {
    const auto delta = TakeDelta(json);
    if (!delta.ok()) {
      return delta.status();
    }
    operation.delta = *delta;
  }
  const auto ttl = TakeTtl(json);
  if (!ttl.ok()) {
    return ttl.status();
  }
  operation.ttl = *ttl;
  if (absl::Status status = CheckConditionCount(json, *kind); !status.ok()) {
    return status;
  }
  if (absl::Status status = TakeCondition(json, &operation.condition); !status.ok()) {
    return status;
  }
  return operation;
}

absl::StatusOr<client::BatchOperations> ReadBatch(std::istream& in) {
  client::BatchOperations operations;
  std::string text;
  for (uint64_t line = 1; std::getline(in, text); ++line) {
    if (text.find_first_not_of(" \t\r") == std::string::npos) {
      continue;
    }
    auto operation = ParseBatchLine(text);
    if (!operation.ok()) {
      return Invalid(fmt::format("line {}: {}", line, std::string(operation.status().message())));
    }
    operations.Add(*std::move(operation));
    if (operations.all().size() > client::kBatchOperationsMax ||
        operations.bytes() > client::kBatchBytesMax) {
      return Invalid(
          fmt::format("line {}: a batch has at most {} operations and {} bytes of keys and "
                      "values",
                      line, client::kBatchOperationsMax, client::kBatchBytesMax));
    }
  }
  if (in.bad()) {
    return Invalid("the input cannot be read");
  }
  return operations;
}

}  // namespace quorate::kvctl
