// The lines of a batch: one operation each, as JSON.
#ifndef TOOLS_KVCTL_DATA_BATCH_INPUT_H_
#define TOOLS_KVCTL_DATA_BATCH_INPUT_H_

#include <istream>
#include <string_view>

#include "absl/status/statusor.h"
#include "quorate/batch.h"

namespace quorate::kvctl {

// Returns the value of the "op" field for this kind.
const char* OpName(client::BatchOperation::Kind kind);

// {"op":"get"|"put"|"del"|"increment"|"touch"|"check", "key":…, "value":…, "delta":1}, with one of
// "ttl":"30m" and "ttl_ms":1800000, and one of "if_absent":true, "if_present":true, "if_value":…
// and "if_version":"<32 hex digits>"; key_b64, value_b64 and if_value_b64 for bytes that are not
// UTF-8. INVALID_ARGUMENT saying what is wrong: a field that is missing, of a wrong type, unknown,
// or has no meaning for the operation.
absl::StatusOr<client::BatchOperation> ParseBatchLine(std::string_view line);

// Parses all lines, skipping empty ones. Errors, including too large a batch, name the line.
absl::StatusOr<client::BatchOperations> ReadBatch(std::istream& in);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_DATA_BATCH_INPUT_H_
