#include "server/quorum/hybrid_clock.h"

#include <algorithm>

#include "server/replication/clock_skew.h"

namespace quorate {
namespace {

constexpr WallMicros kSkewMicros =
    std::chrono::duration_cast<std::chrono::microseconds>(kClockSkewMax).count();
// The lowest bit of a tie-breaker is left to ExpiredVersionOf.
constexpr uint64_t kFarBit = 2;
constexpr uint64_t kRewindsMask = 0x3f;

}  // namespace

bool IsTooFarAhead(uint64_t stamp, WallMicros wall) {
  return stamp > StampFromMicros(wall + kSkewMicros);
}

Version ExpiredVersionOf(const Version& value) {
  return Version::Make(value.era(), value.stamp(), value.tie() + 1);
}

IssuedStamp HybridClock::Next(NodeId node, uint64_t seen) {
  const WallMicros wall = clock_->WallNow();
  const MutexLock lock(&mutex_);
  // The wall clock was set back: owners would refuse whatever follows the last stamp.
  if (IsTooFarAhead(last_, wall)) {
    last_ = 0;
    ++rewinds_;
  }
  const uint64_t tie =
      (node.value() & 0xffff) << 24 | (boot_ & 0xffff) << 8 | (rewinds_ & kRewindsMask) << 2;
  const uint64_t own = std::max(last_ + 1, StampFromMicros(wall));
  if (seen < own) {
    last_ = own;
    return {.stamp = own, .tie = tie, .fresh = true};
  }
  if (!IsTooFarAhead(seen + 1, wall)) {
    last_ = seen + 1;
    return {.stamp = last_, .tie = tie, .fresh = false};
  }
  // It needs its own tie-breaker, because the clock issues this stamp again when it gets there.
  last_far_ = std::max(last_far_, seen) + 1;
  return {.stamp = last_far_, .tie = tie | kFarBit, .fresh = false};
}

Duration HybridClock::Offset() const {
  return std::chrono::microseconds(clock_->WallNow()) - clock_->Now().time_since_epoch();
}

void HybridClock::Prove() {
  const Duration offset = Offset();
  const MutexLock lock(&mutex_);
  proven_offset_ = offset;
}

bool HybridClock::IsProven() const {
  const Duration offset = Offset();
  const MutexLock lock(&mutex_);
  // Only a forward jump matters, since any node can overwrite the versions of a slow clock.
  return proven_offset_ && offset - *proven_offset_ < kClockSkewMax / 2;
}

}  // namespace quorate
