// One comparison of what an owner on this node holds with another owner's copy.
#ifndef SERVER_QUORUM_REPAIR_SWEEP_H_
#define SERVER_QUORUM_REPAIR_SWEEP_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "internal/v1/peer.pb.h"
#include "server/quorum/coordinator.h"
#include "server/quorum/digest_tracker.h"
#include "server/quorum/quorum_partition.h"
#include "server/quorum/record_range.h"
#include "server/replication/replica_host.h"
#include "server/runtime/byte_rate.h"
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
// Keeps itself alive until it is done. Control loop.
class RepairSweep : public std::enable_shared_from_this<RepairSweep> {
 public:
  // All outlive it.
  struct Tools {
    const QuorumContext* context = nullptr;
    ReplicaHost* host = nullptr;
    Coordinator* coordinator = nullptr;
    uint64_t bytes_per_second = 0;  // about what it may send and receive
  };
  struct Result {
    absl::Status status{};  // an error: broken off. What was mended stays so
    bool equal = false;     // nothing differed, or nothing that was not on its way
    bool searched = false;  // for the keys that differ
    uint64_t keys = 0;      // were mended
    uint64_t bytes = 0;     // went over the network, about
  };

  // `pair`: the partition with two owners, the one on this node first, and quorums of both.
  // `watch`: of earlier comparisons of the two; null: whatever differs is searched for at once.
  static std::shared_ptr<RepairSweep> Start(const Tools& tools, QuorumPartition pair,
                                            std::shared_ptr<DigestTracker> watch,
                                            std::function<void(const Result&)> done);

  // How far through the keys it is.
  [[nodiscard]] uint32_t percent() const;

 private:
  RepairSweep(const Tools& tools, QuorumPartition pair, std::shared_ptr<DigestTracker> watch,
              std::function<void(const Result&)> done)
      : tools_(tools),
        pair_(std::move(pair)),
        watch_(std::move(watch)),
        done_(std::move(done)),
        rate_(tools.bytes_per_second) {}

  using Take = void (RepairSweep::*)(internal::v1::OwnerAnswer answer);
  void AskOther(internal::v1::OwnerRequest request, Take take);
  void OnControl(absl::AnyInvocable<void()> call);
  void Spend(uint64_t bytes);

  void OnOwnDigest(absl::StatusOr<DigestAnswer> digest);
  void OnOtherDigest(internal::v1::OwnerAnswer answer);
  void NextRange();
  void OnOwnRecords(absl::StatusOr<RecordRange> range);
  void OnCompared(internal::v1::OwnerAnswer answer);
  // Until all of the range's keys are done.
  void MendMore();
  void OnMended(const absl::StatusOr<QuorumRead>& read);
  void Finish(absl::Status status);
  // Versions of siblings are no stamps.
  [[nodiscard]] uint64_t PurgedByVersion() const { return pair_.siblings ? 0 : pair_.purged; }

  const Tools tools_;
  const QuorumPartition pair_;
  const std::shared_ptr<DigestTracker> watch_;
  const std::function<void(const Result&)> done_;
  Result result_;
  ByteRate rate_;  // of questions and answers

  DigestAnswer digest_;  // this node's
  std::string parts_;    // that differ
  std::string begin_;    // of the range that is compared
  RecordRange range_;
  uint64_t looked_at_ = 0;
  std::vector<std::string> differing_;  // of the range, still to be mended
  size_t mending_ = 0;
  absl::Status mend_error_;
};

}  // namespace quorate

#endif  // SERVER_QUORUM_REPAIR_SWEEP_H_
