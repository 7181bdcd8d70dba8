// Measures the delay from a write's acknowledgement to its watch events.
#ifndef TOOLS_KVBENCH_EVENT_TIMES_H_
#define TOOLS_KVBENCH_EVENT_TIMES_H_

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>

#include "tools/kvbench/measurements.h"

namespace quorate::kvbench {

// Matches one partition's events to writes by version. An event that arrives before the
// acknowledgement counts as early, with a delay of 0. It is not thread-safe.
class EventTimes {
 public:
  using Version = std::array<uint8_t, 16>;
  using TimePoint = std::chrono::steady_clock::time_point;

  // Remembers `writes_max` writes. An event for an older write is timed from the oldest one kept.
  explicit EventTimes(size_t writes_max) : writes_max_(writes_max) {}

  void Acknowledged(const Version& version, TimePoint at);
  void Count(const Version& version, TimePoint at, WatchMeasurements* measured) const;

 private:
  const size_t writes_max_;
  std::map<Version, TimePoint> writes_;
  bool has_forgotten_ = false;
};

}  // namespace quorate::kvbench

#endif  // TOOLS_KVBENCH_EVENT_TIMES_H_
