// One comparison of what an owner on this node holds with another owner's copy.
#ifndef SERVER_QUORUM_REPAIR_SWEEP_H_
#define SERVER_QUORUM_REPAIR_SWEEP_H_

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "internal/v1/peer.pb.h"
#include "server/quorum/coordinator.h"
#include "server/quorum/digest_tracker.h"
#include "server/quorum/quorum_partition.h"
#include "server/replication/replica_host.h"
#include "server/runtime/byte_rate.h"
#include "server/runtime/coroutine.h"
#include "server/runtime/runtime.h"

namespace quorate {

// First the digests (record_digest.h). Where they differ, a sweep in key order over the parts that
// do: each side's fingerprints show the keys whose records are not the same, and an atomic read of
// such a key on both owners leaves both with the newer one. So what goes over the network grows
// with what differs, and with the size of the parts that hold it, not with the data.
//
// With a DigestTracker only those parts are searched whose difference lasts: what is being written
// meanwhile is none.
//
// Control loop.
class RepairSweep {
 public:
  // All outlive it.
  struct Tools {
    const QuorumContext* context = nullptr;
    ReplicaHost* host = nullptr;
    Coordinator* coordinator = nullptr;
    uint64_t bytes_per_second = 0;  // about what it may send and receive
  };
  struct Result {
    bool equal = false;     // nothing differed, or nothing that was not on its way
    bool searched = false;  // for the keys that differ
    uint64_t keys = 0;      // were mended
    uint64_t bytes = 0;     // went over the network, about
  };

  // `pair`: the partition with two owners, the one on this node first, and quorums of both.
  // `watch`: of earlier comparisons of the two; null: whatever differs is searched for at once.
  RepairSweep(const Tools& tools, QuorumPartition pair, std::shared_ptr<DigestTracker> tracker)
      : tools_(tools),
        pair_(std::move(pair)),
        tracker_(std::move(tracker)),
        rate_(tools.bytes_per_second) {}

  // Call it once. After an error, the keys repaired so far stay repaired, and result() counts them.
  Coroutine<> Run();
  [[nodiscard]] const Result& result() const { return result_; }
  // How far through the keys it is.
  [[nodiscard]] uint32_t percent() const;

 private:
  // Returns a bitmap of the digest parts to search, or an empty string if there are none.
  Coroutine<std::string> CompareDigests();
  Coroutine<> RepairKey(std::string key);
  Coroutine<internal::v1::OwnerAnswer> AskOther(internal::v1::OwnerRequest request);
  void Spend(uint64_t bytes);
  [[nodiscard]] MonotonicTime Deadline() const;

  const Tools tools_;
  const QuorumPartition pair_;
  const std::shared_ptr<DigestTracker> tracker_;
  Result result_;
  ByteRate rate_;         // of questions and answers
  uint64_t records_ = 0;  // in the local replica
  uint64_t scanned_ = 0;
};

}  // namespace quorate

#endif  // SERVER_QUORUM_REPAIR_SWEEP_H_
