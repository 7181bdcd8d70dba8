// Loops whose steps end in a callback.
#ifndef COMMON_STEP_PUMP_H_
#define COMMON_STEP_PUMP_H_

#include "absl/functional/any_invocable.h"

namespace quorate {

// A callback may run at once, inside the call that asked. A loop that asks its next question in the
// answer to the last one then nests a little deeper with every step, and after some hundreds the
// stack is full. Such a loop hands its next step to Run instead, and returns:
//
//   void Next() { ask_(key, [self](Answer answer) { StepPump::Run([self] { self->Next(); }); }); }
//
// Any thread; threads know nothing of each other's steps. Whoever calls Run may be gone when it
// returns: a step keeps alive what it needs.
class StepPump {
 public:
  // Runs `step` now, unless this thread is in a step already: then as soon as that one, and those
  // left before, have ended. So nobody may wait, inside a step, for what another one is to do.
  static void Run(absl::AnyInvocable<void()> step);
};

}  // namespace quorate

#endif  // COMMON_STEP_PUMP_H_
