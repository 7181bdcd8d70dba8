// Rejects requests with fields that this version does not know. Protobuf would ignore them, so a
// write with a newer kind of condition would be applied unconditionally.
#ifndef SERVER_SERVICE_KNOWN_FIELDS_H_
#define SERVER_SERVICE_KNOWN_FIELDS_H_

#include <string_view>

#include "absl/status/status.h"
#include "google/protobuf/message.h"

namespace quorate {

// Checks fields and enum values at any depth. An error is INVALID_FIELD and "not done". The path of
// an unknown field ends with its number: operations[3].put.9.
[[nodiscard]] absl::Status CheckAllKnown(const google::protobuf::Message& request);
// Checks only the top-level fields. `path` is the prefix of the field's number in an error.
[[nodiscard]] absl::Status CheckOwnFieldsKnown(const google::protobuf::Message& message,
                                               std::string_view path);

}  // namespace quorate

#endif  // SERVER_SERVICE_KNOWN_FIELDS_H_
