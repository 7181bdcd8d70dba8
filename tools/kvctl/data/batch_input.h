// The lines of a batch or transaction: one operation each, as proto/json_lines.h describes.
#ifndef TOOLS_KVCTL_DATA_BATCH_INPUT_H_
#define TOOLS_KVCTL_DATA_BATCH_INPUT_H_

#include <istream>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "quorate/batch.h"

namespace quorate::kvctl {

// Returns the value of the "op" field for this kind.
const char* OpName(client::BatchOperation::Kind kind);

// A line may have a "keyspace" only if `keyspace` is not null, and must if that is empty. Errors
// are INVALID_ARGUMENT.
absl::StatusOr<client::BatchOperation> ParseBatchLine(std::string_view line,
                                                      std::string* keyspace = nullptr);

// Parses all lines, skipping empty ones. Errors, including too large a batch, name the line. For a
// transaction, `keyspaces` receives the keyspace of each operation.
absl::StatusOr<client::BatchOperations> ReadBatch(std::istream& in,
                                                  std::vector<std::string>* keyspaces = nullptr,
                                                  const std::string& default_keyspace = "");

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_DATA_BATCH_INPUT_H_
