// Makes this node the first one of a new cluster, once somebody asks for one.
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

// Founding goes on until there is a cluster state, also after a restart in the middle:
//
//   probing    the BootstrapProbe asks whether there is a cluster already, or another founder.
//   saving     the new cluster's id is written down. From here on there is no way back.
//   proposing  the state's first entry goes through the meta group, whose one voter is here.
//
// Whoever asks for a cluster meanwhile waits for the same end. Owned by Membership; control loop,
// but for what says otherwise.
class ClusterBootstrap {
 public:
  // All outlive it.
  struct Parts {
    LocalMember* own;
    PeerMessenger* messenger;
    ReplicaHost* host;
    const PublishedView* view;
  };

  ClusterBootstrap(const Runtime& runtime, const Parts& parts, const std::vector<std::string>& join,
                   const MembershipTiming& timing);

  // Any thread. Answers by the deadline.
  void Init(bool force, MonotonicTime deadline, Callback<InitAnswer> done);
  // For a founder that has no cluster state yet.
  void GoOn();
  // The node has come to belong to a cluster, by whatever way, or could not: answers all who wait.
  void Answer(const absl::Status& status);
  // Those who wait are refused, and nothing happens any more.
  void Stop();

  // A node that probes may be about to found a cluster, so it joins none.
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
  void Found();
  void Propose();

  Clock* const clock_;
  Executor* const control_;
  const uint64_t seed_;
  const Parts parts_;
  const Duration proposal_interval_;
  BootstrapProbe bootstrap_probe_;
  bool stopped_ = false;
  uint64_t next_waiter_ = 0;
  std::map<uint64_t, Waiter> waiters_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STARTUP_CLUSTER_BOOTSTRAP_H_
