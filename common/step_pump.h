#ifndef COMMON_STEP_PUMP_H_
#define COMMON_STEP_PUMP_H_

#include "absl/functional/any_invocable.h"

namespace quorate {

// A trampoline for asynchronous loops. A callback may run inside the call that started its request.
// A loop that starts the next request from that callback recurses, and overflows the stack after
// some hundred steps. Such a loop passes its next step to Run instead, and returns:
//
//   void Next() { ask_(key, [self](Answer answer) { StepPump::Run([self] { self->Next(); }); }); }
//
// Each thread has its own queue. The calling object may be destroyed by the time Run returns, so a
// step must keep alive what it needs.
class StepPump {
 public:
  // Runs `step` now, or queues it if this thread is already in a step. Queued steps run in order
  // after the current one, so a step must never wait for another.
  static void Run(absl::AnyInvocable<void()> step);
};

}  // namespace quorate

#endif  // COMMON_STEP_PUMP_H_
