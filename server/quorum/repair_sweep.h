#ifndef SERVER_QUORUM_REPAIR_SWEEP_H_
#define SERVER_QUORUM_REPAIR_SWEEP_H_

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "common/byte_rate.h"
#include "internal/v1/peer.pb.h"
#include "server/quorum/coordinator.h"
#include "server/quorum/digest_tracker.h"
#include "server/quorum/quorum_partition.h"
#include "server/replication/replica_host.h"
#include "server/runtime/coroutine.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Repairs a local owner against one other owner. It compares their digests (record_digest.h), then
// the record fingerprints of the parts that differ, in key order. An atomic read of each differing
// key leaves both owners with the newer record. Traffic thus grows with the differences and the
// size of their parts, not with all the data.
//
// RepairScheduler owns it and runs it on the control loop.
class RepairSweep {
 public:
  // These must outlive the sweep.
  struct Tools {
    const QuorumContext* context = nullptr;
    ReplicaHost* host = nullptr;
    Coordinator* coordinator = nullptr;
    uint64_t bytes_per_second = 0;       // the approximate budget for sending and receiving
    const Pressure* pressure = nullptr;  // if set, it lowers that budget
  };
  struct Result {
    bool equal = false;     // nothing differed, apart from writes in flight
    bool searched = false;  // it went on from digests to keys
    uint64_t keys = 0;      // keys repaired
    uint64_t bytes = 0;     // approximate network traffic
  };

  // `pair` has two owners, the local one first, and quorums of two. `tracker` holds their earlier
  // digests, to tell lasting differences from writes in flight. If null, all are searched.
  RepairSweep(const Tools& tools, QuorumPartition pair, std::shared_ptr<DigestTracker> tracker)
      : tools_(tools),
        pair_(std::move(pair)),
        tracker_(std::move(tracker)),
        rate_(tools.bytes_per_second) {}

  // Call it once. After an error, the keys repaired so far stay repaired, and result() counts them.
  Coroutine<> Run();
  [[nodiscard]] const Result& result() const { return result_; }
  // The share of the local records scanned so far.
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
  absl::Status skipped_;  // why some key was not repaired, although the sweep went on
  ByteRate rate_;         // counts requests and answers
  uint64_t records_ = 0;  // in the local replica
  uint64_t scanned_ = 0;
};

}  // namespace quorate

#endif  // SERVER_QUORUM_REPAIR_SWEEP_H_
