// Which of a worker's groups proposes an ExpireCommand next.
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

// The earliest first, and no more rows under way than the apply loop gets through in some
// milliseconds: every other request waits behind them, however many groups are due at once. Quiet
// groups are in here too; those that lead nothing with a ttl are not.
//
// Pure; owned by Worker.
class ExpirySchedule {
 public:
  static constexpr uint32_t kRowsUnderWayMax = 4000;

  // In place of what the group told before.
  void Tell(GroupId group, const std::optional<ExpiryRequest>& wish);
  // It is named again until it tells something else.
  [[nodiscard]] std::optional<GroupId> Next(MonotonicTime now) const;

 private:
  absl::btree_map<GroupId, ExpiryRequest> wishes_;
  absl::btree_set<std::pair<MonotonicTime, GroupId>> waiting_;  // those not under way
  uint32_t rows_under_way_ = 0;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_EXPIRY_SCHEDULE_H_
