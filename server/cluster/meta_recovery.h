// Brings back a cluster state whose meta group is lost: Admin.RecoverCluster on the node that is
// asked.
#ifndef SERVER_CLUSTER_META_RECOVERY_H_
#define SERVER_CLUSTER_META_RECOVERY_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "kv/v1/admin.pb.h"
#include "server/cluster/local_member.h"
#include "server/cluster/meta_client.h"
#include "server/cluster/state/cluster_view.h"
#include "server/cluster/state/state_publisher.h"
#include "server/replication/replica_host.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Whether the lost voters are gone for good only the operator knows. What this node can see for
// itself it does: it refuses while anybody of its history leads, and first takes any newer state
// that a peer holds. state/state_recovery.h has the steps that follow.
//
// Owned by Membership. Control loop, but for what says otherwise.
class MetaRecovery {
 public:
  using Response = kv::v1::RecoverClusterResponse;
  // All outlive it.
  struct Parts {
    const LocalMember* own;
    ReplicaHost* host;
    const PublishedView* view;
    const MetaClient* meta;
    StatePublisher* keeper;
  };

  MetaRecovery(const Runtime& runtime, const Parts& parts)
      : clock_(runtime.clock), control_(runtime.workers[0]), parts_(parts) {}

  // Any thread. Answers by the deadline; done means that the new meta group has made its first
  // change.
  void Recover(const kv::v1::RecoverClusterRequest& request, MonotonicTime deadline,
               Callback<Response> done);
  // At each turn of Membership: a line that was decided on begins, whether or not its asker waits.
  void BeginLine(const ClusterView& view);
  // Answers those who wait.
  void Stop();

 private:
  static constexpr size_t kCallsMax = 16;

  struct Call {
    kv::v1::RecoverClusterRequest request;
    MonotonicTime began;
    MonotonicTime deadline;
    Callback<Response> done;
    // Of the state that it has offered to the keeper; 0: nothing is done yet.
    uint64_t epoch = 0;
  };
  // Nothing: it is to be looked at again.
  using Answer = std::optional<absl::StatusOr<Response>>;

  void Add(Call call);
  void Poll();
  [[nodiscard]] Answer Advance(Call* call);
  [[nodiscard]] Answer Decide(const ClusterView& view, Call* call);
  [[nodiscard]] absl::Status Refusal(const ClusterView& view, const Call& call) const;
  // Empty: for nothing.
  [[nodiscard]] std::string WaitsFor(const ClusterView& view, const Call& call) const;
  [[nodiscard]] Response ResponseOf(const ClusterView& view, uint64_t line, bool changed) const;

  Clock* const clock_;
  Executor* const control_;
  const Parts parts_;
  bool stopped_ = false;
  bool proposing_ = false;
  // A poll is due while there are any.
  std::list<Call> calls_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_META_RECOVERY_H_
