#ifndef COMMON_TIMER_TABLE_H_
#define COMMON_TIMER_TABLE_H_

#include <utility>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "common/executor.h"

namespace quorate {

// The timers of one executor. Most are deadlines that are cancelled long before they fire, so Take
// frees an entry at once. The owner's lock guards the table. Run or destroy a returned task outside
// that lock, because the destructors of its captures may set and cancel timers.
class TimerTable {
 public:
  TimerId Add(MonotonicTime when, Task task) {
    times_.emplace(++last_, when);
    tasks_.emplace(Key(when, last_), std::move(task));
    return last_;
  }

  // Removes the timer and returns its task; empty if it was already removed.
  [[nodiscard]] Task Take(TimerId timer) {
    const auto found = times_.find(timer);
    return found == times_.end() ? Task() : Take(tasks_.find(Key(found->second, timer)));
  }

  // Removes and returns the earliest due task; empty if none is due.
  [[nodiscard]] Task TakeDue(MonotonicTime now) {
    return Earliest() > now || tasks_.empty() ? Task() : Take(tasks_.begin());
  }

  // MonotonicTime::max() when there is none.
  [[nodiscard]] MonotonicTime Earliest() const {
    return tasks_.empty() ? MonotonicTime::max() : tasks_.begin()->first.first;
  }

  [[nodiscard]] size_t size() const { return tasks_.size(); }

 private:
  using Key = std::pair<MonotonicTime, TimerId>;
  using Tasks = absl::btree_map<Key, Task>;

  Task Take(Tasks::iterator found) {
    Task task = std::move(found->second);
    times_.erase(found->first.second);
    tasks_.erase(found);
    return task;
  }

  TimerId last_ = 0;
  Tasks tasks_;
  absl::flat_hash_map<TimerId, MonotonicTime> times_;
};

}  // namespace quorate

#endif  // COMMON_TIMER_TABLE_H_
