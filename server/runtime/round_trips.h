#ifndef SERVER_RUNTIME_ROUND_TRIPS_H_
#define SERVER_RUNTIME_ROUND_TRIPS_H_

#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <map>

#include "common/mutex.h"
#include "server/runtime/runtime.h"

namespace quorate {

// How far away the other nodes are, as their heartbeats measure it. It is only a hint: safety never
// depends on it. Liveness owns it. Thread-safe.
class RoundTrips {
 public:
  // Times are rounded down to this, so that all nodes of a LAN are equally near.
  static constexpr Duration kStep = std::chrono::milliseconds(5);
  // A longer time shows a queue or a pause, not a distance.
  static constexpr Duration kMax = std::chrono::seconds(1);
  static constexpr size_t kSamples = 32;

  // Returns one in which all nodes are near.
  [[nodiscard]] static const RoundTrips& None();

  void Record(NodeId node, Duration round_trip);
  void Forget(NodeId node);
  // Returns the lowest of the last samples. It is zero for this node and for unmeasured ones.
  [[nodiscard]] Duration To(NodeId node) const;
  // Leaves out nodes with few samples, which may all be from a slow start.
  [[nodiscard]] Duration Longest() const;

  // Keeps the order of nodes that are equally near.
  template <class Range, class NodeOf = std::identity>
  void SortNearestFirst(Range& range, NodeOf node_of = {}) const {
    const MutexLock lock(&mutex_);
    const auto lowest = std::bind_front(&LowestIn, std::cref(peers_));
    const auto distance = [&](const auto& each) { return lowest(std::invoke(node_of, each)); };
    // std::stable_sort would allocate for these few nodes.
    for (auto next = range.begin(); next != range.end(); ++next) {
      std::rotate(std::ranges::upper_bound(range.begin(), next, distance(*next), {}, distance),
                  next, std::next(next));
    }
  }

 private:
  struct Peer {
    std::deque<Duration> samples{};
    Duration lowest{};
  };

  [[nodiscard]] static Duration LowestIn(const std::map<NodeId, Peer>& peers, NodeId node);

  mutable Mutex mutex_;
  std::map<NodeId, Peer> peers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_ROUND_TRIPS_H_
