// A key and a value as one line of JSON: what export and scan print and import reads.
#ifndef TOOLS_KVCTL_OUTPUT_RECORD_H_
#define TOOLS_KVCTL_OUTPUT_RECORD_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "nlohmann/json_fwd.hpp"
#include "tools/kvctl/output/ttl_text.h"

namespace quorate::kvctl {

struct Record {
  std::string key;
  std::string value;
  std::vector<std::string> siblings{};  // other values of the key, written concurrently
  Ttl ttl{};                            // the time left; unset: the keyspace's
};

// Sets `name` when the bytes are UTF-8 and `base64` is not asked for, else `name`_b64.
void SetBytes(nlohmann::ordered_json& json, const std::string& name, std::string_view bytes,
              bool base64 = false);

// Takes the bytes of `name` or `name`_b64 out of an object. INVALID_ARGUMENT: neither, both, not a
// string, not base64.
absl::StatusOr<std::string> TakeBytes(nlohmann::ordered_json& json, const std::string& name);

// Of "ttl_ms" (a number; 0: never) or "ttl" (as --ttl is typed), where an object has one.
// INVALID_ARGUMENT: both, or no such time.
absl::StatusOr<Ttl> TakeTtl(const nlohmann::ordered_json& json);

// {"key": …, "value": …}, with "siblings": [{"value": …}] where there are some and "ttl_ms" where
// it has one, or key_b64 and value_b64 for bytes that are not UTF-8; without a line end.
std::string RecordLine(const Record& record);

// The same as a line of CSV under kRecordCsvHead, with its line end; without siblings. Where key or
// value is not text both are base64, and where a spreadsheet would take one for a formula it gets
// an apostrophe in front. The last column says which.
inline constexpr std::string_view kRecordCsvHead = "key,value,ttl_ms,escaped\r\n";
std::string RecordCsvLine(const Record& record);
// An export that fails ends with this text, which makes import refuse it: as a row of one cell in
// CSV, and else as the only field of an object.
inline constexpr char kFailedExportText[] = "this export failed and is incomplete";
inline constexpr char kFailedExportField[] = "export_failed";

// Undoes RecordCsvLine's escapes. INVALID_ARGUMENT: `escaped` is none of its words, or the text is
// not base64.
absl::Status UnescapeCsv(std::string_view escaped, Record* record);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_OUTPUT_RECORD_H_
