#include "proto/json_lines.h"

#include <cmath>
#include <cstdint>
#include <limits>
#include <set>
#include <utility>

#include "common/api_limits.h"
#include "common/encoding.h"
#include "common/status_macros.h"
#include "common/text_parsing.h"
#include "fmt/format.h"
#include "nlohmann/json.hpp"

namespace quorate {
namespace {

using Json = nlohmann::ordered_json;
using OperationKind = kv::v1::BatchOperation::KindCase;
using Ttl = std::optional<std::chrono::milliseconds>;

constexpr size_t kLineKeyspaceBytesMax = 4096;
// No valid line has nearly as many.
constexpr size_t kLineValuesMax = 64;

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
  if (field == "op" || field == "keyspace" || field == "key" || field == "key_b64") {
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

absl::Status TakeCondition(Json& json, kv::v1::Condition* condition) {
  for (const auto& [name, set] : {std::pair("if_absent", &kv::v1::Condition::set_if_absent),
                                  std::pair("if_present", &kv::v1::Condition::set_if_present)}) {
    if (const auto given = json.find(name); given != json.end()) {
      if (*given != true) {
        return Invalid(fmt::format(R"("{}" must be true when given)", name));
      }
      (condition->*set)(true);
    }
  }
  if (json.contains("if_value") || json.contains("if_value_b64")) {
    ASSIGN_OR_RETURN(auto value, TakeBytes(json, "if_value"));
    condition->set_if_value(std::move(value));
  }
  if (const auto version = json.find("if_version"); version != json.end()) {
    condition->set_if_version(
        FromHex(version->is_string() ? version->get<std::string>() : "").value_or(""));
    if (condition->if_version().size() != kVersionBytes) {
      return Invalid(R"("if_version" is not 32 hexadecimal digits)");
    }
  }
  return absl::OkStatus();
}

// Sets the fields that `Part`, such as a BatchPut, has.
template <class Part>
absl::Status TakeFields(Json& json, OperationKind kind, Part* part) {
  auto key = TakeBytes(json, "key");
  absl::Status status = key.status();
  part->set_key(std::move(key).value_or(""));
  if constexpr (requires { part->value(); }) {
    auto value = TakeBytes(json, "value");
    status.Update(value.status());
    part->set_value(std::move(value).value_or(""));
  }
  if constexpr (requires { part->delta(); }) {
    const auto delta = TakeDelta(json);
    status.Update(delta.status());
    part->set_delta(delta.value_or(0));
  }
  if constexpr (requires { part->ttl_ms(); }) {
    const auto taken = TakeTtl(json);
    status.Update(taken.status());
    if (const Ttl ttl = taken.value_or(Ttl())) {
      part->set_ttl_ms(static_cast<uint64_t>(ttl->count()));
    }
  }
  if constexpr (requires { part->condition(); }) {
    status.Update(CheckConditionCount(json, kind));
    status.Update(TakeCondition(json, part->mutable_condition()));
  }
  return status;
}

absl::Status TakeOperation(Json& json, OperationKind kind, kv::v1::BatchOperation* operation) {
  switch (kind) {
    case OperationKind::kPut:
      return TakeFields(json, kind, operation->mutable_put());
    case OperationKind::kDelete:
      return TakeFields(json, kind, operation->mutable_delete_());
    case OperationKind::kIncrement:
      return TakeFields(json, kind, operation->mutable_increment());
    case OperationKind::kTouch:
      return TakeFields(json, kind, operation->mutable_touch());
    case OperationKind::kCheck:
      return TakeFields(json, kind, operation->mutable_check());
    default:
      return TakeFields(json, kind, operation->mutable_get());
  }
}

std::string WhyNoObject(std::string_view line) {
  if (line.contains('\0') || !IsUtf8(line)) {
    return fmt::format("not a JSON object: the text seems to be {}; convert it to UTF-8",
                       line.contains('\0') ? "UTF-16" : "Latin-1 or the like");
  }
  return "not a JSON object: write each operation whole on one line, as `jq -c` does";
}

absl::StatusOr<Json> ParseObjectLine(std::string_view line) {
  if (!IsJsonWithin(line, kLineValuesMax)) {
    return Invalid("not one JSON object with the fields of an operation");
  }
  std::set<std::string> names;
  std::optional<std::string> repeated;
  const auto note_name = [&](int depth, Json::parse_event_t event, const Json& parsed) {
    if (depth == 1 && event == Json::parse_event_t::key &&
        !names.insert(parsed.get<std::string>()).second) {
      repeated = parsed.get<std::string>();
    }
    return true;
  };
  Json json = Json::parse(line.begin(), line.end(), note_name, /*allow_exceptions=*/false);
  if (!json.is_object()) {
    return Invalid(WhyNoObject(line));
  }
  if (repeated) {
    return Invalid(fmt::format("field \"{:.64}\" is given twice", *repeated));
  }
  return json;
}

}  // namespace

bool IsJsonWithin(std::string_view text, size_t values_max) {
  constexpr int64_t kDepthMax = 16;
  size_t values = 0;
  int64_t depth = 0;
  bool quoted = false;
  for (size_t i = 0; i < text.size() && depth <= kDepthMax; i += text[i] == '\\' ? 2 : 1) {
    quoted = quoted != (text[i] == '"');
    if (!quoted) {
      const bool opens = text[i] == '[' || text[i] == '{';
      values += opens || text[i] == ',' ? 1 : 0;
      depth += opens ? 1 : text[i] == ']' || text[i] == '}' ? -1 : 0;
    }
  }
  return depth <= kDepthMax && values <= values_max;
}

absl::StatusOr<std::chrono::milliseconds> TtlOfText(std::string_view text) {
  if (text == "never") {
    return std::chrono::milliseconds(0);
  }
  const auto bare = ParsePlainNumber(text);
  const auto milliseconds = bare ? bare : ParseMilliseconds(text);
  if (!milliseconds) {
    return Invalid("is not a time such as 500ms, 90s, 30m, 1h30m, 7d or 2w, nor never");
  }
  if (*milliseconds == 0) {
    return Invalid("is zero: say never for no expiry; kvctl del removes a key now");
  }
  if (bare) {
    return Invalid(fmt::format("has no unit: say {0}ms, {0}s, {0}m, {0}h, {0}d or {0}w", text));
  }
  // To whole microseconds first: 1.1s is a little more than 1100 in binary.
  const double rounded = std::round(*milliseconds * 1000) / 1000;
  if (rounded < 1) {
    return Invalid("is less than a millisecond: say 1ms or more");
  }
  if (rounded > static_cast<double>(kTtlMsMax)) {
    return Invalid("is more than 100 years: say never for no expiry");
  }
  return std::chrono::milliseconds(static_cast<int64_t>(std::ceil(rounded)));
}

absl::StatusOr<std::string> TakeBytes(Json& json, const std::string& name) {
  const auto text = json.find(name);
  const auto base64 = json.find(name + "_b64");
  if (text != json.end() && base64 != json.end()) {
    return Invalid(fmt::format("both \"{}\" and \"{}_b64\" are given", name, name));
  }
  if (text == json.end() && base64 == json.end()) {
    return Invalid(fmt::format("neither \"{}\" nor \"{}_b64\" is given", name, name));
  }
  const auto given = text != json.end() ? text : base64;
  if (!given->is_string()) {
    return Invalid(fmt::format("\"{}\" is not a string", given.key()));
  }
  if (text != json.end()) {
    return std::move(given->get_ref<std::string&>());
  }
  auto bytes = FromBase64(given->get_ref<const std::string&>());
  if (!bytes.ok()) {
    return Invalid(fmt::format("\"{}_b64\" is {}", name, std::string(bytes.status().message())));
  }
  return bytes;
}

absl::StatusOr<Ttl> TakeTtl(const Json& json) {
  const auto text = json.find("ttl");
  const auto number = json.find("ttl_ms");
  if (text != json.end() && number != json.end()) {
    return Invalid(R"(both "ttl" and "ttl_ms" are given)");
  }
  if (number != json.end()) {
    if (!number->is_number_unsigned() || number->get<uint64_t>() > kTtlMsMax) {
      return Invalid(fmt::format(
          R"("ttl_ms" is not an integer from 0 (never) to {}, which is 100 years)", kTtlMsMax));
    }
    return Ttl(std::chrono::milliseconds(number->get<int64_t>()));
  }
  if (text == json.end()) {
    return Ttl();
  }
  if (!text->is_string()) {
    return Invalid(R"("ttl" is not a string such as "30m"; "ttl_ms" takes a number)");
  }
  const auto ttl = TtlOfText(text->get_ref<const std::string&>());
  if (!ttl.ok()) {
    return Invalid(fmt::format(R"("ttl": {} {})", text->dump(-1, ' ', /*ensure_ascii=*/true),
                               std::string(ttl.status().message())));
  }
  return Ttl(*ttl);
}

const char* OpName(OperationKind kind) {
  for (const auto& [name, each] : kBatchOps) {
    if (each == kind) {
      return name;
    }
  }
  return "";
}

absl::StatusOr<kv::v1::BatchOperation> ParseOperationLine(std::string_view line) {
  ASSIGN_OR_RETURN(auto object, ParseObjectLine(line));
  Json& json = object;
  ASSIGN_OR_RETURN(const auto kind, TakeKind(json));
  for (const auto& [name, value] : json.items()) {
    if (!Allows(kind, name)) {
      return Invalid(
          fmt::format("field \"{:.64}\" is unknown, or has no meaning for this \"op\"", name));
    }
  }
  kv::v1::BatchOperation operation;
  if (const auto keyspace = json.find("keyspace"); keyspace != json.end()) {
    if (!keyspace->is_string() || keyspace->get<std::string>().empty()) {
      return Invalid(R"("keyspace" must be a string that is not empty)");
    }
    if (keyspace->get_ref<const std::string&>().size() > kLineKeyspaceBytesMax) {
      return Invalid(R"("keyspace" is longer than any name)");
    }
    operation.set_keyspace(keyspace->get<std::string>());
  }
  RETURN_IF_ERROR(TakeOperation(json, kind, &operation));
  return operation;
}

}  // namespace quorate
