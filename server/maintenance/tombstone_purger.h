// Removes tombstones in quorum keyspaces, once nothing is left that they stand against.
#ifndef SERVER_MAINTENANCE_TOMBSTONE_PURGER_H_
#define SERVER_MAINTENANCE_TOMBSTONE_PURGER_H_

#include <cstdint>
#include <map>
#include <optional>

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
  // A keyspace's tombstones go at most so often: each time its owners are compared as a whole.
  Duration interval = std::chrono::hours(1);
  // Younger tombstones stay. Nothing but cost hangs on it: no timer decides whether one may go.
  Duration keep = std::chrono::minutes(10);
  Duration look_every = std::chrono::seconds(10);
};

// A tombstone may go when no copy of what was removed is left anywhere that could come back. That
// is brought about by a change of the keyspace (cluster_state_policy.h) that changes nothing but
// its purge floor, a stamp F:
//
//   begun         whoever coordinates gives only stamps above F, and owners refuse, durably, who
//                 does not know of it. No hints are left.
//   catching up   all owners are made equal: what F is above is on all of them, or on none.
//   through       the floor is in force, and owners refuse once more who comes from before.
//                 Tombstones up to F go, on each node by itself.
//
// A node that is down holds it up, for however long; one that was given up does not (kvctl node
// remove).
//
// A value that expired before F counts as its own tombstone.
//
// Each node says when it has tombstones to remove; the leader of the meta group begins.
//
// Owned by the node. Control loop, but for what says otherwise.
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

  // Goes on for as long as the loop runs.
  void Start();
  // Any thread. A PolicyReport with a purge floor.
  void OnEnvelope(internal::v1::Envelope envelope) override;

 private:
  // An owner on this node.
  struct LocalOwner {
    uint64_t floor = 0;                    // tombstones up to there are gone
    uint64_t deletions = 0;                // ReplicaStats::deletions when they went
    bool left = false;                     // there were younger ones
    uint64_t expiry_us = UINT64_MAX;       // the first of the values that were left to expire
    MonotonicTime tried{};                 // when the last pass began
    uint64_t deletions_now = 0;            // ReplicaStats::deletions as of the last look
    std::optional<MonotonicTime> since{};  // there is something to remove
  };
  // Tombstones of one owner being removed.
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
  // Of the owners whose tombstones are to go the one that was not tried for longest.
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
  // On the leader of the meta group. Where there are two owners two nodes must have asked: a clock
  // that is ahead would raise the floor for good.
  PurgeRequests requests_;
  bool proposing_ = false;
  CoroutineScope scope_{parts_.control};
};

}  // namespace quorate

#endif  // SERVER_MAINTENANCE_TOMBSTONE_PURGER_H_
