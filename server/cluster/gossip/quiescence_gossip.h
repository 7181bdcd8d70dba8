#ifndef SERVER_CLUSTER_GOSSIP_QUIESCENCE_GOSSIP_H_
#define SERVER_CLUSTER_GOSSIP_QUIESCENCE_GOSSIP_H_

#include "common/periodic_task.h"
#include "internal/v1/peer.pb.h"
#include "server/cluster/membership_options.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/replication/quiescence_monitor.h"
#include "server/replication/replica_host.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Checks with peers that they still lead the quiet groups which this node follows. Feeds heartbeats
// and ticks to a QuiescenceMonitor. Owned by Membership; control loop only.
class QuiescenceGossip {
 public:
  // The arguments must outlive this object.
  QuiescenceGossip(const Runtime& runtime, PeerMessenger* messenger, ReplicaHost* host,
                   const MembershipTiming& timing)
      : clock_(runtime.clock),
        control_(runtime.workers[0]),
        messenger_(messenger),
        host_(host),
        heartbeat_interval_(timing.heartbeat_interval),
        watch_(host, timing.quiet_silence_max) {}

  // Starts polling for silent leaders.
  void Start();
  void Stop() { poller_.Stop(); }

  void OnHeartbeat(const internal::v1::Envelope& envelope);
  void OnRequest(const internal::v1::Envelope& envelope) const;
  void OnAnswer(const internal::v1::Envelope& envelope) const;

 private:
  Clock* const clock_;
  Executor* const control_;
  PeerMessenger* const messenger_;
  ReplicaHost* const host_;
  const Duration heartbeat_interval_;
  QuiescenceMonitor watch_;
  PeriodicTask poller_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_GOSSIP_QUIESCENCE_GOSSIP_H_
