#ifndef SERVER_QUORUM_HYBRID_CLOCK_H_
#define SERVER_QUORUM_HYBRID_CLOCK_H_

#include <cstdint>
#include <optional>

#include "common/mutex.h"
#include "server/runtime/runtime.h"
#include "server/storage/version.h"

namespace quorate {

// Returns whether a fresh stamp from another node is too far ahead of this node's wall clock.
[[nodiscard]] bool IsTooFarAhead(uint64_t stamp, WallMicros wall);

// The stamp and tie-breaker of one version. The pair is unique across nodes, across restarts, and
// when the wall clock is set back.
struct IssuedStamp {
  uint64_t stamp = 0;
  uint64_t tie = 0;
  // True if the stamp comes from this node's clock; owners then check it against theirs. False if
  // it was raised to exceed a stored stamp.
  bool fresh = true;

  friend bool operator==(const IssuedStamp&, const IssuedStamp&) = default;
};

// Returns the version of the tombstone that marks a value as expired. It is the next one after the
// value's, and no write gets it. So it replaces that value, and nothing that was written later.
[[nodiscard]] Version ExpiredVersionOf(const Version& value);

// Issues a coordinator's versions: a hybrid logical clock (Kulkarni et al., OPODIS 2014).
// Thread-safe.
class HybridClock {
 public:
  // `boot` counts the node's starts.
  HybridClock(const Clock* clock, uint64_t boot) : clock_(clock), boot_(boot) {}

  // Returns a stamp above `seen` and, unless the wall clock was set back, above all earlier ones.
  // `node` is this node's id. The tie-breaker holds 16 bits each of `node` and `boot`.
  [[nodiscard]] IssuedStamp Next(NodeId node, uint64_t seen);

  // Records that another node has accepted a fresh stamp from this clock.
  void Prove();
  // Returns whether one has, and the wall clock has not jumped ahead since. If not, the clock may
  // be wrong, and this node must not store a fresh stamp until another node has accepted it.
  [[nodiscard]] bool IsProven() const;

 private:
  // Returns how far the wall clock is ahead of the steady one.
  [[nodiscard]] Duration Offset() const;

  const Clock* const clock_;
  const uint64_t boot_;

  mutable Mutex mutex_;
  uint64_t last_ ABSL_GUARDED_BY(mutex_) = 0;
  // The last stamp far ahead of the wall clock. It is kept apart so as not to raise normal stamps.
  uint64_t last_far_ ABSL_GUARDED_BY(mutex_) = 0;
  // Counts how often the wall clock was set back. Stamps then repeat, with another tie-breaker.
  uint64_t rewinds_ ABSL_GUARDED_BY(mutex_) = 0;
  std::optional<Duration> proven_offset_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_QUORUM_HYBRID_CLOCK_H_
