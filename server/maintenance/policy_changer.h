// A node's part in changes of keyspaces' policies (cluster_state_policy.h).
#ifndef SERVER_MAINTENANCE_POLICY_CHANGER_H_
#define SERVER_MAINTENANCE_POLICY_CHANGER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <set>

#include "absl/functional/any_invocable.h"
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

// For each keyspace that is being altered the node does what the step asks of it:
//
//   begun         raft: its replicas go by the new policy, and what they wrote before is synced.
//                 Quorum: its owners refuse, durably, whoever goes by a placement from before the
//                 change; and it keeps no hint for the keyspace if that was sloppy.
//   catching up   what it owns was compared with every other owner since, made equal, and synced.
//                 Raft: nothing but to have stored the state that says so.
//
// Then it says so to the leader of the meta group, again and again until the state goes on, so
// nothing need be remembered. There it gathers what the nodes say, and proposes the next step when
// all that matter are through.
//
// Owned by the node. Control loop, but for what says otherwise.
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

  // Goes on for as long as the loop runs.
  void Start();

  // Any thread. A PolicyReport of a step.
  void OnEnvelope(internal::v1::Envelope envelope) override;
  // Any thread; `done` comes on the control loop. What the change waits for, as far as this node,
  // the leader of the meta group, has heard.
  void ListWaiting(uint64_t keyspace_id, absl::AnyInvocable<void(std::set<NodeId> nodes)> done);
  // The same at once, of a keyspace of `view`.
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

  const Parts parts_;
  std::map<uint64_t /*keyspace*/, Step> steps_;
  // On the leader of the meta group.
  std::map<uint64_t /*keyspace*/, Reports> reports_;
  bool proposing_ = false;
};

}  // namespace quorate

#endif  // SERVER_MAINTENANCE_POLICY_CHANGER_H_
