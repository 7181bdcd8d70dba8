#ifndef COMMON_BURST_H_
#define COMMON_BURST_H_

#include <vector>

#include "absl/functional/any_invocable.h"

namespace quorate {

// A scope that lets independent callbacks share one final action, such as a flush. A thread puts a
// Burst on its stack before it runs many callbacks, for example those of a batch of writes. A task
// given to AtEnd runs when the thread's outermost Burst ends, or at once if there is none, so a
// callback need not know its caller.
class Burst {
 public:
  Burst();
  ~Burst();
  Burst(const Burst&) = delete;
  Burst& operator=(const Burst&) = delete;

  static void AtEnd(absl::AnyInvocable<void()> task);

 private:
  std::vector<absl::AnyInvocable<void()>> tasks_;
};

}  // namespace quorate

#endif  // COMMON_BURST_H_
