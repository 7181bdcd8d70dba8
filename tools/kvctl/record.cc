#include "tools/kvctl/record.h"

#include <algorithm>
#include <cstdint>

#include "fmt/format.h"
#include "nlohmann/json.hpp"
#include "quorate/options.h"
#include "tools/kvctl/encoding.h"

namespace quorate::kvctl {

absl::StatusOr<std::string> TakeBytes(nlohmann::ordered_json& json, const std::string& name) {
  const auto text = json.find(name);
  const auto base64 = json.find(name + "_b64");
  if (text != json.end() && base64 != json.end()) {
    return absl::InvalidArgumentError(
        fmt::format("both \"{}\" and \"{}_b64\" are given", name, name));
  }
  if (text == json.end() && base64 == json.end()) {
    return absl::InvalidArgumentError(
        fmt::format("neither \"{}\" nor \"{}_b64\" is given", name, name));
  }
  const auto given = text != json.end() ? text : base64;
  if (!given->is_string()) {
    return absl::InvalidArgumentError(fmt::format("\"{}\" is not a string", given.key()));
  }
  if (text != json.end()) {
    return std::move(given->get_ref<std::string&>());
  }
  auto bytes = FromBase64(given->get_ref<const std::string&>());
  if (!bytes.ok()) {
    return absl::InvalidArgumentError(
        fmt::format("\"{}_b64\" is {}", name, std::string(bytes.status().message())));
  }
  return bytes;
}

void SetBytes(nlohmann::ordered_json& json, const std::string& name, std::string_view bytes,
              bool base64) {
  if (!base64 && IsUtf8(bytes)) {
    json[name] = bytes;
  } else {
    json[name + "_b64"] = ToBase64(bytes);
  }
}

absl::StatusOr<Ttl> TakeTtl(const nlohmann::ordered_json& json) {
  const auto text = json.find("ttl");
  const auto number = json.find("ttl_ms");
  if (text != json.end() && number != json.end()) {
    return absl::InvalidArgumentError(R"(both "ttl" and "ttl_ms" are given)");
  }
  if (number != json.end()) {
    if (!number->is_number_unsigned() ||
        number->get<uint64_t>() > static_cast<uint64_t>(client::kTtlMax.count())) {
      return absl::InvalidArgumentError(
          fmt::format(R"("ttl_ms" is not an integer from 0 (never) to {}, which is 100 years)",
                      client::kTtlMax.count()));
    }
    return Ttl(std::chrono::milliseconds(number->get<int64_t>()));
  }
  if (text == json.end()) {
    return Ttl();
  }
  if (!text->is_string()) {
    return absl::InvalidArgumentError(
        R"("ttl" is not a string such as "30m"; "ttl_ms" takes a number)");
  }
  const auto ttl = ParseTtl(text->get_ref<const std::string&>());
  if (!ttl.ok()) {
    return absl::InvalidArgumentError("\"ttl\": " + std::string(ttl.status().message()));
  }
  return Ttl(*ttl);
}

std::string RecordLine(const Record& record) {
  nlohmann::ordered_json json;
  SetBytes(json, "key", record.key);
  SetBytes(json, "value", record.value);
  for (const std::string& sibling : record.siblings) {
    SetBytes(json["siblings"].emplace_back(nlohmann::ordered_json::object()), "value", sibling);
  }
  if (record.ttl) {
    // The time left is an estimate, which may be longer than any that can be written.
    json["ttl_ms"] = std::min(*record.ttl, client::kTtlMax).count();
  }
  return json.dump();
}

namespace {

absl::StatusOr<std::vector<std::string>> TakeSiblings(nlohmann::ordered_json& json) {
  std::vector<std::string> siblings;
  const auto given = json.find("siblings");
  if (given == json.end()) {
    return siblings;
  }
  if (!given->is_array()) {
    return absl::InvalidArgumentError("\"siblings\" is not an array");
  }
  for (nlohmann::ordered_json& each : *given) {
    auto value = each.is_object() ? TakeBytes(each, "value")
                                  : absl::InvalidArgumentError("a sibling is not an object");
    if (!value.ok()) {
      return value.status();
    }
    siblings.push_back(*std::move(value));
  }
  return siblings;
}

}  // namespace

absl::StatusOr<Record> ParseRecord(std::string_view line) {
  nlohmann::ordered_json json =
      nlohmann::ordered_json::parse(line.begin(), line.end(), nullptr, /*allow_exceptions=*/false);
  if (json.is_discarded() || !json.is_object()) {
    return absl::InvalidArgumentError("not a JSON object");
  }
  for (const auto& [name, value] : json.items()) {
    if (name != "key" && name != "key_b64" && name != "value" && name != "value_b64" &&
        name != "version" && name != "siblings" && name != "ttl" && name != "ttl_ms") {
      return absl::InvalidArgumentError(fmt::format("unknown field \"{}\"", name));
    }
  }
  auto key = TakeBytes(json, "key");
  if (!key.ok()) {
    return key.status();
  }
  auto value = TakeBytes(json, "value");
  if (!value.ok()) {
    return value.status();
  }
  auto siblings = TakeSiblings(json);
  if (!siblings.ok()) {
    return siblings.status();
  }
  const auto ttl = TakeTtl(json);
  if (!ttl.ok()) {
    return ttl.status();
  }
  return Record{.key = *std::move(key),
                .value = *std::move(value),
                .siblings = *std::move(siblings),
                .ttl = *ttl};
}

}  // namespace quorate::kvctl
