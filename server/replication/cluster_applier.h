#ifndef SERVER_REPLICATION_CLUSTER_APPLIER_H_
#define SERVER_REPLICATION_CLUSTER_APPLIER_H_

#include <string>

#include "absl/status/status.h"
#include "internal/v1/command.pb.h"

namespace quorate {

// Applies the meta group's commands to the cluster state; server/cluster/state/ implements it. It
// is called on the apply loop, in log order.
class ClusterApplier {
 public:
  virtual ~ClusterApplier() = default;
  // Sets `new_state`, which the host stores in the same batch as the applied index, or leaves it
  // empty for a harmless repeat. An error rejects the command and leaves the state unchanged. The
  // proposer receives it with the outcome "not done".
  virtual absl::Status ApplyCluster(const internal::v1::ClusterCommand& command,
                                    std::string* new_state) = 0;
  // Receives the stored state, possibly empty, at start-up and after a snapshot is installed.
  virtual void RestoreCluster(const std::string& state) = 0;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_CLUSTER_APPLIER_H_
