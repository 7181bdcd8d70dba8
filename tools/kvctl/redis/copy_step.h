#ifndef TOOLS_KVCTL_REDIS_COPY_STEP_H_
#define TOOLS_KVCTL_REDIS_COPY_STEP_H_

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "tools/kvctl/redis/redis_connection.h"

namespace quorate::kvctl {

// A value is read as the steps that build it. A copy runs them, and a comparison hashes them.
struct CopyStep {
  RedisCommand words;  // a command without its key, for at most one element
  bool is_of_groups = false;
};

// One MULTI writes at most this much, or a single step. That is well within Quorate's limits.
inline constexpr size_t kCopyPieceStepsMax = 1000;
inline constexpr size_t kCopyPieceBytesMax = size_t{1} << 20;

// Returns how many of the first steps make one piece.
[[nodiscard]] size_t CopyPieceSize(std::span<const CopyStep> steps);
// Moves the steps into as few commands for `key` as possible.
void AppendCopyCommands(std::span<CopyStep> steps, const std::string& key,
                        std::vector<RedisCommand>* commands);

// Hashes of a value, which do not depend on the server that it came from or on its pieces.
struct CopyDigest {
  void Add(CopyStep step);

  uint64_t value = 0;
  uint64_t groups = 0;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_REDIS_COPY_STEP_H_
