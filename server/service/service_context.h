#ifndef SERVER_SERVICE_SERVICE_CONTEXT_H_
#define SERVER_SERVICE_SERVICE_CONTEXT_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "internal/v1/peer.pb.h"
#include "server/cluster/state/cluster_view.h"
#include "server/quorum/coordinator.h"
#include "server/replication/replica_host.h"
#include "server/runtime/runtime.h"

namespace quorate {

namespace redis {
class Executors;
}  // namespace redis

class Caches;
class Liveness;
class PageClient;
class ReplicaReader;
class RequestSampler;
class TransactionRunner;

// The thread-safe dependencies of a node's services. The node owns it, and it outlives them.
struct ServiceContext {
  Clock* clock = nullptr;
  // For timers.
  Executor* control = nullptr;
  ReplicaHost* host = nullptr;
  const PublishedView* view = nullptr;
  // Reads pages on other nodes.
  PageClient* pages = nullptr;
  // Decides which node to try first. If it is null, all nodes count as alive.
  const Liveness* liveness = nullptr;
  // Serves quorum keyspaces.
  Coordinator* coordinator = nullptr;
  // Serves reads of raft keyspaces that may be stale.
  ReplicaReader* replica_reader = nullptr;
  TransactionRunner* transactions = nullptr;
  redis::Executors* redis = nullptr;
  const Caches* caches = nullptr;     // null: there are none
  RequestSampler* sampler = nullptr;  // null: no write is sampled

  // Whether a read may block the calling thread on disk. It must not on threads with peer traffic.
  bool reads_in_place = true;
  // It is false for forwarded requests, whose senders take the node that answers for the leader.
  bool reads_at_followers = true;

  // Returns whether a follower may serve a linearizable read. A client that routes must instead
  // learn of the leader.
  [[nodiscard]] bool MayReadAtFollower(const kv::v1::RequestHeader& header) const {
    return reads_at_followers && header.placement_epoch() == 0;
  }

  // Calls ReplicaHost::TryLeaseGet if `reads_in_place` allows it.
  [[nodiscard]] std::optional<ReadAnswer> TryLeaseGet(GroupId group, std::string_view key) const {
    return reads_in_place ? host->TryLeaseGet(group, key) : std::nullopt;
  }
  // Calls ReplicaHost::Write with a client's write, which may be sampled.
  void Write(const kv::v1::Keyspace& keyspace, GroupId group, internal::v1::Command command,
             CallOptions options, Callback<WriteAnswer> done) const;
  // Returns `error`, but TOO_STALE in place of a KEYSPACE_NOT_FOUND that rests on an outdated view.
  [[nodiscard]] absl::Status UnlessStale(absl::Status error, const ClusterView& used) const;
  // Returns the time for request ids. It is never 0, which would make an id look infinitely old.
  [[nodiscard]] uint64_t ClusterTimeMicros() const;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_SERVICE_CONTEXT_H_
