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
// In a cache, a command also reads each key that it writes, loads or evicts.
[[nodiscard]] CommandKeys KeysReadInCacheBy(const internal::v1::Command& command);

[[nodiscard]] std::string_view KeyOfStep(const internal::v1::BatchStep& step);
// Returns false for gets and checks.
[[nodiscard]] inline bool WritesKey(const internal::v1::BatchStep& step) {
  return !step.has_get() && !step.has_check();
}

// Returns whether the command is a step of a transaction that takes no lock and carries no data.
// Limits do not apply to those, since locks would otherwise stay just when the load is high.
[[nodiscard]] inline bool EndsTransaction(const internal::v1::Command& command) {
  return command.transaction().kind() >= internal::v1::TransactionCommand::KIND_RESOLVE;
}

// Nor do they apply to the steps of a snapshot or a cutover, for which other writes wait.
[[nodiscard]] inline bool BypassesLimits(const internal::v1::Command& command) {
  return EndsTransaction(command) || command.has_pause() ||
         (command.has_copy() && command.copy().kind() != internal::v1::CopyCommand::KIND_LOAD);
}

// Returns whether the command may add to the stored data, and not only delete or change some.
[[nodiscard]] bool StoresValue(const internal::v1::Command& command);

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_COMMAND_KEYS_H_
