// Brings new owners of quorum partitions up to date.
#ifndef SERVER_MAINTENANCE_OWNER_STREAM_H_
#define SERVER_MAINTENANCE_OWNER_STREAM_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "internal/v1/peer.pb.h"
#include "server/cluster/state/cluster_view.h"
#include "server/exchange/page_exchange.h"
#include "server/quorum/owner_client.h"
#include "server/replication/replica_host.h"
#include "server/replication/replica_listener.h"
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
  struct Task {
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
    size_t next = 0;        // the source that is being read
    std::string begin{};    // from there
    bool replaced = false;  // by a later placement
  };
  using SharedTask = std::shared_ptr<Task>;

  // Null: this node has nothing to do for the partition.
  static SharedTask TaskOf(const ClusterView& view, const kv::v1::Keyspace& keyspace,
                           const kv::v1::PartitionPlacement& placement);
  // What comes next: another source, or the end.
  void Go(const SharedTask& task);
  void Fence(const SharedTask& task);
  void ReadPage(const SharedTask& task);
  void Merge(const SharedTask& task, internal::v1::ReadPageResponse page);
  void OnMerged(const SharedTask& task, const std::string& last_key, bool more);
  [[nodiscard]] static bool IsEnough(const Task& task);
  // The source does not answer as it should: goes on with the next one.
  void Skip(const SharedTask& task);
  void Settle(const SharedTask& task);
  void Later(const SharedTask& task, Duration pause, void (OwnerStream::*call)(const SharedTask&));
  // Runs there unless the task was replaced.
  void OnControl(const SharedTask& task, absl::AnyInvocable<void()> call);

  const Parts parts_;
  std::map<uint64_t /*group*/, SharedTask> tasks_;
};

}  // namespace quorate

#endif  // SERVER_MAINTENANCE_OWNER_STREAM_H_
