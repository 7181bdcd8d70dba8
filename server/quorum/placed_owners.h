#ifndef SERVER_QUORUM_PLACED_OWNERS_H_
#define SERVER_QUORUM_PLACED_OWNERS_H_

#include <optional>
#include <vector>

#include "server/cluster/peers/liveness.h"
#include "server/cluster/state/cluster_view.h"
#include "server/quorum/owner_client.h"
#include "server/quorum/owner_exchange.h"

namespace quorate {

// The production OwnerClient: it uses the exchange, the latest cluster view and node liveness. The
// node owns it, and the pointers must outlive it.
class PlacedOwners final : public OwnerClient {
 public:
  PlacedOwners(OwnerExchange* exchange, const PublishedView* view, const Liveness* liveness)
      : exchange_(exchange), view_(view), liveness_(liveness) {}

  void Ask(NodeId node, internal::v1::OwnerRequest request, MonotonicTime until,
           Callback<internal::v1::OwnerAnswer> done) override;
  void AskPage(const QuorumPartition& partition, const QuorumPartition::Owner& owner,
               const PageQuery& query, MonotonicTime until, Callback<PageAnswer> done) override;
  [[nodiscard]] bool SeemsAlive(NodeId node) const override;
  [[nodiscard]] const RoundTrips& round_trips() const override { return liveness_->round_trips(); }
  [[nodiscard]] bool ConfirmsTime(NodeId node, WallMicros wall_us) const override;
  [[nodiscard]] DiskState DiskOf(NodeId node) const override;
  [[nodiscard]] std::optional<QuorumPartition> Renewed(
      const QuorumPartition& partition) const override;
  [[nodiscard]] std::vector<NodeId> StandIns(const QuorumPartition& partition) const override;

 private:
  OwnerExchange* const exchange_;
  const PublishedView* const view_;
  const Liveness* const liveness_;
};

}  // namespace quorate

#endif  // SERVER_QUORUM_PLACED_OWNERS_H_
