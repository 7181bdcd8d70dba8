#include "common/lent_thread.h"

#include "common/event_loop.h"

namespace quorate {
namespace {

thread_local LentThread* t_lent = nullptr;

}  // namespace

LentThread::LentThread() : outermost_(t_lent == nullptr) {
  if (outermost_) {
    t_lent = this;
  }
}

LentThread::~LentThread() {
  if (!outermost_) {
    return;
  }
  // A visit may append further visits.
  size_t visited = 0;
  size_t done = 0;
  while (visited < visits_.size() || done < afterwards_.size()) {
    if (visited < visits_.size()) {
      visits_[visited++]->Visit();
    } else {
      // Moved out, since the task may append another.
      Task task = std::move(afterwards_[done++]);
      task();
    }
  }
  t_lent = nullptr;
}

void LentThread::Afterwards(Task task) {
  if (t_lent == nullptr) {
    task();
  } else {
    t_lent->afterwards_.push_back(std::move(task));
  }
}

LentThread* LentThread::Current() { return t_lent; }

}  // namespace quorate
