#include "server/admin/task_history.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "fmt/format.h"

namespace quorate {
namespace {

// Sizes arrive late and in steps, so the first ones give no usable rate.
constexpr Duration kBytesPaceAfter = std::chrono::minutes(1);
// One slow move, multiplied by all that are left, would be far off.
constexpr uint64_t kMovesForPaceMin = 3;

uint64_t WholeMilliseconds(Duration duration) {
  return static_cast<uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(duration).count());
}

// `advanced` is the work that was done in the time `spent`.
void EstimateTimeLeft(uint64_t advanced, Duration spent, OpenTask* open) {
  kv::v1::Task& task = open->task;
  const bool has_pace = open->made_of_moves
                            ? advanced >= kMovesForPaceMin
                            : task.unit() == "bytes" && advanced > 0 && spent >= kBytesPaceAfter;
  if (has_pace) {
    const double pace =
        static_cast<double>(WholeMilliseconds(spent)) / static_cast<double>(advanced);
    task.set_left_ms(
        static_cast<uint64_t>(std::min(pace * static_cast<double>(task.left()), 1e15)));
  }
}

void MarkStuckIfIdle(kv::v1::Task* task) {
  const Duration idle_max = task->unit() == "bytes" ? kBytesIdleMax : kStepsIdleMax;
  if (!task->stuck() && task->idle_ms() >= WholeMilliseconds(idle_max)) {
    task->set_stuck(true);
    task->clear_left_ms();
    task->set_waits_for(fmt::format("{}; no progress was seen for {} minutes: see the nodes' logs",
                                    task->waits_for(), task->idle_ms() / 60'000));
  }
}

}  // namespace

std::vector<kv::v1::Task> TaskHistory::Note(std::vector<OpenTask> open, MonotonicTime now) {
  const std::map<Key, Entry> before = std::exchange(entries_, {});
  bool any_move_progresses = false;
  for (OpenTask& each : open) {
    kv::v1::Task& task = each.task;
    const Key key(task.kind(), each.subject, each.round);
    const auto known = before.find(key);
    Entry entry = known != before.end() ? known->second
                                        : Entry{.seen = now,
                                                .progressed = now,
                                                .mark = each.mark,
                                                .left = task.left(),
                                                .pace_since = now,
                                                .pace_mark = each.mark};
    if (each.made_of_moves) {
      each.mark = entry.mark + entry.left - std::min(entry.left, task.left());
      task.set_done(each.mark);
    }
    if (each.mark > entry.mark) {
      entry.mark = each.mark;
      entry.progressed = now;
    }
    entry.left = task.left();
    task.set_age_ms(WholeMilliseconds(now - entry.seen));
    task.set_idle_ms(WholeMilliseconds(now - entry.progressed));
    if (task.stuck() || each.waits_to_begin) {
      entry.pace_since = now;
      entry.pace_mark = entry.mark;
    }
    EstimateTimeLeft(entry.mark - entry.pace_mark, now - entry.pace_since, &each);
    entries_.emplace(key, entry);
    if (!each.made_of_moves) {
      MarkStuckIfIdle(&task);
      any_move_progresses = any_move_progresses || (task.to_nodes_size() > 0 && !task.stuck());
    }
  }
  std::vector<kv::v1::Task> tasks;
  std::vector<kv::v1::Task> going;
  for (OpenTask& each : open) {
    // A large move may take hours and delay other tasks, so progress of any move counts for all.
    if (each.made_of_moves && !any_move_progresses) {
      MarkStuckIfIdle(&each.task);
    }
    std::vector<kv::v1::Task>& among = each.task.stuck() ? tasks : going;
    among.push_back(std::move(each.task));
  }
  std::move(going.begin(), going.end(), std::back_inserter(tasks));
  return tasks;
}

}  // namespace quorate
