#ifndef SERVER_CLUSTER_MEMBERSHIP_H_
#define SERVER_CLUSTER_MEMBERSHIP_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/callback.h"
#include "common/periodic_task.h"
#include "internal/v1/cluster_state.pb.h"
#include "internal/v1/peer.pb.h"
#include "server/cluster/controllers/disk_gauge.h"
#include "server/cluster/controllers/load_gauge.h"
#include "server/cluster/controllers/placement_controller.h"
#include "server/cluster/controllers/quota_controller.h"
#include "server/cluster/gossip/cluster_state_gossip.h"
#include "server/cluster/gossip/quiescence_gossip.h"
#include "server/cluster/gossip/redis_leader_gossip.h"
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
  // The addresses, zone and weight to advertise. Its node_id is ignored.
  kv::v1::Node announced;
  std::vector<std::string> join;
  MembershipTiming timing;
  std::string data_dir{};
  // The settings of a cluster that this node creates.
  kv::v1::ClusterSettings first_settings{};
};

// Ticks the cluster layer's components and routes control messages to them. This is the only place
// where a new cluster state takes effect. An unjoined node asks the --join addresses to admit it,
// and accepts init. A member without a cluster state pulls one, or resumes an interrupted
// bootstrap.
//
// The components run on the control loop, which is the runtime's first worker. They know only their
// constructor arguments, and not this class. Owned by the node; outlives its loops.
class Membership : public EnvelopeReceiver, public ReplicaListener, public ViewListener {
 public:
  // These must outlive this object.
  struct Parts {
    PeerMessenger* messenger;
    AddressBook* addresses;
    NodeRecords* records;
    StatePublisher* publisher;
    ReplicaHost* host;
    PublishedView* view;
    Liveness* liveness;
    MetaClient* meta;
    const Readiness* readiness;
    const DataStore* data = nullptr;                // if null, the disk is not measured
    AuthorizedWrites* authorized_writes = nullptr;  // if null, no access epoch is reported
    DiskSpace* space = nullptr;                     // if null, the disk always has room
    LogWriter* log = nullptr;                       // if null, a slow disk is not probed
  };

  Membership(const Runtime& runtime, const Parts& parts, const MembershipOptions& options,
             const NodeIdentity& identity);

  // Any thread.
  [[nodiscard]] LoadGauge::Description DescribeLoad() const { return load_.Describe(); }
  [[nodiscard]] const RedisLeaderGossip& redis_leaders() const { return redis_leaders_; }

  // Resumes from the stored state `cached`, whose epoch is 0 if there is none. Runs on the caller's
  // thread, and must precede the messenger's start. `listener` receives each state after it has
  // taken effect, and must outlive the loops.
  void Start(internal::v1::ClusterState cached, ViewListener* listener);
  // Stops all activity and fails pending Init calls. Call on the control loop.
  void StopOnLoop();

  // Calls `done` by the deadline. Thread-safe.
  void Init(bool force, MonotonicTime deadline, Callback<InitAnswer> done) {
    bootstrap_.Init(force, deadline, std::move(done));
  }
  // Returns null unless this node leads the meta group. Thread-safe.
  [[nodiscard]] std::shared_ptr<const ReconcileReport> LatestReport() const {
    return placement_controller_.LatestReport();
  }
  [[nodiscard]] const QuotaController& quotas() const { return quotas_; }
  // Calls `done` by the deadline. Thread-safe.
  void Recover(const kv::v1::RecoverClusterRequest& request, MonotonicTime deadline,
               Callback<kv::v1::RecoverClusterResponse> done) {
    recovery_.Recover(request, deadline, std::move(done));
  }
  // Thread-safe.
  void OnSettled(GroupId group, uint64_t placement_epoch,
                 const std::vector<ReplicaId>& voters) override {
    placement_controller_.OnSettled(group, placement_epoch, voters);
  }
  // Receives the control messages that have no receiver of their own. Thread-safe.
  void OnEnvelope(internal::v1::Envelope envelope) override;
  // Puts a new state into effect. The StatePublisher calls this on the control loop.
  void OnView(std::shared_ptr<const ClusterView> view) override;
  void OnUnstoredView(const std::shared_ptr<const ClusterView>& view) override;

 private:
  // Control messages are dropped while the loop's queue is longer. Senders tolerate loss.
  static constexpr size_t kQueueMax = 10'000;

  void Tick();
  void Dispatch(const internal::v1::Envelope& envelope);
  void OnHeartbeat(const internal::v1::Envelope& envelope, const ClusterView* view);
  void OnJoinResponse(const internal::v1::Envelope& envelope);
  void ApplyView(const ClusterView& view);
  // Returns the peer addresses of all other known nodes and of --join. `view` may be null.
  [[nodiscard]] std::set<std::string> KnownAddresses(const ClusterView* view) const;

  Clock* const clock_;
  Executor* const control_;
  const Parts parts_;
  const std::vector<std::string> join_;
  const Duration tick_interval_;
  // A hint store that has run here goes on, or the hints of the last sloppy keyspace would never be
  // deleted, nor its log truncated. Unset before the first view.
  std::optional<bool> had_hints_;
  ViewListener* listener_ = nullptr;  // constant after Start
  RedisLeaderGossip redis_leaders_;

  // The members below are used only on the control loop.
  bool stopped_ = false;
  PeriodicTask ticker_;
  LocalMember own_;
  ClusterBootstrap bootstrap_;
  JoinClient join_client_;
  JoinHandler join_handler_;
  DiskGauge gauge_;
  LoadGauge load_;
  ClusterStateGossip state_gossip_;
  QuiescenceGossip quiescence_gossip_;
  RollbackProbe rollback_probe_;
  PlacementController placement_controller_;
  QuotaController quotas_;
  MetaRecovery recovery_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_MEMBERSHIP_H_
