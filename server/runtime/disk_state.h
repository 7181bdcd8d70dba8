#ifndef SERVER_RUNTIME_DISK_STATE_H_
#define SERVER_RUNTIME_DISK_STATE_H_

#include <algorithm>
#include <cstdint>

namespace quorate {

inline constexpr int64_t kDiskUnitsInCapacity = 128;
// Restores and copies stop when fewer units are free, and so do snapshots.
inline constexpr int64_t kDiskUnitsForCopies = 20;
inline constexpr int64_t kDiskUnitsForSnapshots = 10;

// How short of disk space a node is (docs/decisions/0033-a-disk-never-fills.md). Heartbeats carry
// these numbers.
enum class DiskLevel : uint8_t {
  kHasRoom = 0,
  kLow = 1,        // it takes no copies or restores, and frees what it can
  kFull = 2,       // it takes no values, except as a follower
  kExhausted = 3,  // it takes writes only for the cluster state
};

// Returns the unit of all limits, for a node that can use `capacity` bytes.
[[nodiscard]] constexpr int64_t DiskUnitFor(int64_t capacity) {
  return std::clamp(capacity / kDiskUnitsInCapacity, int64_t{256} << 10, int64_t{256} << 20);
}

// The touches for which a disk has room. Only a full disk lacks it. Heartbeats carry these numbers.
enum class TouchRoom : uint8_t { kAny = 0, kRenewalsOnly = 1, kNone = 2 };

struct alignas(4) DiskState {
  DiskLevel level = DiskLevel::kHasRoom;
  // It has had some seconds to free space, so a retry is unlikely to succeed.
  bool lasting = false;
  TouchRoom touches = TouchRoom::kAny;

  friend bool operator==(const DiskState&, const DiskState&) = default;
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_DISK_STATE_H_
