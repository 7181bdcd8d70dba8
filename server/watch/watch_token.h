#ifndef SERVER_WATCH_WATCH_TOKEN_H_
#define SERVER_WATCH_WATCH_TOKEN_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "internal/v1/peer.pb.h"

namespace quorate {

// The content of a resume token. It names no node, replica or log index, so it survives restarts
// and moves. It holds no secret and grants no right. docs/internals/formats.md shows the bytes.
struct WatchToken {
  uint64_t bounds_hash = 0;  // WatchBoundsHash
  uint64_t keyspace_id = 0;
  bool ready = false;  // READY was sent
  // The keyspace's number of partitions.
  uint32_t partitions = 0;
  // Their kv.v1.Keyspace.generation.
  uint32_t generation = 0;
  // One cursor for each partition, or just one if all watched keys are in the same partition.
  std::vector<internal::v1::WatchCursor> cursors{};
};

// Hashes what must be unchanged when a watch resumes: the cluster, keyspace name and keys.
[[nodiscard]] uint64_t WatchBoundsHash(std::string_view cluster_id,
                                       const kv::v1::WatchRequest& request);

[[nodiscard]] std::string EncodeWatchToken(const WatchToken& token);
// Fails with INVALID_FIELD (resume_token) if the bytes are damaged, too new or not a token.
[[nodiscard]] absl::StatusOr<WatchToken> DecodeWatchToken(std::string_view bytes);

}  // namespace quorate

#endif  // SERVER_WATCH_WATCH_TOKEN_H_
