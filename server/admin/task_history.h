#ifndef SERVER_ADMIN_TASK_HISTORY_H_
#define SERVER_ADMIN_TASK_HISTORY_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <tuple>
#include <vector>

#include "kv/v1/admin.pb.h"
#include "server/admin/open_tasks.h"
#include "server/runtime/runtime.h"

namespace quorate {

// A move is stuck if it has transferred nothing for this long.
inline constexpr Duration kBytesIdleMax = std::chrono::minutes(15);
// A longer limit applies to tasks that report progress rarely or never.
inline constexpr Duration kStepsIdleMax = std::chrono::hours(1);

// Tracks when each open task began and last made progress. It is pure and not thread-safe.
class TaskHistory {
 public:
  // Takes all open tasks and returns them with their times: stuck ones first, otherwise in order.
  [[nodiscard]] std::vector<kv::v1::Task> Note(std::vector<OpenTask> open, MonotonicTime now);
  [[nodiscard]] size_t size() const { return entries_.size(); }

 private:
  using Key = std::tuple<kv::v1::TaskKind, uint64_t /*subject*/, uint64_t /*round*/>;
  struct Entry {
    MonotonicTime seen;
    MonotonicTime progressed;
    uint64_t mark = 0;  // the maximum seen, because compactions make sizes fluctuate
    uint64_t left = 0;
    // The pace counts from here: when the task was first seen, or last seen blocked or waiting.
    MonotonicTime pace_since;
    uint64_t pace_mark = 0;
  };

  std::map<Key, Entry> entries_;
};

}  // namespace quorate

#endif  // SERVER_ADMIN_TASK_HISTORY_H_
