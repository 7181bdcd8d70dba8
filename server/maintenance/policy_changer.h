#ifndef SERVER_MAINTENANCE_POLICY_CHANGER_H_
#define SERVER_MAINTENANCE_POLICY_CHANGER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <set>

#include "absl/functional/any_invocable.h"
#include "common/periodic_task.h"
#include "internal/v1/peer.pb.h"
#include "server/cluster/meta_client.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/cluster/state/cluster_view.h"
#include "server/replication/replica_host.h"
#include "server/runtime/coroutine.h"
#include "server/runtime/runtime.h"

namespace quorate {

class HintedHandoff;
class LogWriter;
class RepairScheduler;

// Does this node's part in each step of a policy change (cluster_state_policy.h):
//
//    begun         Raft: its replicas use the new policy, and their earlier writes are synced.
//                  Quorum: its owners durably reject placements from before the change. If the
//                  keyspace was sloppy, the node has no hints left for it.
//    catching up   Quorum: its owners are repaired against all other owners, and synced.
//                  Raft: the node has stored the cluster state with this step.
//
// The node then reports to the meta leader until the step advances, so no progress is stored. The
// leader proposes the next step once all nodes involved have reported.
//
// The node owns it. Methods run on the control loop unless noted.
class PolicyChanger : public EnvelopeReceiver {
 public:
  struct Parts {
    const Clock* clock = nullptr;
    Executor* control = nullptr;
    ReplicaHost* host = nullptr;
    const PublishedView* view = nullptr;
    const HintedHandoff* hints = nullptr;
    RepairScheduler* repair = nullptr;
    LogWriter* log = nullptr;
    MetaClient* meta = nullptr;
  };

  explicit PolicyChanger(Parts parts) : parts_(std::move(parts)) {}

  // Polls until the loop stops.
  void Start();

  // Receives a PolicyReport that a node has completed a step. Any thread.
  void OnEnvelope(internal::v1::Envelope envelope) override;
  // Calls `done` on the control loop with the result of Waiting. Any thread.
  void ListWaiting(uint64_t keyspace_id, absl::AnyInvocable<void(std::set<NodeId> nodes)> done);
  // Returns the nodes that have not reported the current step. Only the meta leader knows them.
  [[nodiscard]] std::set<NodeId> Waiting(const ClusterView& view,
                                         const kv::v1::Keyspace& keyspace) const;

 private:
  // This node's part in one step of one keyspace's change.
  struct Step {
    uint64_t policy_epoch = 0;
    bool done = false;
    CoroutineScope scope;  // holds the attempt in progress
  };
  struct Reports {
    uint64_t policy_epoch = 0;
    std::set<NodeId> nodes{};
  };

  void Tick();
  // Whether repair and hinted handoff have done what the step needs of them.
  [[nodiscard]] bool IsReady(const ClusterView& view, const kv::v1::Keyspace& keyspace) const;
  // Makes one attempt at the step. After a failure, the next tick makes another.
  Coroutine<> TryStep(NodeId self, kv::v1::Keyspace keyspace, Step* step);
  Coroutine<> Fence(ReplicaId owner, uint64_t placement_epoch);
  void RecordReport(NodeId from_node, const internal::v1::PolicyReport& report);
  void Advance(const ClusterView& view, const kv::v1::Keyspace& keyspace);
  // At the meta leader, turns off the leases that were only a default of earlier releases.
  void TurnLeasesOff(const ClusterView& view);

  const Parts parts_;
  std::map<uint64_t /*keyspace*/, Step> steps_;
  PeriodicTask ticker_;
  // Only the meta leader uses these.
  std::map<uint64_t /*keyspace*/, Reports> reports_;
  bool proposing_ = false;
};

}  // namespace quorate

#endif  // SERVER_MAINTENANCE_POLICY_CHANGER_H_
