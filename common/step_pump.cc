#include "common/step_pump.h"

#include <utility>
#include <vector>

namespace quorate {
namespace {

using Steps = std::vector<absl::AnyInvocable<void()>>;

// Left by the step that this thread is in; null: it is in none.
thread_local Steps* t_left = nullptr;

}  // namespace

void StepPump::Run(absl::AnyInvocable<void()> step) {
  if (t_left != nullptr) {
    t_left->push_back(std::move(step));
    return;
  }
  Steps left;
  t_left = &left;
  step();
  step = nullptr;  // what it kept alive may leave steps too
  while (!left.empty()) {
    // Taken out, since each of them may leave more.
    for (auto& next : std::exchange(left, {})) {
      next();
      next = nullptr;
    }
  }
  t_left = nullptr;
}

}  // namespace quorate
