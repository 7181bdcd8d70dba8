#include "server/service/admin/task_history.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "fmt/format.h"

namespace quorate {
namespace {

constexpr Duration kBytesPaceAfter = std::chrono::minutes(1);

uint64_t WholeMilliseconds(Duration duration) {
  return static_cast<uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(duration).count());
}

// `advanced` is the work that was done during the task's age.
void EstimateTimeLeft(uint64_t advanced, kv::v1::Task* task) {
  if (advanced > 0 && !task->stuck()) {
    const double pace = static_cast<double>(task->age_ms()) / static_cast<double>(advanced);
    task->set_left_ms(
        static_cast<uint64_t>(std::min(pace * static_cast<double>(task->left()), 1e15)));
  }
}

void MarkStuckIfIdle(kv::v1::Task* task) {
  const Duration idle_max = task->unit() == "bytes" ? kBytesIdleMax : kStepsIdleMax;
  if (!task->stuck() && task->idle_ms() >= WholeMilliseconds(idle_max)) {
    task->set_stuck(true);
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
                                                .first_mark = each.mark};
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
    // Sizes arrive late and in steps, so they show no pace at first.
    if (each.made_of_moves || (task.unit() == "bytes" && now - entry.seen >= kBytesPaceAfter)) {
      EstimateTimeLeft(entry.mark - entry.first_mark, &task);
    }
    entries_.emplace(key, entry);
    if (!each.made_of_moves) {
      MarkStuckIfIdle(&task);
      any_move_progresses = any_move_progresses || (task.to_nodes_size() > 0 && !task.stuck());
    }
  }
  std::vector<kv::v1::Task> tasks;
  std::vector<kv::v1::Task> going;
  for (OpenTask& each : open) {
    // One large replica may take hours, its own or one that it waits behind.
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
