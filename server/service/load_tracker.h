#ifndef SERVER_SERVICE_LOAD_TRACKER_H_
#define SERVER_SERVICE_LOAD_TRACKER_H_

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "common/executor.h"
#include "common/mutex.h"
#include "kv/v1/placement.pb.h"
#include "kv/v1/receipt.pb.h"

namespace quorate {

// Sums up a random sample of this node's client requests by keyspace, partition and key, over the
// last 5 to 10 seconds. The busiest keys come from a Space-Saving sketch (Metwally, Agrawal,
// El Abbadi, ICDT 2005). All else is bounded by the caller's limit on samples a second.
//
// The node owns it. Thread-safe.
class LoadTracker {
 public:
  // For each keyspace. A key that has more than this fraction of the load is never missed.
  static constexpr size_t kKeysMax = 64;
  static constexpr size_t kKeyBytesMax = 256;
  static constexpr Duration kHalfWindow = std::chrono::seconds(5);

  // Stands for `weight` operations or requests.
  struct Sample {
    bool write = false;
    double weight = 1;
  };

  explicit LoadTracker(const Clock* clock) : clock_(clock), started_(clock->Now()) {}

  // A scan has no key.
  void AddOperation(const kv::v1::Keyspace& keyspace, std::optional<std::string_view> key,
                    Sample sample);
  void AddAnswer(uint64_t keyspace_id, Sample sample, Duration latency, const absl::Status& status);

  // Returns nullopt if the keyspace has had no request.
  [[nodiscard]] std::optional<kv::v1::KeyspaceLoad> LoadOf(const kv::v1::Keyspace& keyspace) const;

 private:
  // Here the rates are counts.
  struct Counted {
    kv::v1::KeyLoad key;
    double count = 0;  // includes that of the keys that it has displaced
    int draws = 0;     // since it entered
  };
  struct Counts {
    kv::v1::KeyspaceLoad load;
    std::vector<Counted> keys;
  };
  struct Half {
    int64_t number = -1;
    std::map<uint64_t, Counts> keyspaces;
  };

  Counts& CountsOf(uint64_t keyspace_id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Clock* const clock_;
  const MonotonicTime started_;
  mutable Mutex mutex_;
  std::array<Half, 2> halves_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_SERVICE_LOAD_TRACKER_H_
