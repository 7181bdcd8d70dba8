// How large a replica a node's disk can take.
#ifndef SERVER_PLACEMENT_NODE_CAPACITY_H_
#define SERVER_PLACEMENT_NODE_CAPACITY_H_

#include <cstdint>
#include <limits>

namespace quorate {

// No replica goes where the disk would be fuller than this with it: the rest is for what replicas
// grow by, for logs and for compactions.
inline constexpr int64_t kDiskPercentMax = 80;

// The best first.
enum class DiskFit : uint8_t {
  kRoom,
  kLastResort,  // only where no node with room is left for the partition
  kNone,
};

// Of the largest replica that fits so; negative: not even an empty one. Without bounds by default.
struct NodeCapacity {
  int64_t bytes = std::numeric_limits<int64_t>::max();
  int64_t last_resort_bytes = -1;
  // The same as a last resort for a partition that is in need: it has fewer copies than it should.
  int64_t in_need_bytes = -1;

  [[nodiscard]] DiskFit FitOf(int64_t replica_bytes, bool in_need = false) const {
    const bool at_all =
        replica_bytes <= last_resort_bytes || (in_need && replica_bytes <= in_need_bytes);
    return replica_bytes <= bytes ? DiskFit::kRoom : at_all ? DiskFit::kLastResort : DiskFit::kNone;
  }
};

}  // namespace quorate

#endif  // SERVER_PLACEMENT_NODE_CAPACITY_H_
