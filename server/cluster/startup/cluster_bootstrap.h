#ifndef SERVER_CLUSTER_STARTUP_CLUSTER_BOOTSTRAP_H_
#define SERVER_CLUSTER_STARTUP_CLUSTER_BOOTSTRAP_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/callback.h"
#include "raft/types.h"
#include "server/cluster/local_member.h"
#include "server/cluster/membership_options.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/cluster/startup/bootstrap_probe.h"
#include "server/cluster/state/cluster_view.h"
#include "server/replication/replica_host.h"
#include "server/runtime/runtime.h"

namespace quorate {

struct InitAnswer {
  std::string cluster_id;  // 16 bytes
  NodeId node_id{};
  bool created = false;
};

// Implements `kvctl init`: makes this node the first member of a new cluster. It continues until a
// cluster state exists, even across a restart:
//
//   probing    BootstrapProbe checks for an existing cluster or a competing bootstrap.
//   saving     The new cluster id is persisted. This cannot be undone.
//   proposing  The meta group, whose only voter is this node, commits the first entry.
//
// Concurrent Init calls share the result. Owned by Membership. Runs on the control loop unless a
// method says otherwise.
class ClusterBootstrap {
 public:
  // These must outlive this object.
  struct Parts {
    LocalMember* own;
    PeerMessenger* messenger;
    ReplicaHost* host;
    const PublishedView* view;
  };

  ClusterBootstrap(const Runtime& runtime, const Parts& parts, const std::vector<std::string>& join,
                   const MembershipTiming& timing, kv::v1::ClusterSettings first_settings = {});

  // Calls `done` by the deadline. Thread-safe.
  void Init(bool force, MonotonicTime deadline, Callback<InitAnswer> done);
  // Runs the proposing phase, on a first node that has no cluster state yet.
  void StartMetaGroup();
  // Completes all pending Init calls, once the node has created or joined a cluster or failed to.
  void Answer(const absl::Status& status);
  // Stops all activity and fails pending Init calls.
  void Stop();

  // A probing node must not join a cluster, because it may be about to create one.
  [[nodiscard]] bool IsProbing() const { return bootstrap_probe_.probing(); }
  void OnProbeRequest(const internal::v1::Envelope& envelope) {
    bootstrap_probe_.OnProbeRequest(envelope);
  }
  void OnProbeResponse(const internal::v1::Envelope& envelope) {
    bootstrap_probe_.OnProbeResponse(envelope);
  }

 private:
  struct Waiter {
    bool created = false;
    Callback<InitAnswer> done;
  };

  static constexpr size_t kWaitersMax = 64;

  void InitOnLoop(bool force, MonotonicTime deadline, Callback<InitAnswer> done);
  void AddWaiter(bool created, MonotonicTime deadline, Callback<InitAnswer> done);
  void CreateCluster();
  void Propose();

  Clock* const clock_;
  Executor* const control_;
  const uint64_t seed_;
  const Parts parts_;
  const Duration proposal_interval_;
  const kv::v1::ClusterSettings first_settings_;
  BootstrapProbe bootstrap_probe_;
  bool stopped_ = false;
  uint64_t next_waiter_ = 0;
  std::map<uint64_t, Waiter> waiters_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STARTUP_CLUSTER_BOOTSTRAP_H_
