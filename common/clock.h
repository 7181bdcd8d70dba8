#ifndef COMMON_CLOCK_H_
#define COMMON_CLOCK_H_

#include "common/executor.h"

namespace quorate {

// The production clock. Now() is CLOCK_BOOTTIME, which counts suspended time, so that a lease
// expires while its machine sleeps. WallNow() is CLOCK_REALTIME. Stateless and thread-safe.
class KernelClock final : public Clock {
 public:
  [[nodiscard]] MonotonicTime Now() const override;
  [[nodiscard]] WallMicros WallNow() const override;
};

}  // namespace quorate

#endif  // COMMON_CLOCK_H_
