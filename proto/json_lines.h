// Reads the JSON lines that users write, for kvctl and for the HTTP port. All errors are
// INVALID_ARGUMENT and say what is wrong.
#ifndef PROTO_JSON_LINES_H_
#define PROTO_JSON_LINES_H_

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "kv/v1/key_value.pb.h"
#include "nlohmann/json_fwd.hpp"

namespace quorate {

// Parses "30m", "1.5h", "1h30m", "2 weeks" or "never" (0). An error's message is to follow the
// text.
absl::StatusOr<std::chrono::milliseconds> TtlOfText(std::string_view text);

// Returns false if the JSON has more values than that, or is nested more than 16 deep. Ask before
// parsing: a value takes many times the memory of its text, and nested ones are copied by
// recursion.
[[nodiscard]] bool IsJsonWithin(std::string_view text, size_t values_max = 4096);

// Extracts `name` or `name`_b64, exactly one of which must be there.
absl::StatusOr<std::string> TakeBytes(nlohmann::ordered_json& json, const std::string& name);

// Reads the optional "ttl_ms" (a number; 0 means never) or "ttl" (written like --ttl).
absl::StatusOr<std::optional<std::chrono::milliseconds>> TakeTtl(
    const nlohmann::ordered_json& json);

// Returns the value of the "op" field for this kind.
[[nodiscard]] const char* OpName(kv::v1::BatchOperation::KindCase kind);

// {"op":"get"|"put"|"del"|"increment"|"touch"|"check", "keyspace":…, "key":…, "value":…,
// "delta":1}, with one of "ttl":"30m" and "ttl_ms":1800000, and one of "if_absent":true,
// "if_present":true, "if_value":… and "if_version":"<32 hex digits>"; key_b64, value_b64 and
// if_value_b64 for bytes that are not UTF-8. A field that is unknown, or has no meaning for the
// operation, is an error.
absl::StatusOr<kv::v1::BatchOperation> ParseOperationLine(std::string_view line);

}  // namespace quorate

#endif  // PROTO_JSON_LINES_H_
