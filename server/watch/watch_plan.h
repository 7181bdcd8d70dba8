// Works out which partitions a watch covers, and where it starts in each.
#ifndef SERVER_WATCH_WATCH_PLAN_H_
#define SERVER_WATCH_WATCH_PLAN_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "internal/v1/peer.pb.h"
#include "kv/v1/key_value.pb.h"
#include "server/watch/watch_token.h"

namespace quorate {

struct WatchPlan {
  std::string keyspace;
  // The fields that all its polls share: the key range and keys_only.
  internal::v1::ChangesRequest poll{};
  // The hash of the routing key that all watched keys have, if they have the same.
  std::optional<uint64_t> routing_hash{};
  // The partition of the token's first cursor.
  uint32_t first_partition = 0;
  WatchToken token{};
  bool fail_on_gap = false;
  bool resumes = false;  // the request had a resume token
  // The resume token came from an earlier keyspace of the same name.
  bool begins_with_gap = false;

  // Puts the watch at `cursor` in each of the keyspace's partitions that it covers.
  void StartIn(const kv::v1::Keyspace& partitions, const internal::v1::WatchCursor& cursor);
};

// The request's fields must be valid, and `keyspace` must be its raft keyspace. Fails with
// INVALID_FIELD for a bad token, or TOO_STALE if this node does not know the token's keyspace yet.
[[nodiscard]] absl::StatusOr<WatchPlan> PlanWatch(std::string_view cluster_id,
                                                  const kv::v1::Keyspace& keyspace,
                                                  const kv::v1::WatchRequest& request);
// Plans the watch for all later messages of a Redis keyspace.
[[nodiscard]] WatchPlan PlanMessages(const kv::v1::Keyspace& keyspace);

}  // namespace quorate

#endif  // SERVER_WATCH_WATCH_PLAN_H_
