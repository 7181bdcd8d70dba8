// Since when tasks are there, and since when they stand still. Pure: the time is given.
#ifndef SERVER_SERVICE_ADMIN_TASK_HISTORY_H_
#define SERVER_SERVICE_ADMIN_TASK_HISTORY_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <tuple>
#include <vector>

#include "kv/v1/admin.pb.h"
#include "server/runtime/runtime.h"
#include "server/service/admin/open_tasks.h"

namespace quorate {

// A move to which no byte has come for so long is stuck.
inline constexpr Duration kBytesIdleMax = std::chrono::minutes(15);
// The same for what shows its progress in large steps only, or not at all: slow is not stuck.
inline constexpr Duration kStepsIdleMax = std::chrono::hours(1);

// Holds one entry for each task of the last look, and none of those that have ended. One thread.
class TaskHistory {
 public:
  // `open` are all tasks as of `now`. Returns them with their times, in their order but with those
  // first that are stuck.
  [[nodiscard]] std::vector<kv::v1::Task> Note(std::vector<OpenTask> open, MonotonicTime now);
  [[nodiscard]] size_t size() const { return entries_.size(); }

 private:
  using Key = std::tuple<kv::v1::TaskKind, uint64_t /*subject*/, uint64_t /*round*/>;
  struct Entry {
    MonotonicTime seen;
    MonotonicTime further;
    uint64_t mark = 0;  // the highest: sizes go up and down with compactions
    uint64_t left = 0;
  };

  std::map<Key, Entry> entries_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_ADMIN_TASK_HISTORY_H_
