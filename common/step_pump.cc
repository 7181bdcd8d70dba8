#include "common/step_pump.h"

#include <utility>
#include <vector>

namespace quorate {
namespace {

using Steps = std::vector<absl::AnyInvocable<void()>>;

// The steps queued by this thread's current step; null outside a step.
thread_local Steps* t_queued_steps = nullptr;

}  // namespace

void StepPump::Run(absl::AnyInvocable<void()> step) {
  if (t_queued_steps != nullptr) {
    t_queued_steps->push_back(std::move(step));
    return;
  }
  Steps left;
  t_queued_steps = &left;
  step();
  step = nullptr;  // the destructors of its captures may queue steps too
  while (!left.empty()) {
    // Moved out, since each step may queue more.
    for (auto& next : std::exchange(left, {})) {
      next();
      next = nullptr;
    }
  }
  t_queued_steps = nullptr;
}

}  // namespace quorate
