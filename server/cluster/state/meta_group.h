// The cluster state as the meta group's replica here has applied it.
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

// What it gives to be stored, and is restored from, are texts of StoredState.
//
// Owned by the node, given to its ReplicaHost. Called on the apply loop only.
class MetaGroup final : public ClusterApplier {
 public:
  // `keeper` is offered every new state.
  explicit MetaGroup(StatePublisher* keeper) : keeper_(keeper) {}

  absl::Status ApplyCluster(const internal::v1::ClusterCommand& command,
                            std::string* new_state) override;
  void RestoreCluster(const std::string& state) override;

  // Of the state here, which views show only once it is durable. Any thread.
  [[nodiscard]] const std::atomic<uint64_t>& applied_epoch() const { return applied_epoch_; }

 private:
  // What the keeper gets has its own memory, of which only what the command changed is new.
  // Returns the delta, encoded, if there is one.
  std::vector<std::string> OfferChange(const internal::v1::ClusterCommand& command);

  StatePublisher* const keeper_;
  internal::v1::ClusterState state_;
  // As `state_`; null before there is one.
  std::shared_ptr<const SharedState> shared_;
  StoredState stored_;  // in the replica's data
  // The stored state could not be read: nothing can be applied to it.
  bool damaged_ = false;
  std::atomic<uint64_t> applied_epoch_ = 0;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_META_GROUP_H_
