#include "common/burst.h"

#include <utility>

namespace quorate {
namespace {

// The thread's outermost burst.
thread_local Burst* t_burst = nullptr;

}  // namespace

Burst::Burst() {
  if (t_burst == nullptr) {
    t_burst = this;
  }
}

Burst::~Burst() {
  if (t_burst != this) {
    return;
  }
  t_burst = nullptr;  // tasks that these tasks add run at once
  for (auto& task : tasks_) {
    task();
  }
}

void Burst::AtEnd(absl::AnyInvocable<void()> task) {
  if (t_burst == nullptr) {
    task();
  } else {
    t_burst->tasks_.push_back(std::move(task));
  }
}

}  // namespace quorate
