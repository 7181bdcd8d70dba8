// A node's latest report on the volume that holds its data.
#ifndef SERVER_CLUSTER_STATE_REPORTED_DISK_H_
#define SERVER_CLUSTER_STATE_REPORTED_DISK_H_

#include <cstdint>

#include "server/runtime/disk_state.h"

namespace quorate {

struct ReportedDisk {
  uint64_t total_bytes = 0;  // 0: unknown
  uint64_t free_bytes = 0;
  // A store has failed, and takes no writes until the node's next start.
  bool failed = false;
  // Size of the data directory. A node knows only its own; 0: unknown.
  uint64_t data_bytes = 0;
  uint64_t change_bytes = 0;  // of those, the kept changes; likewise
  DiskState state{};

  friend bool operator==(const ReportedDisk&, const ReportedDisk&) = default;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_REPORTED_DISK_H_
