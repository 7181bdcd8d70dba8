// The production clock: the kernel's.
#ifndef COMMON_CLOCK_H_
#define COMMON_CLOCK_H_

#include "common/executor.h"

namespace quorate {

// Now() is CLOCK_BOOTTIME, which counts suspended time too: a lease must not outlive a laptop's
// lid. WallNow() is CLOCK_REALTIME. Stateless; any thread.
class KernelClock final : public Clock {
 public:
  [[nodiscard]] MonotonicTime Now() const override;
  [[nodiscard]] WallMicros WallNow() const override;
};

}  // namespace quorate

#endif  // COMMON_CLOCK_H_
