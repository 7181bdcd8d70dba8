#ifndef SERVER_REPLICATION_APPLYING_COMMAND_CHUNKS_H_
#define SERVER_REPLICATION_APPLYING_COMMAND_CHUNKS_H_

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "internal/v1/command.pb.h"
#include "raft/log_storage.h"
#include "server/storage/apply_batch.h"

namespace quorate {

// The format of the commands that this version writes, whole or in chunks.
inline constexpr uint32_t kCommandFormat = 1;

// A large command is logged as consecutive entries, so that no thread, link or disk that groups
// share is busy with it for long (docs/decisions/0036-large-writes-go-in-chunks.md).
using Payloads = std::vector<std::shared_ptr<const std::string>>;

// Returns all chunks but the last.
[[nodiscard]] Payloads SplitIntoChunks(const internal::v1::Command& command, size_t chunk_bytes);
// Adds the last chunk. `rest` has the few fields that the leader sets.
void AddLastChunk(std::string rest, Payloads* chunks);

// These three are cheap for any entry.
[[nodiscard]] bool IsChunk(const raft::Entry& entry);
// Its `command_bytes` is 0 if the entry is neither.
[[nodiscard]] internal::v1::CommandChunk FirstOrLastChunk(const raft::Entry& entry);
[[nodiscard]] inline bool IsLastChunk(const raft::Entry& entry) {
  return IsChunk(entry) && FirstOrLastChunk(entry).chunks_before() > 0;
}

struct JoinedCommand {
  absl::Status status{};
  internal::v1::Command command{};
  ApplyBatch batch{};  // empty, with the memory that the command will need
};
// Reads a command back from the chunks that end with `last`. Blocks on the disk.
[[nodiscard]] JoinedCommand JoinChunks(const raft::LogStorage& log, const raft::Entry& last);

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_COMMAND_CHUNKS_H_
