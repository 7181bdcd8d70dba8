#ifndef SERVER_CLUSTER_STATE_RECENT_CHANGES_H_
#define SERVER_CLUSTER_STATE_RECENT_CHANGES_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

namespace quorate {

// Keeps the latest consecutive cluster state deltas for nodes that are slightly behind. It holds at
// most 4 MiB, and no more than the size of the full state, which would then be cheaper to send.
// Owned by the StatePublisher; not thread-safe.
class RecentChanges {
 public:
  static constexpr size_t kBytesMax = size_t{4} << 20;

  // `delta` is an encoded ClusterDelta, and `state_bytes` is the size of the resulting state. If
  // the delta does not follow the previous one, all earlier deltas are dropped.
  void Add(uint64_t from_epoch, uint64_t epoch, std::string delta, size_t state_bytes);
  void Clear();

  // Returns the deltas from epoch `known` to `until` in order, or none if any is missing.
  [[nodiscard]] std::vector<std::string> Between(uint64_t known, uint64_t until) const;
  [[nodiscard]] size_t bytes() const { return bytes_; }

 private:
  struct Change {
    uint64_t from_epoch;
    uint64_t epoch;
    std::string delta;
  };

  std::deque<Change> changes_;
  size_t bytes_ = 0;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_RECENT_CHANGES_H_
