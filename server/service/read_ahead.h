#ifndef SERVER_SERVICE_READ_AHEAD_H_
#define SERVER_SERVICE_READ_AHEAD_H_

#include <cstddef>
#include <cstdint>

#include "absl/container/flat_hash_map.h"
#include "common/mutex.h"

namespace quorate {

// Decides how many values to read in parallel for a response of limited size. Sizes are unknown in
// advance, so it assumes that values resemble the latest ones. It stops once the response is at
// least half full and the next value would probably not fit. It is pure and not thread-safe.
class ReadAhead {
 public:
  enum class Next : uint8_t {
    kRead,
    kWait,  // wait for a read in flight
    kFull,  // the remaining keys need another request
  };

  // `expected` is the estimated size of a value.
  ReadAhead(size_t bytes_max, size_t expected) : bytes_max_(bytes_max), expected_(expected) {}

  [[nodiscard]] Next NextAction() const;
  void Begin() { ++inflight_; }
  // Records a finished read. Returns false if the value does not fit. The first one always fits.
  [[nodiscard]] bool End(size_t bytes);

  // Returns the bytes held plus the bytes expected from reads in flight.
  [[nodiscard]] size_t bytes() const { return held_ + inflight_ * expected_; }
  [[nodiscard]] size_t expected() const { return expected_; }

 private:
  const size_t bytes_max_;
  // The estimate rises at once for a large value, and decays by halves for small ones.
  size_t expected_;
  size_t held_ = 0;
  size_t inflight_ = 0;
  bool full_ = false;  // one did not fit
};

// Estimates each keyspace's value size from its latest reads. It is thread-safe.
class ValueSizes {
 public:
  [[nodiscard]] size_t Expected(uint64_t keyspace_id) ABSL_LOCKS_EXCLUDED(mutex_);
  void Note(uint64_t keyspace_id, size_t expected) ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  // The initial estimate, which allows moderate parallelism.
  static constexpr size_t kExpectedFirst = size_t{256} << 10;
  static constexpr size_t kKeyspacesMax = 1024;  // the map is cleared beyond this

  Mutex mutex_;
  absl::flat_hash_map<uint64_t, size_t> expected_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_SERVICE_READ_AHEAD_H_
