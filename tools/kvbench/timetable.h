#ifndef TOOLS_KVBENCH_TIMETABLE_H_
#define TOOLS_KVBENCH_TIMETABLE_H_

#include <chrono>
#include <cstdint>
#include <optional>

namespace quorate::kvbench {

// Schedules the operations of an open loop evenly, whatever the servers do. A closed loop sends
// nothing during a stall, and so omits the requests that would have waited (coordinated omission).
class Timetable {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;

  Timetable(TimePoint first, double rate) : first_(first), rate_(rate) {}

  [[nodiscard]] TimePoint next() const {
    return first_ + std::chrono::round<TimePoint::duration>(
                        std::chrono::duration<double>(static_cast<double>(taken_) / rate_));
  }
  // Consumes the next operation and returns when it was due, or nullopt if it is not due yet.
  std::optional<TimePoint> TakeDue(TimePoint now) {
    const TimePoint due = next();
    if (due > now) {
      return std::nullopt;
    }
    ++taken_;
    return due;
  }

 private:
  TimePoint first_;
  double rate_;  // per second
  uint64_t taken_ = 0;
};

}  // namespace quorate::kvbench

#endif  // TOOLS_KVBENCH_TIMETABLE_H_
