// A key and a value as one line of JSON: what export and scan print and import reads.
#ifndef TOOLS_KVCTL_OUTPUT_RECORD_H_
#define TOOLS_KVCTL_OUTPUT_RECORD_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/json_lines.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/ttl_text.h"

namespace quorate::kvctl {

struct Record {
  std::string key;
  std::string value;
  std::vector<std::string> siblings{};     // other values of the key, written concurrently
  Ttl ttl{};                               // the time left; unset: the keyspace's
  std::optional<absl::Time> expires_at{};  // when `ttl` ends, if that is known
};

// Parses the field "expires_at". Anything but RFC 3339 is INVALID_ARGUMENT.
absl::Status TakeExpiry(const std::string& text, Record* record);
// Shortens the ttl to what is left of it at `now`. Returns false if the record has expired.
[[nodiscard]] bool CountTtlFrom(absl::Time now, Record* record);

// Sets `name` when the bytes are UTF-8 and `base64` is not asked for, else `name`_b64.
void SetBytes(Json& json, const std::string& name, std::string_view bytes, bool base64 = false);

// Returns {"key": …, "value": …} without a newline, with "siblings": [{"value": …}], "ttl_ms" and
// "expires_at" if the record has them. Bytes that are not UTF-8 go into key_b64 and value_b64.
std::string RecordLine(const Record& record);

// RecordCsvLine returns a full CSV line for this header, without siblings. If key or value is not
// text, both are base64. A cell that looks like a formula gets a leading apostrophe. The column
// "escaped" names the escape used.
inline constexpr std::string_view kRecordCsvHead = "key,value,ttl_ms,escaped,expires_at\r\n";
std::string RecordCsvLine(const Record& record);
// An export that fails ends with this text, which makes import refuse it: as a row of one cell in
// CSV, and else as the only field of an object.
inline constexpr char kFailedExportText[] = "this export failed and is incomplete";
inline constexpr char kFailedExportField[] = "export_failed";

// Undoes RecordCsvLine's escapes. An unknown escape or bad base64 is INVALID_ARGUMENT.
absl::Status UnescapeCsv(std::string_view escaped, Record* record);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_OUTPUT_RECORD_H_
