// What all watchers of a node share: memory for events, and turns at the replicas.
#ifndef SERVER_WATCH_WATCH_BUDGET_H_
#define SERVER_WATCH_WATCH_BUDGET_H_

#include <cstddef>
#include <deque>
#include <map>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "raft/types.h"

namespace quorate {

// Owned by the node's Watches; on the watch loop.
class WatchBudget {
 public:
  // Large polls under way to one node: they share the way, and its disk, with Raft.
  static constexpr size_t kFetchesMax = 32;
  // Half of the memory is kept for those that hold no more than this, so that watchers who do not
  // take their large messages stop only their like.
  static constexpr size_t kLittleBytes = size_t{16} << 10;

  explicit WatchBudget(size_t bytes_max) : bytes_max_(bytes_max) {}

  // For one who holds `held` already. An entry of any size passes where little else is held.
  [[nodiscard]] bool Take(size_t bytes, size_t held) {
    const size_t most = held + bytes <= kLittleBytes ? bytes_max_ : bytes_max_ / 2;
    const bool fits = bytes_ + bytes <= most || bytes_ <= bytes_max_ / 16;
    bytes_ += fits ? bytes : 0;
    return fits;
  }
  void GiveBack(size_t bytes) { bytes_ -= bytes; }
  [[nodiscard]] size_t bytes() const { return bytes_; }

  [[nodiscard]] bool BeginFetch(NodeId node) {
    size_t& fetches = nodes_[node].fetches;
    const bool free = fetches < kFetchesMax;
    fetches += free ? 1 : 0;
    return free;
  }
  // `wake` is called once, when a fetch has ended, and says whether the turn is still wanted.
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
