#ifndef SERVER_WATCH_WATCH_BUDGET_H_
#define SERVER_WATCH_WATCH_BUDGET_H_

#include <cstddef>
#include <deque>
#include <map>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "raft/types.h"

namespace quorate {

// Shares event memory and fetch slots among a node's watchers. The node's Watches owns it. Use it
// on the watch loop only.
class WatchBudget {
 public:
  // Limits concurrent large polls to one node, which share its link and its disk with Raft.
  static constexpr size_t kFetchesMax = 32;
  // Half of the memory is reserved for watchers that hold at most this much, so clients that leave
  // large messages unread block only other large consumers.
  static constexpr size_t kLittleBytes = size_t{16} << 10;

  explicit WatchBudget(size_t bytes_max) : bytes_max_(bytes_max) {}

  // Reserves `bytes` for a watcher that already holds `held`. Any size fits if little is in use.
  [[nodiscard]] bool Take(size_t bytes, size_t held) {
    const size_t most = held + bytes <= kLittleBytes ? bytes_max_ : bytes_max_ / 2;
    const bool fits = bytes_ + bytes <= most || bytes_ <= bytes_max_ / 16;
    bytes_ += fits ? bytes : 0;
    return fits;
  }
  void Release(size_t bytes) { bytes_ -= bytes; }
  [[nodiscard]] size_t bytes() const { return bytes_; }

  [[nodiscard]] bool BeginFetch(NodeId node) {
    size_t& fetches = nodes_[node].fetches;
    const bool free = fetches < kFetchesMax;
    fetches += free ? 1 : 0;
    return free;
  }
  // `wake` runs once, when a fetch has ended, and returns whether it still wants the slot.
  void AwaitFetch(NodeId node, absl::AnyInvocable<bool()> wake) {
    nodes_[node].waiting.push_back(std::move(wake));
  }
  void EndFetch(NodeId node) {
    Turns& turns = nodes_[node];
    --turns.fetches;
    for (bool wanted = false; !wanted && !turns.waiting.empty(); turns.waiting.pop_front()) {
      wanted = turns.waiting.front()();
    }
  }

 private:
  struct Turns {
    size_t fetches = 0;
    std::deque<absl::AnyInvocable<bool()>> waiting;
  };

  const size_t bytes_max_;
  size_t bytes_ = 0;
  std::map<NodeId, Turns> nodes_;
};

}  // namespace quorate

#endif  // SERVER_WATCH_WATCH_BUDGET_H_
