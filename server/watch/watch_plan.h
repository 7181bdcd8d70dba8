// From a request to the partitions that it watches, and where it begins in each. Pure.
#ifndef SERVER_WATCH_WATCH_PLAN_H_
#define SERVER_WATCH_WATCH_PLAN_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "internal/v1/peer.pb.h"
#include "kv/v1/key_value.pb.h"
#include "server/watch/watch_token.h"

namespace quorate {

struct WatchPlan {
  std::string keyspace;
  // What all its polls share: the keys, and keys_only.
  internal::v1::ChangesRequest poll{};
  // Of the token's first cursor.
  uint32_t first_partition = 0;
  WatchToken token{};
  bool fail_on_gap = false;
  // It was resumed from an earlier keyspace of this name.
  bool begins_with_gap = false;
};

// The request's fields are valid each by itself, and `keyspace` is its raft keyspace. Errors:
// INVALID_FIELD for the token; TOO_STALE when that is of a keyspace which this node does not know.
[[nodiscard]] absl::StatusOr<WatchPlan> PlanWatch(std::string_view cluster_id,
                                                  const kv::v1::Keyspace& keyspace,
                                                  const kv::v1::WatchRequest& request);

}  // namespace quorate

#endif  // SERVER_WATCH_WATCH_PLAN_H_
