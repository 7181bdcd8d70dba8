// Where a watch goes on: the opaque resume token. Pure.
#ifndef SERVER_WATCH_WATCH_TOKEN_H_
#define SERVER_WATCH_WATCH_TOKEN_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "internal/v1/peer.pb.h"

namespace quorate {

// It names no node, replica or log index, so it outlives restarts and moves. It holds no secret and
// gives no right. docs/internals/formats.md draws the bytes.
struct WatchToken {
  uint64_t bounds_hash = 0;  // WatchBoundsHash
  uint64_t keyspace_id = 0;
  bool ready = false;  // READY was told
  // Into how many ranges the hashes were cut.
  uint32_t partitions = 0;
  // Of all of them, or of the one that the watched keys lie in.
  std::vector<internal::v1::WatchCursor> cursors{};
};

// Of all that must be the same when a watch goes on: cluster, the keyspace's name, and the keys.
[[nodiscard]] uint64_t WatchBoundsHash(std::string_view cluster_id,
                                       const kv::v1::WatchRequest& request);

[[nodiscard]] std::string EncodeWatchToken(const WatchToken& token);
// INVALID_FIELD naming resume_token: not a token, damaged, or of a newer version.
[[nodiscard]] absl::StatusOr<WatchToken> DecodeWatchToken(std::string_view bytes);

}  // namespace quorate

#endif  // SERVER_WATCH_WATCH_TOKEN_H_
