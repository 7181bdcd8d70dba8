// One simulated node's clocks, which may run fast or slow and, the wall clock, jump.
#ifndef TESTS_SIM_SIM_CLOCK_H_
#define TESTS_SIM_SIM_CLOCK_H_

#include <functional>

#include "server/runtime/runtime.h"
#include "tests/sim/sim_scheduler.h"

namespace quorate::sim {

// Owned by SimRuntime; survives crashes of its node, as a machine's clock does.
class SimClock final : public Clock {
 public:
  // `boot_offset` is how long before the run's start this machine was booted (or less than zero, as
  // long as Now() stays positive): boot-time clocks of two nodes have nothing to do with each
  // other.
  SimClock(const SimScheduler* scheduler, Duration boot_offset);

  // For the process.
  [[nodiscard]] MonotonicTime Now() const override;
  [[nodiscard]] WallMicros WallNow() const override;
  // What Now() shows between two events, for those who look from outside.
  [[nodiscard]] MonotonicTime Reading() const;

  // Both clocks at their present reading go on at `rate` times virtual time; > 0.
  void SetBootRate(double rate);
  void SetWallRate(double rate);
  // Moves the wall clock, forwards or backwards.
  void JumpWall(std::chrono::microseconds by);

  // Both clocks stand still for this much virtual time, or until Thaw, and never make up for it.
  void Freeze(Duration duration);
  void Thaw() { Freeze(Duration(0)); }

  // --- A process that stands still in the middle of something (SimRuntime::ArmStall…) ---
  // Calls `at_reading` from within the `readings`-th Now() from now on (1: the next). 0: never.
  void ArmReading(uint64_t readings, std::function<void()> at_reading);
  // Until the present event ends the process finds that `duration` has passed since it began.
  void PassWithinEvent(Duration duration);

  // When, in virtual time, Now() will show `when`, should the rate stay.
  [[nodiscard]] MonotonicTime ToVirtual(MonotonicTime when) const;

 private:
  // A clock as a straight line through (virtual `anchor`, `reading`). It stands still before that.
  struct Line {
    MonotonicTime anchor;
    std::chrono::nanoseconds reading;
    double rate = 1.0;

    [[nodiscard]] std::chrono::nanoseconds ReadAt(MonotonicTime now) const;
    void SetRate(MonotonicTime now, double new_rate);
  };

  const SimScheduler* const scheduler_;
  // Zero but in an event that PassWithinEvent was called in.
  [[nodiscard]] Duration passed_within_event() const {
    return scheduler_->events() == passed_in_event_ ? passed_ : Duration::zero();
  }

  Line boot_;
  Line wall_;
  // Changed by reading the clock.
  mutable uint64_t armed_readings_ = 0;
  std::function<void()> at_reading_;
  uint64_t passed_in_event_ = ~uint64_t{0};
  Duration passed_{};
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_SIM_CLOCK_H_
