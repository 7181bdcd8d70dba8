#ifndef SERVER_MAINTENANCE_DEDUPLICATION_TRIMMER_H_
#define SERVER_MAINTENANCE_DEDUPLICATION_TRIMMER_H_

#include <cstddef>
#include <map>
#include <vector>

#include "common/periodic_task.h"
#include "internal/v1/peer.pb.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/cluster/state/cluster_view.h"
#include "server/replication/replica_host.h"
#include "server/runtime/metrics.h"

namespace quorate {

// Returns what to ask of each leader's node, so that the deduplication tables of `replicas` fit
// into `bytes_max`. The oldest ids of all tables go first, but none of the last few seconds.
[[nodiscard]] std::map<NodeId, internal::v1::TrimRequest> PlanTrims(
    const std::vector<ReplicaStats>& replicas, size_t bytes_max, MonotonicTime now);

// Keeps the deduplication tables of all replicas on this node within a limit of memory. Each table
// is bounded, but their number is not, and only writes evict from them. So without this a node
// would reach its memory limit, and then refuse writes for good.
//
// A keyspace with `decides_for_others` keeps answers with the values of other keyspaces, which must
// not outlive a purge of those (FileEraser). So its ids also go by age when it gets no writes.
//
// The tables are replicated, so only a leader's TrimCommand can shrink one. A node that is over
// the limit asks the leaders again at each poll.
//
// The node owns it. Thread-safe.
class DeduplicationTrimmer : public EnvelopeReceiver {
 public:
  struct Parts {
    const Clock* clock = nullptr;
    ReplicaHost* host = nullptr;
    const PublishedView* view = nullptr;
    MetricsRegistry* metrics = nullptr;
    PeerMessenger* messenger = nullptr;
  };

  // The limits are those of ReplicaHost::Options.
  DeduplicationTrimmer(const Parts& parts, size_t bytes_max, Duration age_max);

  // Polls on `loop` until that stops. Call it on that loop.
  void Start(Executor* loop);
  void OnEnvelope(internal::v1::Envelope envelope) override { Propose(envelope.trim_request()); }

 private:
  void Poll();
  void Ask(std::map<NodeId, internal::v1::TrimRequest> requests, NodeId self);
  void Propose(const internal::v1::TrimRequest& request);

  const Parts parts_;
  const size_t bytes_max_;
  const Duration age_max_;
  Counter& trims_;
  PeriodicTask ticker_;
};

}  // namespace quorate

#endif  // SERVER_MAINTENANCE_DEDUPLICATION_TRIMMER_H_
