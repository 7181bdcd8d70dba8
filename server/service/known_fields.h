// Refuses what a request says and this version does not understand. Protobuf would pass over it,
// and a write with a condition of a later version would be done without.
#ifndef SERVER_SERVICE_KNOWN_FIELDS_H_
#define SERVER_SERVICE_KNOWN_FIELDS_H_

#include <string_view>

#include "absl/status/status.h"
#include "google/protobuf/message.h"

namespace quorate {

// Fields and values of enums, at any depth. INVALID_FIELD, not done; the path of an unknown field
// ends with its number: operations[3].put.9.
[[nodiscard]] absl::Status CheckAllKnown(const google::protobuf::Message& request);
// The fields of `message` itself, not those within them. `path`: what stands before their numbers.
[[nodiscard]] absl::Status CheckOwnFieldsKnown(const google::protobuf::Message& message,
                                               std::string_view path);

}  // namespace quorate

#endif  // SERVER_SERVICE_KNOWN_FIELDS_H_
