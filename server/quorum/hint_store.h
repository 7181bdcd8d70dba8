// What a node does in the place of owners of sloppy keyspaces that could not be reached.
#ifndef SERVER_QUORUM_HINT_STORE_H_
#define SERVER_QUORUM_HINT_STORE_H_

#include <atomic>
#include <cstdint>

#include "absl/functional/any_invocable.h"
#include "internal/v1/peer.pb.h"
#include "server/cluster/state/cluster_view.h"
#include "server/quorum/recent_merges.h"
#include "server/replication/replica_host.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Keeps writes as records of an owner's group of its own (replica_specs.h, HintOwnerOf): durable in
// the node's one fsync, and of each key only the newest is kept. HintedHandoff brings them to their
// owners, and forgets them then.
//
// Never holds more than it may: what is taken counts from before it is stored until HintedHandoff
// has looked through all there is and says what that came to. Owned by the node. Any thread.
class HintStore {
 public:
  struct Parts {
    const Clock* clock = nullptr;
    ReplicaHost* host = nullptr;
    const PublishedView* view = nullptr;
    MetricsRegistry* metrics = nullptr;
  };

  // Takes no more hints than come to `bytes_max`: none that was acknowledged is ever dropped.
  HintStore(const Parts& parts, uint64_t bytes_max);

  // Does what this node is asked in the place of an owner; `done` comes by the deadline, on any
  // thread.
  void Serve(internal::v1::OwnerRequest request, MonotonicTime deadline,
             absl::AnyInvocable<void(internal::v1::OwnerAnswer)> done);

  // Kept as of the last look, and taken since that began.
  [[nodiscard]] uint64_t bytes() const { return bytes_.load(); }
  // A look at all hints, which began when bytes() was `before`, has found so many. It may have
  // missed what was taken meanwhile: that counts until the next one.
  void Settle(uint64_t before, uint64_t found) { bytes_.fetch_add(found - before); }

 private:
  // False: it would be more than may be kept.
  [[nodiscard]] bool Reserve(uint64_t bytes);

  const Parts parts_;
  const uint64_t bytes_max_;
  RecentMerges merges_;
  Counter& taken_;
  std::atomic<uint64_t> bytes_{0};
};

}  // namespace quorate

#endif  // SERVER_QUORUM_HINT_STORE_H_
