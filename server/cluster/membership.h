// The node's place in its cluster: a turn on one loop for each of its parts, and the one place
// where a new cluster state takes effect.
#ifndef SERVER_CLUSTER_MEMBERSHIP_H_
#define SERVER_CLUSTER_MEMBERSHIP_H_

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "common/callback.h"
#include "internal/v1/cluster_state.pb.h"
#include "internal/v1/peer.pb.h"
#include "server/cluster/controllers/disk_gauge.h"
#include "server/cluster/controllers/placement_controller.h"
#include "server/cluster/controllers/quota_controller.h"
#include "server/cluster/gossip/cluster_state_gossip.h"
#include "server/cluster/gossip/quiescence_gossip.h"
#include "server/cluster/local_member.h"
#include "server/cluster/membership_options.h"
#include "server/cluster/meta_client.h"
#include "server/cluster/meta_recovery.h"
#include "server/cluster/peers/address_book.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/cluster/readiness.h"
#include "server/cluster/startup/cluster_bootstrap.h"
#include "server/cluster/startup/join_client.h"
#include "server/cluster/startup/join_handler.h"
#include "server/cluster/startup/rollback_probe.h"
#include "server/cluster/state/cluster_view.h"
#include "server/cluster/state/state_publisher.h"
#include "server/replication/replica_host.h"
#include "server/replication/replica_listener.h"
#include "server/runtime/runtime.h"
#include "server/storage/node_records.h"

namespace quorate {

struct MembershipOptions {
  // What the node announces: addresses, zone, weight; node_id is not looked at.
  kv::v1::Node announced;
  std::vector<std::string> join;
  MembershipTiming timing;
  std::string data_dir{};
};

// A node that belongs to no cluster asks the addresses of --join to let it in, and takes init. A
// member without a cluster state pulls one; a founder without one goes on founding.
//
// Its parts lie on one control loop, the runtime's first worker; they know nothing of each other
// but what their constructors say, and nothing of this class. Owned by the node, outlives its
// loops.
class Membership : public EnvelopeReceiver, public ReplicaListener, public ViewListener {
 public:
  // What it works on. All outlive it.
  struct Parts {
    PeerMessenger* messenger;
    AddressBook* addresses;
    NodeRecords* records;
    StatePublisher* keeper;
    ReplicaHost* host;
    PublishedView* view;
    Liveness* liveness;
    MetaClient* meta;
    const Readiness* readiness;
    const DataStore* data = nullptr;                // null: the disk is not measured
    AuthorizedWrites* authorized_writes = nullptr;  // null: which access holds is not told
  };

  Membership(const Runtime& runtime, const Parts& parts, const MembershipOptions& options,
             const NodeIdentity& identity);

  // Takes up what was stored. `cached` has epoch 0 when there is no cluster state yet. Before the
  // messenger starts; the caller's thread. `listener` is told of each state from now on, once it is
  // in force; it outlives the loops, too.
  void Start(internal::v1::ClusterState cached, ViewListener* listener);
  // Control loop. Nothing happens any more; those who wait for init are refused.
  void StopOnLoop();

  // Any thread. Answers by the deadline.
  void Init(bool force, MonotonicTime deadline, Callback<InitAnswer> done) {
    bootstrap_.Init(force, deadline, std::move(done));
  }
  // Any thread. Null where the meta group is not led.
  [[nodiscard]] std::shared_ptr<const ReconcileReport> NewestLook() const {
    return placement_controller_.NewestLook();
  }
  [[nodiscard]] const QuotaController& quotas() const { return quotas_; }
  // Any thread. Answers by the deadline.
  void Recover(const kv::v1::RecoverClusterRequest& request, MonotonicTime deadline,
               Callback<kv::v1::RecoverClusterResponse> done) {
    recovery_.Recover(request, deadline, std::move(done));
  }
  // Any thread.
  void OnSettled(GroupId group, uint64_t placement_epoch,
                 const std::vector<ReplicaId>& voters) override {
    placement_controller_.OnSettled(group, placement_epoch, voters);
  }
  // Any thread. What the messenger received, but for pages and Raft.
  void OnEnvelope(internal::v1::Envelope envelope) override;
  // Control loop. From the keeper: this state is in force here from now on.
  void OnView(std::shared_ptr<const ClusterView> view) override;

 private:
  // Control messages that wait for the loop; more are dropped, as any envelope may be.
  static constexpr size_t kQueueMax = 10'000;

  void Tick();
  void Dispatch(const internal::v1::Envelope& envelope);
  void OnHeartbeat(const internal::v1::Envelope& envelope, const ClusterView* view);
  void OnJoinResponse(const internal::v1::Envelope& envelope);
  void GoBy(const ClusterView& view);
  // Peer addresses of all other known nodes and of --join. `view` may be null.
  [[nodiscard]] std::set<std::string> KnownAddresses(const ClusterView* view) const;

  Clock* const clock_;
  Executor* const control_;
  const Parts parts_;
  const std::vector<std::string> join_;
  const Duration tick_interval_;
  ViewListener* listener_ = nullptr;  // constant after Start

  // Control loop only, from here on.
  bool stopped_ = false;
  LocalMember own_;
  ClusterBootstrap bootstrap_;
  JoinClient join_client_;
  JoinHandler join_handler_;
  DiskGauge gauge_;
  ClusterStateGossip news_;
  QuiescenceGossip quiescence_gossip_;
  RollbackProbe rollback_probe_;
  PlacementController placement_controller_;
  QuotaController quotas_;
  MetaRecovery recovery_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_MEMBERSHIP_H_
