// The timers of one executor.
#ifndef COMMON_TIMER_TABLE_H_
#define COMMON_TIMER_TABLE_H_

#include <utility>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "common/executor.h"

namespace quorate {

// Most timers are deadlines, and most deadlines are taken back long before they come: nothing is
// left of those. One lock of the owner's guards it; what it gives away is run, or dies, outside of
// that, since a task's captures may set and cancel timers when they die.
class TimerTable {
 public:
  TimerId Add(MonotonicTime when, Task task) {
    times_.emplace(++last_, when);
    tasks_.emplace(Key(when, last_), std::move(task));
    return last_;
  }

  // Empty: it has been taken.
  [[nodiscard]] Task Take(TimerId timer) {
    const auto found = times_.find(timer);
    return found == times_.end() ? Task() : Take(tasks_.find(Key(found->second, timer)));
  }

  // The first that is due; empty when none is.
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
