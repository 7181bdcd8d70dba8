#ifndef SERVER_MAINTENANCE_OWNER_STREAM_H_
#define SERVER_MAINTENANCE_OWNER_STREAM_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/byte_rate.h"
#include "server/cluster/state/cluster_view.h"
#include "server/cluster/state/former_owners.h"
#include "server/exchange/page_exchange.h"
#include "server/quorum/owner_client.h"
#include "server/replication/replica_host.h"
#include "server/replication/replica_listener.h"
#include "server/runtime/coroutine.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

namespace quorate {

class LogWriter;

// Copies a moving quorum partition to its new owner on this node. Writes since the start of the
// move already reach W of the coming owners. For earlier writes, it fences an old owner, which then
// durably rejects requests under the old placement, and reads all its records and tombstones.
//
// The move may end once N-W+1 old owners are read, which covers every acknowledged write, and
// max(N-W, N-R)+1 are fenced, which leaves the old placement no quorum. A quarantined owner counts
// as fenced but cannot be read, and the same may hold for a damaged one. An owner that returns
// because a move was cancelled was sent every write meanwhile, and copies nothing.
//
// It reads the nearest sources. Each page starts where the last ended, so only one can be in
// flight. To fill a long link, pages grow, and the next is fetched while the last is stored.
//
// Progress is not stored: after a crash the copy restarts, and merges are idempotent. The node owns
// it. All methods and calls to the listener run on the control loop.
class OwnerStream : public ViewListener {
 public:
  struct Parts {
    const Clock* clock = nullptr;
    Executor* control = nullptr;
    ReplicaHost* host = nullptr;
    OwnerClient* owners = nullptr;
    PageClient* pages = nullptr;
    LogWriter* log = nullptr;
    // Is notified of a complete copy once a second, until the cluster state reflects it.
    ReplicaListener* listener = nullptr;
    MetricsRegistry* metrics = nullptr;
    // The combined rate of all copies to this node. It must not be 0.
    uint64_t bytes_per_second = 0;
  };

  explicit OwnerStream(const Parts& parts);

  void OnView(std::shared_ptr<const ClusterView> view) override;

 private:
  struct Source {
    NodeId node{};
    uint64_t owner = 0;
    bool goes_first = false;  // however far it is
    std::string next_key{};   // its records before this key are stored here
    uint64_t failures = 0;    // since the last stored page
    uint64_t last_attempt = 0;
  };
  // One attempt to read a source.
  struct Reading {
    size_t page_bytes = 0;    // what the link is expected to carry in time
    size_t page_entries = 0;  // likewise
    MonotonicTime paid_at{};  // when the rate limit allows the next request
    std::optional<internal::v1::ReadPageResponse> page{};  // fetched, and not yet being stored
  };
  // The copy of one partition.
  struct Transfer {
    uint64_t group = 0;
    uint64_t epoch = 0;
    ReplicaId self{};
    std::vector<ReplicaId> coming{};
    std::vector<Source> sources{};
    std::vector<FormerOwnersNeeded> needed{};  // empty if the move was cancelled
    uint64_t must_read = 0;                    // a source that must be among those read, or 0
    bool siblings = false;                     // QuorumPartition::siblings
    std::set<uint64_t> fenced{};               // sources that durably reject the old placement
    std::set<uint64_t> read{};                 // sources that were read to the end
    std::set<uint64_t> quarantined{};
    CoroutineScope scope;
  };

  // Returns null if this node has nothing to do for the partition.
  [[nodiscard]] std::unique_ptr<Transfer> PlanTransfer(
      const ClusterView& view, const kv::v1::Keyspace& keyspace,
      const kv::v1::PartitionPlacement& placement) const;
  [[nodiscard]] static bool IsComplete(const Transfer& transfer);
  [[nodiscard]] static bool IsMet(const FormerOwnersNeeded& needed, const Transfer& transfer);
  // Returns null if all sources that could help are read or quarantined.
  [[nodiscard]] Source* NextSource(Transfer& transfer) const;
  // Runs until a new view cancels it.
  Coroutine<> Run(Transfer* transfer);
  Coroutine<> Fence(Transfer* transfer, const Source* source);
  // Fences the source and copies all its records. Fails if the source does not answer properly.
  Coroutine<> CopyFrom(Transfer* transfer, Source* source);
  Coroutine<> Fetch(const Transfer* transfer, const Source* source, std::string begin,
                    Reading* reading);
  // Advances Source::next_key. Fails with kAborted if the new owner refuses a write.
  Coroutine<> Store(const Transfer* transfer, Source* source, internal::v1::ReadPageResponse* page);
  [[nodiscard]] MonotonicTime After(Duration delay) const { return parts_.clock->Now() + delay; }

  const Parts parts_;
  ByteRate rate_;
  Counter& bytes_;
  std::map<uint64_t /*group*/, std::unique_ptr<Transfer>> transfers_;
};

}  // namespace quorate

#endif  // SERVER_MAINTENANCE_OWNER_STREAM_H_
