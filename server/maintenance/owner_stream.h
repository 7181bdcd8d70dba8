// Brings new owners of quorum partitions up to date.
#ifndef SERVER_MAINTENANCE_OWNER_STREAM_H_
#define SERVER_MAINTENANCE_OWNER_STREAM_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "server/cluster/state/cluster_view.h"
#include "server/exchange/page_exchange.h"
#include "server/quorum/owner_client.h"
#include "server/replication/replica_host.h"
#include "server/replication/replica_listener.h"
#include "server/runtime/coroutine.h"
#include "server/runtime/runtime.h"

namespace quorate {

class LogWriter;

// What a new owner on this node does while its partition moves. Since the move began every write
// also goes to W of the coming owners; what was written before, it fetches from the owners that
// were there: each of them first refuses, durably, whoever still goes by the placement before the
// move, and is then read from end to end, deletions included. So many of them are read that every
// earlier write needed one (N-W+1): what was acknowledged is here then. And so many refuse that
// every earlier read needed one, too (max(N-W, N-R)+1): then nobody can go by that placement any
// more. An owner that is quarantined refuses everybody, but has nothing to read; one whose data is
// damaged may refuse and yet not be read to the end. Only then the move may end.
//
// An owner that takes its old place again, since the move was cancelled, was asked for every
// write meanwhile: it has nothing to fetch.
//
// Remembers nothing: after a crash it begins anew, and merges do no harm twice. Owned by the node;
// control loop only, and its callbacks run there.
class OwnerStream : public ViewListener {
 public:
  struct Parts {
    const Clock* clock = nullptr;
    Executor* control = nullptr;
    ReplicaHost* host = nullptr;
    OwnerClient* owners = nullptr;
    PageClient* pages = nullptr;
    LogWriter* log = nullptr;
    // Told, once a second until the cluster state says so, that a partition's new owners have
    // everything.
    ReplicaListener* listener = nullptr;
  };

  explicit OwnerStream(const Parts& parts) : parts_(parts) {}

  void OnView(std::shared_ptr<const ClusterView> view) override;

 private:
  struct Source {
    NodeId node{};
    uint64_t owner = 0;
  };
  // One partition's.
  struct Transfer {
    uint64_t group = 0;
    uint64_t epoch = 0;
    ReplicaId self{};
    std::vector<ReplicaId> coming{};
    std::vector<Source> sources{};
    size_t to_read = 0;           // sources; 0: nothing to fetch
    size_t to_refuse = 0;         // sources, those that are read included
    bool siblings = false;        // QuorumPartition::siblings
    std::set<uint64_t> fenced{};  // owners that refuse the placement before, durably
    std::set<uint64_t> read{};    // and were read to the end
    std::set<uint64_t> quarantined{};
    CoroutineScope scope;
  };

  // Returns null if this node has nothing to do for the partition.
  [[nodiscard]] std::unique_ptr<Transfer> PlanTransfer(
      const ClusterView& view, const kv::v1::Keyspace& keyspace,
      const kv::v1::PartitionPlacement& placement) const;
  [[nodiscard]] static bool IsComplete(const Transfer& transfer);
  // Runs until a new view cancels it.
  Coroutine<> Run(Transfer* transfer);
  Coroutine<> Fence(Transfer* transfer, Source source);
  // Fences the source and copies all its records. Fails if the source does not answer properly.
  Coroutine<> CopyFrom(Transfer* transfer, Source source);
  [[nodiscard]] MonotonicTime After(Duration delay) const { return parts_.clock->Now() + delay; }

  const Parts parts_;
  std::map<uint64_t /*group*/, std::unique_ptr<Transfer>> transfers_;
};

}  // namespace quorate

#endif  // SERVER_MAINTENANCE_OWNER_STREAM_H_
