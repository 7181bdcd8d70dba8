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

// Stores writes for unreachable owners of sloppy keyspaces. Hints are records of a dedicated owner
// group (HintOwnerOf in replica_specs.h), so they share the node's fsync, and only the newest of a
// key is kept. HintedHandoff delivers them to their owners and then deletes them.
//
// The size limit is never exceeded: a hint counts from before it is stored until HintedHandoff has
// scanned all hints and reported their real size. The node owns it. Thread-safe.
class HintStore {
 public:
  struct Parts {
    const Clock* clock = nullptr;
    ReplicaHost* host = nullptr;
    const PublishedView* view = nullptr;
    MetricsRegistry* metrics = nullptr;
  };

  // Hints beyond `bytes_max` are refused. An acknowledged hint is never dropped.
  HintStore(const Parts& parts, uint64_t bytes_max);

  // Serves a request as a stand-in for an owner. `done` runs by the deadline, on any thread.
  void Serve(internal::v1::OwnerRequest request, MonotonicTime deadline,
             absl::AnyInvocable<void(internal::v1::OwnerAnswer)> done);

  // Returns the bytes found by the last scan, plus those accepted since it began.
  [[nodiscard]] uint64_t bytes() const { return bytes_.load(); }
  // Whether a hint was stored after the last complete scan began. bytes() does not tell: a scan
  // that begins between a hint's reservation and its write gives the reservation back.
  [[nodiscard]] bool HasUnscanned() const { return newest_hint_.load() != Progress::kScanned; }
  // Call it before a scan reads anything.
  void BeginScan();
  // Reports that a scan, which began when bytes() was `before`, found `found` bytes. It may have
  // missed hints accepted meanwhile, so those stay counted until the next scan.
  void Settle(uint64_t before, uint64_t found);

 private:
  enum class Progress : uint8_t { kStored, kScanning, kScanned };

  // Returns false if the limit would be exceeded.
  [[nodiscard]] bool Reserve(uint64_t bytes);

  const Parts parts_;
  const uint64_t bytes_max_;
  RecentMerges merges_;
  Counter& taken_;
  std::atomic<uint64_t> bytes_{0};
  std::atomic<Progress> newest_hint_{Progress::kScanned};
};

}  // namespace quorate

#endif  // SERVER_QUORUM_HINT_STORE_H_
