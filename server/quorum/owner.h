// The part that a partition's owner has in the operations of a quorum keyspace.
#ifndef SERVER_QUORUM_OWNER_H_
#define SERVER_QUORUM_OWNER_H_

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "internal/v1/peer.pb.h"
#include "server/quorum/conflict_log.h"
#include "server/quorum/recent_merges.h"
#include "server/replication/replica_host.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Kept by whoever serves owners; all outlive the answers, and may be null.
struct OwnerMemory {
  ConflictLog* conflicts = nullptr;  // is told of writes that lost against others
  RecentMerges* merges = nullptr;    // what comes again is not logged again
};

// For now: it may be asked again.
[[nodiscard]] internal::v1::OwnerAnswer RefusedFor(absl::StatusCode code, const char* why);

// Does what is asked of an owner on this node and answers by the deadline, on any thread. Refuses
// fresh stamps that are far ahead of its clock. The placement's epoch is the caller's to check.
// `host` and `clock` outlive the answer.
//
// A merge is stored though nobody waits for it any more, and is answered when it is: whoever sent
// it may ask for that by its name (OwnerRequest.request_id), and is answered then, too.
void ServeOwner(ReplicaHost* host, const Clock* clock, internal::v1::OwnerRequest request,
                MonotonicTime deadline, absl::AnyInvocable<void(internal::v1::OwnerAnswer)> done,
                const OwnerMemory& memory = {});

}  // namespace quorate

#endif  // SERVER_QUORUM_OWNER_H_
