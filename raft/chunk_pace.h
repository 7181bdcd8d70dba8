#ifndef RAFT_CHUNK_PACE_H_
#define RAFT_CHUNK_PACE_H_

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "raft/types.h"

namespace quorate::raft {

// Lets a leader write and send the chunks of a large command a few at a time, so that other groups'
// entries pass between them on the disks and the links. The window grows with the shortest time
// that a chunk took, since a slow fsync or a long link needs more in flight. Owned by RaftCore;
// same thread.
class ChunkPace {
 public:
  static constexpr Duration kTimePerChunk = std::chrono::milliseconds(6);
  static constexpr size_t kWindowMin = 2;
  static constexpr size_t kWindowMax = 32;
  // Any slower, and the largest value would time out on a long link.
  static constexpr uint32_t kSlowdownMax = 4;

  // Divides the window, for when it is load that makes chunks take long.
  void SlowBy(uint32_t factor) { slowdown_ = std::min(factor, kSlowdownMax); }
  void Add(LogIndex chunk) { chunks_.push_back(chunk); }

  // Lets further chunks go, now that the entries up to `done` are committed and durable here.
  // Returns the first entry that must still wait.
  [[nodiscard]] std::optional<LogIndex> Advance(LogIndex done, MonotonicTime now) {
    for (; !started_.empty() && chunks_.front() <= done;
         chunks_.pop_front(), started_.pop_front()) {
      shortest_ = std::min(shortest_.value_or(Duration::max()), now - started_.front());
      ++finished_;
    }
    if (chunks_.empty()) {
      shortest_.reset();
      finished_ = 0;
      return std::nullopt;
    }
    const size_t usual =
        std::max(static_cast<size_t>(shortest_.value_or(Duration(0)) / kTimePerChunk), kWindowMin);
    const size_t window =
        std::clamp<size_t>(usual / slowdown_, 1, std::min(kWindowMin + finished_, kWindowMax));
    started_.resize(std::clamp(window, started_.size(), chunks_.size()), now);
    return started_.size() < chunks_.size() ? std::optional(chunks_[started_.size()])
                                            : std::nullopt;
  }

 private:
  std::deque<LogIndex> chunks_;
  std::deque<MonotonicTime> started_;  // for the first of `chunks_`
  std::optional<Duration> shortest_;
  size_t finished_ = 0;  // the window at most doubles in a round, since one stall must not open it
  uint32_t slowdown_ = 1;
};

}  // namespace quorate::raft

#endif  // RAFT_CHUNK_PACE_H_
