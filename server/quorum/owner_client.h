// What coordinating in quorum keyspaces knows of the owners of partitions, and asks of them.
#ifndef SERVER_QUORUM_OWNER_CLIENT_H_
#define SERVER_QUORUM_OWNER_CLIENT_H_

#include <optional>
#include <vector>

#include "common/callback.h"
#include "internal/v1/peer.pb.h"
#include "server/quorum/quorum_partition.h"
#include "server/replication/replica_answers.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Any thread.
class OwnerClient {
 public:
  virtual ~OwnerClient() = default;

  // Asks an owner, which may be this node, once. Answers by `until`, on any thread, perhaps before
  // this returns; an error: nothing was heard.
  virtual void Ask(NodeId node, internal::v1::OwnerRequest request, MonotonicTime until,
                   Callback<internal::v1::OwnerAnswer> done) = 0;
  // The same for a page of what an owner has, or of what a node keeps that stands in for it; an
  // error when it was not served.
  virtual void AskPage(const QuorumPartition& partition, const QuorumPartition::Owner& owner,
                       const PageQuery& query, MonotonicTime until, Callback<PageAnswer> done) = 0;

  // Always true of this node itself.
  [[nodiscard]] virtual bool SeemsAlive(NodeId node) const = 0;
  // The partition by a newer placement, if this node knows one: owners refuse who goes by an older
  // one, so an operation goes on by it. Nothing: it does not, or the partition is gone.
  [[nodiscard]] virtual std::optional<QuorumPartition> Renewed(
      const QuorumPartition& partition) const = 0;
  // Nodes that do not own the partition and seem alive, in an order that all nodes share: who
  // stands in for its owners. Only asked in sloppy keyspaces.
  [[nodiscard]] virtual std::vector<NodeId> StandIns(const QuorumPartition& partition) const = 0;
};

}  // namespace quorate

#endif  // SERVER_QUORUM_OWNER_CLIENT_H_
