#ifndef SERVER_RUNTIME_DISK_STATE_H_
#define SERVER_RUNTIME_DISK_STATE_H_

#include <cstdint>

namespace quorate {

// How short of disk space a node is (docs/decisions/0033-a-disk-never-fills.md). Heartbeats carry
// these numbers.
enum class DiskLevel : uint8_t {
  kHasRoom = 0,
  kLow = 1,        // it takes no copies, restores or snapshots, and frees what it can
  kFull = 2,       // it takes no values, except as a follower
  kExhausted = 3,  // it takes writes only for the cluster state
};

struct alignas(2) DiskState {
  DiskLevel level = DiskLevel::kHasRoom;
  // It has had some seconds to free space, so a retry is unlikely to succeed.
  bool lasting = false;

  friend bool operator==(const DiskState&, const DiskState&) = default;
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_DISK_STATE_H_
