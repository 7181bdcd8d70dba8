#ifndef SERVER_WATCH_REPLICA_CHOICE_H_
#define SERVER_WATCH_REPLICA_CHOICE_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "kv/v1/placement.pb.h"
#include "raft/types.h"
#include "server/runtime/round_trips.h"

namespace quorate {

// Chooses the replica that a watcher polls for one partition. It stays with the one that served
// last, which has the changes in memory. If that fails, it tries each live replica, the nearest
// first, because another may still have the changes that one has dropped. It does no I/O.
class ReplicaChoice {
 public:
  enum class Verdict : uint8_t {
    kAgain,    // retry after a pause
    kStalled,  // retry too, but tell the client that the partition is stalled
    kGap,      // no reachable replica has the changes
  };

  // Returns the node to poll, or zero if this round has tried them all.
  [[nodiscard]] NodeId Next(const kv::v1::PartitionPlacement& placement, NodeId self,
                            absl::FunctionRef<bool(NodeId)> seems_alive,
                            const RoundTrips& trips = RoundTrips::None()) const;
  // The same for messages, which every replica keeps. The leader has them first. If the replicas
  // are all too new, the one that served last may still have them, even after it has moved away.
  [[nodiscard]] NodeId NextForMessages(const kv::v1::PartitionPlacement& placement, NodeId self,
                                       absl::FunctionRef<bool(NodeId)> seems_alive,
                                       NodeId leader) const;
  void Served(NodeId node) {
    *this = {};
    last_ = node;
  }
  void Failed(NodeId node, bool gap);
  [[nodiscard]] Verdict EndRound(raft::MonotonicTime now);

 private:
  NodeId last_;
  // These three describe the current round.
  std::vector<NodeId> failed_;
  size_t gaps_ = 0;
  bool last_refused_ = false;  // `last_` refused, though it may have the changes
  // When the first failed round, and the first round with a gap, ended.
  std::optional<raft::MonotonicTime> failing_since_;
  std::optional<raft::MonotonicTime> gap_since_;
};

}  // namespace quorate

#endif  // SERVER_WATCH_REPLICA_CHOICE_H_
