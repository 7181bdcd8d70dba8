// How long owners take to answer: after what time another one is worth asking.
#ifndef SERVER_QUORUM_LATENCY_TRACKER_H_
#define SERVER_QUORUM_LATENCY_TRACKER_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "server/runtime/runtime.h"

namespace quorate {

// Remembers the last answers' times, and from them the time that 95 of 100 answers keep to. Whoever
// takes longer is raced by another owner: the slowest answers are spared at the price of a few more
// questions (Dean, Barroso, "The Tail at Scale", CACM 2013). Any thread.
class LatencyTracker {
 public:
  void Record(Duration time);
  // For how long to wait for an owner: `most` as long as little is known, and never longer.
  [[nodiscard]] Duration AttemptTimeouts(Duration most) const;

 private:
  static constexpr size_t kKept = 128;
  // Answers are usually quicker than this, and racing them would cost more than it spares.
  static constexpr Duration kLeast = std::chrono::milliseconds(1);

  std::array<std::atomic<int64_t>, kKept> times_{};  // ns; a torn set of them does no harm
  std::atomic<uint64_t> recorded_{0};
  std::atomic<int64_t> usual_{0};  // of 95 %; 0: not known yet
};

}  // namespace quorate

#endif  // SERVER_QUORUM_LATENCY_TRACKER_H_
