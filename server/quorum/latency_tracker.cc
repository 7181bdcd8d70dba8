#include "server/quorum/latency_tracker.h"

#include <algorithm>

namespace quorate {

void LatencyTracker::Record(Duration time) {
  const uint64_t number = recorded_.fetch_add(1, std::memory_order_relaxed);
  times_[number % kKept].store(time.count(), std::memory_order_relaxed);
  if ((number + 1) % kKept != 0) {
    return;
  }
  std::array<int64_t, kKept> times{};
  std::transform(times_.begin(), times_.end(), times.begin(),
                 [](const auto& each) { return each.load(std::memory_order_relaxed); });
  const auto usual = times.begin() + kKept * 95 / 100;
  std::nth_element(times.begin(), usual, times.end());
  usual_.store(std::max<int64_t>(*usual, 1), std::memory_order_relaxed);
}

Duration LatencyTracker::HedgeDelay(Duration most) const {
  const int64_t usual = usual_.load(std::memory_order_relaxed);
  return usual == 0 ? most : std::clamp(Duration(usual), kLeast, most);
}

}  // namespace quorate
