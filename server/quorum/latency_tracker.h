#ifndef SERVER_QUORUM_LATENCY_TRACKER_H_
#define SERVER_QUORUM_LATENCY_TRACKER_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "proto/keyspace_settings.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Tracks the 95th percentile of owners' recent response times. A read that takes longer is hedged:
// it also goes to other owners, which cuts tail latency for a few more requests (Dean, Barroso,
// "The Tail at Scale", CACM 2013). Thread-safe.
class LatencyTracker {
 public:
  void Record(Duration time);
  // Returns how long to wait before hedging: at most `most`, and exactly that with few samples.
  [[nodiscard]] Duration HedgeDelay(Duration most) const;

 private:
  static constexpr size_t kKept = 128;
  // Most answers are faster than this, and hedging them would cost more than it saves.
  static constexpr Duration kLeast = std::chrono::milliseconds(kHedgeMsMin);

  std::array<std::atomic<int64_t>, kKept> times_{};  // ns; a torn set of them does no harm
  std::atomic<uint64_t> recorded_{0};
  std::atomic<int64_t> usual_{0};  // the 95th percentile; 0 until it is known
};

}  // namespace quorate

#endif  // SERVER_QUORUM_LATENCY_TRACKER_H_
