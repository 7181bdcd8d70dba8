#ifndef SERVER_CLUSTER_META_RECOVERY_H_
#define SERVER_CLUSTER_META_RECOVERY_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "common/periodic_task.h"
#include "kv/v1/admin.pb.h"
#include "server/cluster/local_member.h"
#include "server/cluster/meta_client.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/state/cluster_view.h"
#include "server/cluster/state/state_publisher.h"
#include "server/replication/replica_host.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Implements Admin.RecoverCluster: replaces a lost meta group, starting from this node's cluster
// state. Only the operator knows whether the lost voters are gone for good. This class checks what
// it can: it refuses while a node with the same history leads, and first adopts any newer state
// that a peer holds. See state/state_recovery.h for the remaining steps.
//
// Owned by Membership. Runs on the control loop unless a method says otherwise.
class MetaRecovery {
 public:
  using Response = kv::v1::RecoverClusterResponse;
  // These must outlive this object.
  struct Parts {
    const LocalMember* own;
    ReplicaHost* host;
    const PublishedView* view;
    const MetaClient* meta;
    StatePublisher* publisher;
    const Liveness* liveness;
  };

  MetaRecovery(const Runtime& runtime, const Parts& parts)
      : clock_(runtime.clock), control_(runtime.workers[0]), parts_(parts) {}

  // Calls `done` by the deadline, with OK once the new meta group has made a change. Thread-safe.
  void Recover(const kv::v1::RecoverClusterRequest& request, MonotonicTime deadline,
               Callback<Response> done);
  // Called on every Membership tick, so that a recovery completes even if its caller has left.
  void BeginLine(const ClusterView& view);
  // Fails all pending calls.
  void Stop();

 private:
  static constexpr size_t kCallsMax = 16;

  struct Call {
    kv::v1::RecoverClusterRequest request;
    MonotonicTime began;
    MonotonicTime deadline;
    Callback<Response> done;
    // The epoch of the state offered to the publisher, or 0 if nothing has been done yet.
    uint64_t epoch = 0;
  };
  // Nullopt means that the call must be polled again.
  using Answer = std::optional<absl::StatusOr<Response>>;

  void Add(Call call);
  PeriodicTask::NextRun Poll();
  [[nodiscard]] Answer Advance(Call* call);
  [[nodiscard]] Answer Decide(const ClusterView& view, Call* call);
  [[nodiscard]] absl::Status Refusal(const ClusterView& view, const Call& call) const;
  // Returns why the recovery must wait, or an empty string.
  [[nodiscard]] std::string WaitsFor(const ClusterView& view, const Call& call) const;
  [[nodiscard]] Response ResponseOf(const ClusterView& view, uint64_t line, bool changed) const;

  Clock* const clock_;
  Executor* const control_;
  const Parts parts_;
  bool stopped_ = false;
  bool proposing_ = false;
  // A poll is scheduled whenever this is not empty.
  std::list<Call> calls_;
  PeriodicTask poller_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_META_RECOVERY_H_
