#ifndef SERVER_QUORUM_CONFLICT_LOG_H_
#define SERVER_QUORUM_CONFLICT_LOG_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "common/mutex.h"
#include "internal/v1/command.pb.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Lists the latest writes that lost to a concurrent write at this node's owners. The list is empty
// after a restart. Thread-safe.
class ConflictLog {
 public:
  struct Entry {
    uint64_t group = 0;  // the partition's, in the cluster state
    internal::v1::LostWrite lost{};
    MonotonicTime when{};
  };
  // `clock` must outlive it.
  ConflictLog(const Clock* clock, MetricsRegistry* metrics, size_t entries_max = 10'000,
              size_t bytes_max = size_t{8} << 20);

  // Adds a write, unless a retry or another local owner has recently added it.
  void Add(uint64_t group, const internal::v1::LostWrite& lost);
  // Removes a write that was sent again with a later version.
  void Remove(uint64_t group, const std::string& key, const std::string& version);
  // Counts two nearly simultaneous writes, one of which has no context to show what it had read.
  void CountPossible() { possible_.Add(); }

  // Returns the entries, oldest first.
  [[nodiscard]] std::vector<Entry> List() const;
  // Returns how many entries were evicted.
  [[nodiscard]] uint64_t dropped() const;

 private:
  [[nodiscard]] static size_t SizeOf(const internal::v1::LostWrite& lost) {
    return lost.key().size() + lost.value().size();
  }

  using Entries = std::deque<Entry>;
  // Searches only the latest entries, because it runs on the apply path.
  [[nodiscard]] Entries::iterator Find(uint64_t group, const std::string& key,
                                       const std::string& version)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  static constexpr size_t kSearchedMax = 64;

  const Clock* const clock_;
  const size_t entries_max_;
  const size_t bytes_max_;
  Counter& certain_;
  Counter& possible_;

  mutable Mutex mutex_;
  Entries entries_ ABSL_GUARDED_BY(mutex_);
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t dropped_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace quorate

#endif  // SERVER_QUORUM_CONFLICT_LOG_H_
