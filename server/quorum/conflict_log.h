// Writes that lost against others which did not know of them.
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

// What the owners on one node met since it was started, the newest so many. Any thread.
class ConflictLog {
 public:
  struct Entry {
    uint64_t group = 0;  // the partition's, in the cluster state
    internal::v1::LostWrite lost{};
    MonotonicTime when{};
  };
  // `clock` outlives it.
  ConflictLog(const Clock* clock, MetricsRegistry* metrics, size_t entries_max = 10'000,
              size_t bytes_max = size_t{8} << 20);

  // Met again soon, by a repeat or another owner here, it is listed once.
  void Add(uint64_t group, const internal::v1::LostWrite& lost);
  // The write has come again, under a later version.
  void Remove(uint64_t group, const std::string& key, const std::string& version);
  // Two writes of about the same time, of one of which nobody says what its writer knew.
  void CountPossible() { possible_.Add(); }

  // The oldest first.
  [[nodiscard]] std::vector<Entry> List() const;
  // So many more were listed once, and gave way.
  [[nodiscard]] uint64_t dropped() const;

 private:
  [[nodiscard]] static size_t SizeOf(const internal::v1::LostWrite& lost) {
    return lost.key().size() + lost.value().size();
  }

  using Entries = std::deque<Entry>;
  // Among the last ones: this runs where entries are applied.
  [[nodiscard]] Entries::iterator Find(uint64_t group, const std::string& key,
                                       const std::string& version)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  static constexpr size_t kLookedAtMax = 64;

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
