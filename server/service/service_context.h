// What all services of one node work on.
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

class Liveness;
class PageClient;
class ReplicaReader;

// Owned by the node; outlives the services. What it points to may be used from any thread.
struct ServiceContext {
  Clock* clock = nullptr;
  // For timers.
  Executor* control = nullptr;
  ReplicaHost* host = nullptr;
  const PublishedView* view = nullptr;
  // Reads pages on other nodes.
  PageClient* pages = nullptr;
  // Whom to ask first. Null: all nodes seem alive.
  const Liveness* liveness = nullptr;
  // Serves quorum keyspaces.
  Coordinator* coordinator = nullptr;
  // Serves reads of raft keyspaces that may be old.
  ReplicaReader* replica_reader = nullptr;

  // Whether a read may wait for the disk on the thread that asks. Not on those that carry the
  // messages between nodes.
  bool reads_in_place = true;

  // As ReplicaHost's, where reads are done in place.
  [[nodiscard]] std::optional<ReadAnswer> TryLeaseGet(GroupId group, std::string_view key) const {
    return reads_in_place ? host->TryLeaseGet(group, key) : std::nullopt;
  }
  // For request ids: never 0, which would make an id look infinitely old.
  [[nodiscard]] uint64_t ClusterTimeMicros() const;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_SERVICE_CONTEXT_H_
