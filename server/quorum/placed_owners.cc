#include "server/quorum/placed_owners.h"

#include <utility>

#include "server/quorum/quorum_view.h"
#include "server/replication/clock_skew.h"

namespace quorate {

void PlacedOwners::Ask(NodeId node, internal::v1::OwnerRequest request, MonotonicTime until,
                       Callback<internal::v1::OwnerAnswer> done) {
  exchange_->Ask(node, std::move(request), until, std::move(done));
}

void PlacedOwners::AskPage(const QuorumPartition& partition, const QuorumPartition::Owner& owner,
                           const PageQuery& query, MonotonicTime until, Callback<PageAnswer> done) {
  exchange_->AskPage(partition, owner, query, until, std::move(done));
}

bool PlacedOwners::SeemsAlive(NodeId node) const {
  // A node whose store has failed refuses everything, so no request need wait to hear that.
  return liveness_->SeemsAlive(node) && !liveness_->DiskOf(node).failed;
}

bool PlacedOwners::ConfirmsTime(NodeId node, WallMicros wall_us) const {
  // The other half is for the ways of the heartbeat and of the request.
  return liveness_->ConfirmsTime(node, wall_us, kClockSkewMax / 2);
}

DiskState PlacedOwners::DiskOf(NodeId node) const { return liveness_->DiskOf(node).state; }

std::optional<QuorumPartition> PlacedOwners::Renewed(const QuorumPartition& partition) const {
  return RenewedIn(*view_->Get(), partition);
}

std::vector<NodeId> PlacedOwners::StandIns(const QuorumPartition& partition) const {
  const auto view = view_->Get();
  std::vector<NodeId> nodes = StandInsOf(*view, partition);
  std::erase_if(nodes, [this](NodeId node) { return !SeemsAlive(node); });
  return nodes;
}

}  // namespace quorate
