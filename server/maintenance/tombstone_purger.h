#ifndef SERVER_MAINTENANCE_TOMBSTONE_PURGER_H_
#define SERVER_MAINTENANCE_TOMBSTONE_PURGER_H_

#include <cstdint>
#include <map>
#include <optional>

#include "common/periodic_task.h"
#include "internal/v1/peer.pb.h"
#include "server/cluster/meta_client.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/cluster/state/cluster_view.h"
#include "server/maintenance/purge_requests.h"
#include "server/replication/replica_host.h"
#include "server/runtime/coroutine.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

namespace quorate {

struct PurgeOptions {
  // The minimum time between purges of a keyspace. Each one repairs all its owners.
  Duration interval = std::chrono::hours(1);
  // Younger tombstones are kept. This affects only cost: safety never depends on a timer.
  Duration keep = std::chrono::minutes(10);
  Duration poll_interval = std::chrono::seconds(10);
};

// Removes tombstones from quorum keyspaces once no copy of the deleted value can come back. Nodes
// with tombstones request a purge, and the meta leader starts a policy change
// (cluster_state_policy.h) that only raises the purge floor, a stamp F:
//
//    begun         Coordinators issue only stamps above F, and owners durably reject those that
//                  do not know of the change. No hints are left.
//    catching up   All owners are repaired, so a record below F is on all of them or on none.
//    complete      Each node fences its owners again, and removes their tombstones up to F.
//
// A value that expired before F counts as a tombstone. A node that is down blocks the purge until
// it returns or is removed (kvctl node remove).
//
// The node owns it. Methods run on the control loop unless noted.
class TombstonePurger : public EnvelopeReceiver {
 public:
  struct Parts {
    const Clock* clock = nullptr;
    Executor* control = nullptr;
    ReplicaHost* host = nullptr;
    const PublishedView* view = nullptr;
    MetricsRegistry* metrics = nullptr;
    const Liveness* liveness = nullptr;
    MetaClient* meta = nullptr;
  };

  TombstonePurger(Parts parts, const PurgeOptions& options);

  // Polls until the loop stops.
  void Start();
  // Receives a PolicyReport that requests a purge floor. Any thread.
  void OnEnvelope(internal::v1::Envelope envelope) override;

 private:
  struct LocalOwner {
    uint64_t floor = 0;                    // tombstones up to this stamp are purged
    uint64_t deletions = 0;                // ReplicaStats::deletions before the last pass
    bool left = false;                     // that pass left younger tombstones
    uint64_t expiry_us = UINT64_MAX;       // the earliest expiry among the values it left
    MonotonicTime tried{};                 // when the last pass began
    uint64_t deletions_now = 0;            // ReplicaStats::deletions at the last poll
    std::optional<MonotonicTime> since{};  // since when it has had something to purge
  };
  // One scan that purges an owner. Its results go to the LocalOwner when it completes.
  struct Pass {
    ReplicaId owner{};
    uint64_t placement_epoch = 0;
    uint64_t floor = 0;
    bool siblings = false;
    uint64_t deletions = 0;
    bool left = false;
    uint64_t expiry_us = UINT64_MAX;
  };

  void Tick();
  // Whether the keyspace has tombstones here that are worth a purge.
  bool NeedsPurge(const ClusterView& view, const kv::v1::Keyspace& keyspace,
                  const std::map<uint64_t, uint64_t>& deletions,
                  std::map<uint64_t, LocalOwner>* before);
  // Picks the least recently tried owner whose floor is behind its keyspace's.
  std::optional<Pass> NextPass();
  void MaybeProposePurge(const ClusterView& view, const kv::v1::Keyspace& keyspace);
  [[nodiscard]] uint64_t FloorNow() const;

  // Purges one owner after another. A failure ends it, so that the retry waits for the next tick.
  Coroutine<> PurgeOwners();
  Coroutine<> Purge(Pass* pass);
  Coroutine<WriteAnswer> Write(ReplicaId owner, internal::v1::Command command);
  // Returns the command that removes the page's purgeable records, and notes the rest in `pass`.
  static internal::v1::Command SelectPurgeable(const PageAnswer& page, Pass* pass);

  const Parts parts_;
  const PurgeOptions options_;
  Counter& purged_;
  std::map<uint64_t /*incarnation*/, LocalOwner> owned_;
  // Only the meta leader uses these. With two or more owners, two nodes must request a purge,
  // because one fast clock would otherwise raise the floor for good.
  PurgeRequests requests_;
  bool proposing_ = false;
  PeriodicTask ticker_;
  CoroutineScope scope_{parts_.control};
};

}  // namespace quorate

#endif  // SERVER_MAINTENANCE_TOMBSTONE_PURGER_H_
