#include "tests/sim/sim_clock.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "common/check.h"

namespace quorate::sim {
namespace {

// The wall clock shows 2024-01-01T00:00:00Z when a run begins.
constexpr std::chrono::seconds kWallStart{1'704'067'200};

}  // namespace

SimClock::SimClock(const SimScheduler* scheduler, Duration boot_offset)
    : scheduler_(scheduler),
      boot_{scheduler->Now(), scheduler->Now().time_since_epoch() + boot_offset},
      wall_{scheduler->Now(), kWallStart} {
  QUORATE_CHECK(Reading() > MonotonicTime());
}

std::chrono::nanoseconds SimClock::Line::ReadAt(MonotonicTime now) const {
  const Duration elapsed = std::max(now - anchor, Duration(0));
  if (rate == 1.0) {
    return reading + elapsed;
  }
  return reading + Duration(static_cast<int64_t>(static_cast<double>(elapsed.count()) * rate));
}

void SimClock::Line::SetRate(MonotonicTime now, double new_rate) {
  QUORATE_CHECK(new_rate > 0);
  reading = ReadAt(now);
  anchor = std::max(anchor, now);
  rate = new_rate;
}

MonotonicTime SimClock::Now() const {
  if (armed_readings_ > 0 && --armed_readings_ == 0) {
    at_reading_();
  }
  return MonotonicTime(boot_.ReadAt(scheduler_->Now() + passed_within_event()));
}

MonotonicTime SimClock::Reading() const { return MonotonicTime(boot_.ReadAt(scheduler_->Now())); }

WallMicros SimClock::WallNow() const {
  return std::chrono::duration_cast<std::chrono::microseconds>(
             wall_.ReadAt(scheduler_->Now() + passed_within_event()))
      .count();
}

void SimClock::ArmReading(uint64_t readings, std::function<void()> at_reading) {
  armed_readings_ = readings;
  at_reading_ = std::move(at_reading);
}

void SimClock::PassWithinEvent(Duration duration) {
  passed_in_event_ = scheduler_->events();
  passed_ = duration;
}

void SimClock::SetBootRate(double rate) { boot_.SetRate(scheduler_->Now(), rate); }

void SimClock::SetWallRate(double rate) { wall_.SetRate(scheduler_->Now(), rate); }

void SimClock::JumpWall(std::chrono::microseconds by) { wall_.reading += by; }

void SimClock::Freeze(Duration duration) {
  for (Line* const line : {&boot_, &wall_}) {
    line->reading = line->ReadAt(scheduler_->Now());
    line->anchor = scheduler_->Now() + duration;
  }
}

MonotonicTime SimClock::ToVirtual(MonotonicTime when) const {
  const Duration left = when - Reading();
  const MonotonicTime from = std::max(scheduler_->Now(), boot_.anchor);
  if (boot_.rate == 1.0) {
    return from + left;
  }
  return from +
         Duration(static_cast<int64_t>(std::ceil(static_cast<double>(left.count()) / boot_.rate)));
}

}  // namespace quorate::sim
