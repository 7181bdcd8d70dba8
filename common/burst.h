// What several steps in a row would each do, done once behind the last of them.
#ifndef COMMON_BURST_H_
#define COMMON_BURST_H_

#include <vector>

#include "absl/functional/any_invocable.h"

namespace quorate {

// Lives on the stack of a thread that is about to call many who know nothing of each other: the
// answers to all writes of a batch, say. Those that would rather act once for all of them leave a
// task here, which runs when the outermost burst of the thread ends. Without a burst it runs at
// once, so nobody has to know who calls.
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
