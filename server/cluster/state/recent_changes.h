// The last changes of the cluster state, for nodes that are a little behind.
#ifndef SERVER_CLUSTER_STATE_RECENT_CHANGES_H_
#define SERVER_CLUSTER_STATE_RECENT_CHANGES_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

namespace quorate {

// Holds a row of changes without gaps, at most 4 MiB of them and no more bytes than the whole state
// has: who lacks more is better off with that. Owned by the StatePublisher; one thread.
class RecentChanges {
 public:
  static constexpr size_t kBytesMax = size_t{4} << 20;

  // `delta`: an encoded ClusterDelta that leads from the one epoch to the other; `state_bytes`:
  // size of the state afterwards. One that does not go on from the last is the first of a new row.
  void Add(uint64_t from_epoch, uint64_t epoch, std::string delta, size_t state_bytes);
  void Clear();

  // All that lead from the state of epoch `known` to that of `until`, in order. Empty: not all are
  // here.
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
