#ifndef SERVER_CLUSTER_STATE_META_GROUP_H_
#define SERVER_CLUSTER_STATE_META_GROUP_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/state/shared_state.h"
#include "server/cluster/state/state_publisher.h"
#include "server/cluster/state/stored_state.h"
#include "server/replication/cluster_applier.h"

namespace quorate {

// The state machine of the local meta replica. It is saved and restored in StoredState's encoding.
//
// Owned by the node and passed to its ReplicaHost. Called only on the apply loop.
class MetaGroup final : public ClusterApplier {
 public:
  // Every new state is offered to the publisher.
  explicit MetaGroup(StatePublisher* publisher) : publisher_(publisher) {}

  absl::Status ApplyCluster(const internal::v1::ClusterCommand& command,
                            std::string* new_state) override;
  void RestoreCluster(const std::string& state) override;

  // May be ahead of the published view, which waits until the state is durable. Thread-safe.
  [[nodiscard]] const std::atomic<uint64_t>& applied_epoch() const { return applied_epoch_; }

 private:
  // Offers the publisher an immutable copy that shares unchanged parts with the previous one.
  // Returns the encoded delta, if there is one.
  std::vector<std::string> OfferChange(const internal::v1::ClusterCommand& command);

  StatePublisher* const publisher_;
  internal::v1::ClusterState state_;
  // An immutable copy of `state_`, or null before the first state.
  std::shared_ptr<const SharedState> shared_;
  StoredState stored_;  // in the replica's data
  // The stored state could not be read: nothing can be applied to it.
  bool damaged_ = false;
  std::atomic<uint64_t> applied_epoch_ = 0;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_META_GROUP_H_
