// Tells which keys a command reads when it is applied.
#ifndef SERVER_REPLICATION_APPLYING_COMMAND_KEYS_H_
#define SERVER_REPLICATION_APPLYING_COMMAND_KEYS_H_

#include <string_view>

#include "absl/container/inlined_vector.h"
#include "internal/v1/command.pb.h"

namespace quorate {

// Points into the command, and may name a key twice.
using CommandKeys = absl::InlinedVector<std::string_view, 1>;

// An unconditional put reads nothing, unless overdue records must be removed first; pass
// `with_plain_puts` then. The keys of an ExpireCommand are in the store, and are not listed.
[[nodiscard]] CommandKeys KeysReadBy(const internal::v1::Command& command, bool with_plain_puts);

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_COMMAND_KEYS_H_
