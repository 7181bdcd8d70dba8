// The defaults that follow the machine.
#ifndef SERVER_OPTIONS_NODE_SIZE_H_
#define SERVER_OPTIONS_NODE_SIZE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "server/options/option_table.h"

namespace quorate {

// What the process may use of the machine.
struct MachineSize {
  size_t cores = 1;
  size_t memory_bytes = 0;
};

// A node's threads and buffers. The fields with a namesake in KvdOptions take its value if set.
struct NodeSize {
  size_t cores = 0;
  size_t memory_limit_bytes = 0;  // 0: none
  size_t workers = 0;
  size_t grpc_threads = 0;
  size_t compaction_jobs = 0;
  size_t cache_bytes = 0;
  size_t log_cache_bytes = 0;
  size_t write_buffer_bytes = 0;
  size_t request_memory_bytes = 0;  // for the deduplication tables
  size_t use_table_bytes = 0;       // for the use tables of cache keyspaces
  size_t watch_bytes = 0;           // for recent changes, and again for queued events
};

// The threads are in proportion to their shares of a write's processor time. The cache and the
// seven write buffers of the two stores take at most about half of the memory limit.
//
// An idle node with full caches must stay below 75 % of the limit, or it keeps refusing writes.
// So a small limit shrinks all buffers, and a --cache-bytes that does not fit is lowered.
[[nodiscard]] inline NodeSize SizeNode(const KvdOptions& options, const MachineSize& machine) {
  constexpr size_t kMiB = size_t{1} << 20;
  constexpr size_t kCacheStep = 32 * kMiB;
  constexpr size_t kProgramBytes = 80 * kMiB;
  const size_t cores = options.cores.value_or(machine.cores);
  const size_t limit_by_default = machine.memory_bytes / 100 * 70;
  const size_t limit = options.memory_limit_bytes.value_or(limit_by_default);
  const size_t memory = limit != 0 ? limit : limit_by_default;
  const size_t workers = options.workers.value_or(std::clamp<size_t>(cores / 3, 1, 16));
  const size_t divisor = memory >= 256 * kMiB ? 1 : memory >= 192 * kMiB ? 2 : 4;
  const size_t log_cache = kCacheStep / divisor;
  const size_t write_buffer =
      std::clamp(memory / 22 / kMiB, size_t{8}, 64 * std::min<size_t>(workers, 4)) * kMiB / divisor;
  const size_t usual_cache = std::max(memory / 5 / kCacheStep * kCacheStep, kCacheStep) / divisor;
  const size_t requests = memory / 16 / divisor;
  const size_t uses = std::min(requests / 2, 256 * kMiB);
  const size_t beside_cache = kProgramBytes + log_cache + (2 * write_buffer) + requests + uses;
  const size_t cache_max =
      limit == 0 ? SIZE_MAX : std::max(limit / 4 * 3, beside_cache + usual_cache) - beside_cache;
  return {.cores = cores,
          .memory_limit_bytes = limit,
          .workers = workers,
          .grpc_threads = options.grpc_threads.value_or(std::clamp<size_t>(cores / 4, 1, 16)),
          .compaction_jobs = std::clamp<size_t>(cores / 4, 1, 8),
          .cache_bytes = std::min(options.cache_bytes.value_or(usual_cache), cache_max),
          .log_cache_bytes = log_cache,
          .write_buffer_bytes = write_buffer,
          .request_memory_bytes = requests,
          .use_table_bytes = uses,
          .watch_bytes = std::max(memory / 8, 32 * kMiB)};
}

}  // namespace quorate

#endif  // SERVER_OPTIONS_NODE_SIZE_H_
