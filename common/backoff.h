#ifndef COMMON_BACKOFF_H_
#define COMMON_BACKOFF_H_

#include <algorithm>
#include <cstdint>

#include "common/executor.h"
#include "common/random.h"

namespace quorate {

// A pause or timeout that doubles with each retry, from `first` up to `max`. It holds no state: the
// caller counts the retries.
struct Backoff {
  Duration first;  // positive
  Duration max;

  // Returns `first` for retry 0 or less. No count overflows.
  [[nodiscard]] constexpr Duration Delay(int64_t retry) const {
    const int64_t factor = int64_t{1} << std::clamp<int64_t>(retry, 0, 62);
    return first > max / factor ? max : first * factor;
  }

  // Returns between half and all of Delay(retry), so that callers who failed together do not retry
  // together (AWS, "Exponential Backoff and Jitter", equal jitter).
  [[nodiscard]] Duration JitteredDelay(int64_t retry, Random& random) const {
    const Duration delay = Delay(retry);
    return UniformDuration(random, delay / 2, delay);
  }
};

}  // namespace quorate

#endif  // COMMON_BACKOFF_H_
