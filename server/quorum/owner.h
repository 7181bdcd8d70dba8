// The replica's side of the operations of a quorum keyspace.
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

// State that ServeOwner's caller keeps. Each pointer is null or outlives the answers.
struct OwnerMemory {
  ConflictLog* conflicts = nullptr;  // records writes that lost a conflict
  RecentMerges* merges = nullptr;    // keeps duplicate writes out of the log
};

// Only this message tells that refusal from one for a full disk. Released nodes send it too.
inline constexpr char kTooManySiblings[] = "too many siblings";

// Returns a refusal that the coordinator may retry.
[[nodiscard]] internal::v1::OwnerAnswer RefusedFor(absl::StatusCode code, const char* why);

// Serves a request to a local owner, and answers by the deadline on any thread. Refuses fresh
// stamps that are far ahead of this node's clock. The caller must check the placement epoch. `host`
// and `clock` must outlive the answer.
//
// A merge continues past the deadline, and is answered once it is stored. So is a probe, with which
// the sender asks whether that merge arrived (OwnerRequest.request_id).
void ServeOwner(ReplicaHost* host, const Clock* clock, internal::v1::OwnerRequest request,
                MonotonicTime deadline, absl::AnyInvocable<void(internal::v1::OwnerAnswer)> done,
                const OwnerMemory& memory = {});

}  // namespace quorate

#endif  // SERVER_QUORUM_OWNER_H_
