#ifndef SERVER_QUORUM_OWNER_CLIENT_H_
#define SERVER_QUORUM_OWNER_CLIENT_H_

#include <optional>
#include <vector>

#include "common/callback.h"
#include "internal/v1/peer.pb.h"
#include "server/quorum/quorum_partition.h"
#include "server/replication/replica_answers.h"
#include "server/runtime/disk_state.h"
#include "server/runtime/round_trips.h"
#include "server/runtime/runtime.h"

namespace quorate {

// A coordinator's access to owners: their placement, their liveness and their data. Thread-safe.
class OwnerClient {
 public:
  virtual ~OwnerClient() = default;

  // Sends one request to an owner, which may be this node. `done` runs once, by `until`, on any
  // thread, perhaps before this returns. A refusal is an answer; an error means that none came.
  virtual void Ask(NodeId node, internal::v1::OwnerRequest request, MonotonicTime until,
                   Callback<internal::v1::OwnerAnswer> done) = 0;
  // Like Ask, but reads a page of an owner's records or a stand-in's hints. A refusal is an error,
  // and kDataLoss if the owner is damaged.
  virtual void AskPage(const QuorumPartition& partition, const QuorumPartition::Owner& owner,
                       const PageQuery& query, MonotonicTime until, Callback<PageAnswer> done) = 0;

  // This node always counts as alive.
  [[nodiscard]] virtual bool SeemsAlive(NodeId node) const = 0;
  [[nodiscard]] virtual const RoundTrips& round_trips() const { return RoundTrips::None(); }
  // Returns whether a recent heartbeat shows that the node would accept this OwnerRequest.wall_us.
  [[nodiscard]] virtual bool ConfirmsTime(NodeId /*node*/, WallMicros /*wall_us*/) const {
    return false;
  }
  // Returns what the node has last reported of its disk.
  [[nodiscard]] virtual DiskState DiskOf(NodeId /*node*/) const { return {}; }
  [[nodiscard]] bool IsFull(NodeId node) const { return DiskOf(node).level >= DiskLevel::kFull; }
  // Returns the partition with a newer placement, which an operation must adopt because owners
  // refuse older ones. Returns nullopt if this node knows none, or the partition is gone.
  [[nodiscard]] virtual std::optional<QuorumPartition> Renewed(
      const QuorumPartition& partition) const = 0;
  // Returns the live nodes that may stand in for the partition's owners, in an order that all nodes
  // agree on. Only sloppy keyspaces use it.
  [[nodiscard]] virtual std::vector<NodeId> StandIns(const QuorumPartition& partition) const = 0;
};

}  // namespace quorate

#endif  // SERVER_QUORUM_OWNER_CLIENT_H_
