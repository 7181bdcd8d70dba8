#ifndef SERVER_REPLICATION_NO_SPACE_H_
#define SERVER_REPLICATION_NO_SPACE_H_

#include <cstdint>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "raft/types.h"

namespace quorate {

inline constexpr char kDiskQuota[] = "disk";
inline constexpr uint32_t kFreeingSpaceDelayMs = 200;

// Returns the error with which a write is refused for a node's disk. Clients retry it only while
// the node may still free some space by itself (DiskState::lasting).
[[nodiscard]] inline absl::Status NoSpaceError(NodeId node, bool is_lasting,
                                               bool takes_deletes = true) {
  kv::v1::ErrorDetail detail;
  detail.set_reason(is_lasting ? kv::v1::REASON_QUOTA_EXCEEDED : kv::v1::REASON_QUEUE_FULL);
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  detail.set_field(kDiskQuota);
  detail.set_retry_delay_ms(is_lasting ? 0 : kFreeingSpaceDelayMs);
  return MakeError(
      detail,
      fmt::format("the disk of node {} has no room for this write{}", node.value(),
                  is_lasting
                      ? fmt::format(": {}drop and purge a keyspace, or add nodes or disk space",
                                    takes_deletes ? "delete keys, " : "")
                      : " until it has freed some"));
}

}  // namespace quorate

#endif  // SERVER_REPLICATION_NO_SPACE_H_
