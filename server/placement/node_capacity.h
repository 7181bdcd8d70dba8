#ifndef SERVER_PLACEMENT_NODE_CAPACITY_H_
#define SERVER_PLACEMENT_NODE_CAPACITY_H_

#include <cstdint>
#include <limits>

namespace quorate {

// A replica is not placed on a disk that it would fill beyond this. The rest is kept for growth,
// logs and compactions.
inline constexpr int64_t kDiskPercentMax = 80;
// Balancing moves replicas off a disk that is fuller than this.
inline constexpr int64_t kDiskPercentShedAbove = 85;
// A replica up to this size counts as empty, since sizes are only accurate to a block.
inline constexpr int64_t kEmptyReplicaBytes = 64 << 10;

// How well a replica fits on a disk, best first.
enum class DiskFit : uint8_t {
  kHasSpace,
  kLastResort,  // used only if no node with enough space is left for the partition
  kNone,
};

// The largest replica that a node's disk can take. A negative size excludes even an empty replica.
struct NodeCapacity {
  int64_t bytes = std::numeric_limits<int64_t>::max();
  int64_t last_resort_bytes = -1;
  // The last-resort limit for an under-replicated ("in need") partition.
  int64_t in_need_bytes = -1;

  [[nodiscard]] DiskFit FitOf(int64_t replica_bytes, bool in_need = false) const {
    const bool fits =
        replica_bytes <= last_resort_bytes || (in_need && replica_bytes <= in_need_bytes);
    return replica_bytes <= bytes ? DiskFit::kHasSpace
           : fits                 ? DiskFit::kLastResort
                                  : DiskFit::kNone;
  }
};

}  // namespace quorate

#endif  // SERVER_PLACEMENT_NODE_CAPACITY_H_
