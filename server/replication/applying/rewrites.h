// Some commands write more than they carry. A touch stores its value again, a sibling write the
// key's other values, a resolve the prepared writes, and an atomic batch what it has read, for
// retries. The disk needs room for these rewrites (docs/decisions/0033-a-disk-never-fills.md).
#ifndef SERVER_REPLICATION_APPLYING_REWRITES_H_
#define SERVER_REPLICATION_APPLYING_REWRITES_H_

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "proto/condition.h"
#include "server/replication/applying/command_keys.h"
#include "server/replication/applying/replica_state.h"
#include "server/replication/applying/request.h"
#include "server/replication/host_context.h"

namespace quorate {

// A larger rewrite counts as a new value, unless it may renew a lock.
inline constexpr size_t kSmallRewriteBytes = 1024;

[[nodiscard]] inline bool MayRenewLock(const internal::v1::Command& command) {
  return IsConditionSet(command.touch().condition()) ||
         (command.effects().adds_no_data() &&
          std::ranges::any_of(command.effects().records(),
                              &internal::v1::EffectsCommand::Record::has_value));
}

using SizeOfValue = absl::FunctionRef<size_t(std::string_view key)>;

[[nodiscard]] CommandKeys KeysRewrittenBy(const internal::v1::Command& command);
// Adds up the sizes of the keys' values, up to the most that one command can rewrite.
[[nodiscard]] size_t SumOfValues(const CommandKeys& keys, SizeOfValue size_of);

// Estimates the bytes that a new command will rewrite, unless that would hold up its worker.
[[nodiscard]] std::optional<size_t> RewrittenBytesFromMemory(const DataStore& data,
                                                             ReplicaId replica,
                                                             const internal::v1::Command& command,
                                                             bool expects_large_values);
// If it would, this sets `write->rewritten_bytes` on the readers, and then calls `done` there.
void MeasureRewrite(HostContext* context, ReplicaId replica,
                    const std::shared_ptr<WriteRequest>& write, Task done);

// Returns whether the disk has room for what the replica would rewrite if it applied `command`
// next, into `batch`. If so, that room is taken.
[[nodiscard]] bool TakeSpaceForRewrite(const HostContext& context, const ReplicaState& replica,
                                       const internal::v1::Command& command,
                                       const ApplyBatch& batch);
// Keeps room for resolving exactly those transactions that the replica has prepared.
void ReserveSpaceForResolves(const HostContext& context, ReplicaState& replica);

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_REWRITES_H_
