#ifndef SERVER_REPLICATION_RAFT_GROUPS_EXPIRY_SCHEDULE_H_
#define SERVER_REPLICATION_RAFT_GROUPS_EXPIRY_SCHEDULE_H_

#include <cstdint>
#include <optional>
#include <utility>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "raft/types.h"
#include "server/replication/raft_groups/expiry_pace.h"

namespace quorate {

// Chooses which of a worker's groups proposes an ExpireCommand next, earliest first. Other requests
// queue behind these commands, so the rows in flight are limited to a few milliseconds of apply
// work. It includes quiet groups, but only groups that are led here and have records with a ttl.
//
// The Worker owns it. It does no I/O.
class ExpirySchedule {
 public:
  static constexpr uint32_t kInflightRowsMax = 4000;

  // Replaces the group's previous request.
  void Report(GroupId group, const std::optional<ExpiryRequest>& request);
  // Keeps returning the same group until that group's request changes.
  [[nodiscard]] std::optional<GroupId> Next(MonotonicTime now) const;

 private:
  absl::btree_map<GroupId, ExpiryRequest> requests_;
  absl::btree_set<std::pair<MonotonicTime, GroupId>> waiting_;  // requests not yet proposed
  uint32_t inflight_rows_ = 0;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_EXPIRY_SCHEDULE_H_
