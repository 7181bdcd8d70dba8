// Where the versions of quorum keyspaces come from: a hybrid logical clock (Kulkarni et al., OPODIS
// 2014) for each node that coordinates.
#ifndef SERVER_QUORUM_HYBRID_CLOCK_H_
#define SERVER_QUORUM_HYBRID_CLOCK_H_

#include <cstdint>
#include <optional>

#include "common/mutex.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Whether a stamp that was just given by another node's clock is too far ahead of this wall clock.
[[nodiscard]] bool IsTooFarAhead(uint64_t stamp, WallMicros wall);

// Stamp and tie of one version. No two are equal: not of two nodes, nor of two starts of one, nor
// when its wall clock was set back in between.
struct GivenStamp {
  uint64_t stamp = 0;
  uint64_t tie = 0;
  // It is this node's clock's own, and owners compare it with theirs. False: it had to be above one
  // that is stored, whoever gave that.
  bool fresh = true;

  friend bool operator==(const GivenStamp&, const GivenStamp&) = default;
};

// Any thread.
class HybridClock {
 public:
  // `boot` counts the node's starts.
  HybridClock(const Clock* clock, uint64_t boot) : clock_(clock), boot_(boot) {}

  // Above `seen`, and above all that it gave before unless the wall clock was set back. `node` is
  // this one's id. Of it and of the starts 65,536 are told apart.
  [[nodiscard]] GivenStamp Next(NodeId node, uint64_t seen);

  // Another node has taken a fresh stamp of this clock.
  void Prove();
  // One did, and the wall clock has gone with the steady one since. Otherwise this node must not
  // store a fresh stamp itself before another has: its clock may be anywhere.
  [[nodiscard]] bool IsProven() const;

 private:
  // How far the wall clock is ahead of the steady one.
  [[nodiscard]] Duration Offset() const;

  const Clock* const clock_;
  const uint64_t boot_;

  mutable Mutex mutex_;
  uint64_t last_ ABSL_GUARDED_BY(mutex_) = 0;
  // Of those far ahead of the wall clock, which must not pull the others along.
  uint64_t last_far_ ABSL_GUARDED_BY(mutex_) = 0;
  // How often the wall clock was set back: stamps then come a second time, with another tie.
  uint64_t turns_ ABSL_GUARDED_BY(mutex_) = 0;
  std::optional<Duration> proven_offset_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_QUORUM_HYBRID_CLOCK_H_
