// Reads the keys of committed entries into the cache, so that the apply loop does not wait for the
// disk. A prefetch changes nothing, and applying reads again, so replicas stay equal without it.
#ifndef SERVER_REPLICATION_APPLYING_PREFETCH_H_
#define SERVER_REPLICATION_APPLYING_PREFETCH_H_

#include <cstddef>
#include <memory>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "server/replication/applying/apply_work.h"
#include "server/replication/applying/command_chunks.h"
#include "server/replication/applying/replica_state.h"
#include "server/replication/host_context.h"

namespace quorate {

// One prefetch covers no further entry once it has reached either limit. If it read more, the cache
// could evict the first records before they are applied.
inline constexpr size_t kPrefetchKeysMax = 256;
inline constexpr size_t kPrefetchBytesMax = size_t{8} << 20;
// A small cache evicts them anyway, and the apply loop must then read them itself. After this many
// such entries it gives the other replicas a turn.
inline constexpr size_t kColdEntriesInTurnMax = 16;

// Returns whether the replica would wait for the disk if it applied `command` next, into `batch`.
[[nodiscard]] bool NeedsPrefetch(const DataStore& data, const ReplicaState& replica,
                                 const internal::v1::Command& command, ApplyBatch* batch);

// Prefetches for the first entries of `work`, which is one replica's and starts with its next
// entry. Call it on the apply loop. `done` runs on a reader, unless the host stops, and gets the
// index of the last entry covered: at least the first, whatever errors there were.
void StartPrefetch(HostContext* context, const std::vector<ApplyWork>& work,
                   absl::AnyInvocable<void(raft::LogIndex through)> done);

// Like StartPrefetch, for `work` that starts with the last chunk of a command. It reads that
// command back from the log, and then its keys.
void StartJoin(HostContext* context, const ApplyWork& work,
               absl::AnyInvocable<void(std::unique_ptr<JoinedCommand>)> done);

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_PREFETCH_H_
