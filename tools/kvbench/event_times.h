// How long after the acknowledgement of a write its watchers hear of it.
#ifndef TOOLS_KVBENCH_EVENT_TIMES_H_
#define TOOLS_KVBENCH_EVENT_TIMES_H_

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>

#include "tools/kvbench/figures.h"

namespace quorate::kvbench {

// Pairs the events of one partition with the writes by their versions. An event may be there before
// the writer has its answer: it counts as 0, and as early.
//
// Not for several threads at a time.
class EventTimes {
 public:
  using Version = std::array<uint8_t, 16>;
  using TimePoint = std::chrono::steady_clock::time_point;

  // So many writes are remembered. An event of an older one counts as if it were of the oldest.
  explicit EventTimes(size_t writes_max) : writes_max_(writes_max) {}

  void Acknowledged(const Version& version, TimePoint at);
  void Count(const Version& version, TimePoint at, WatchFigures* figures) const;

 private:
  const size_t writes_max_;
  std::map<Version, TimePoint> writes_;
  bool has_forgotten_ = false;
};

}  // namespace quorate::kvbench

#endif  // TOOLS_KVBENCH_EVENT_TIMES_H_
