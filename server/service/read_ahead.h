// How many values to read at once for an answer that holds only so many bytes.
#ifndef SERVER_SERVICE_READ_AHEAD_H_
#define SERVER_SERVICE_READ_AHEAD_H_

#include <cstddef>
#include <cstdint>

#include "absl/container/flat_hash_map.h"
#include "common/mutex.h"

namespace quorate {

// Sizes are known only once the values are there, and what does not fit was read for nothing. So as
// many are read at once as fit if they are like the last ones, and nothing more once the answer is
// at least half full and the next one would probably pass it. Pure; one thread at a time.
class ReadAhead {
 public:
  enum class Next : uint8_t {
    kRead,
    kWait,  // for one that is under way
    kFull,  // what is left is for another answer
  };

  // `expected`: bytes of a value, as far as anybody knows.
  ReadAhead(size_t bytes_max, size_t expected) : bytes_max_(bytes_max), expected_(expected) {}

  [[nodiscard]] Next Look() const;
  void Begin() { ++under_way_; }
  // One has come. False: it does not fit. The first one always does.
  [[nodiscard]] bool End(size_t bytes);

  // Kept, or probably coming.
  [[nodiscard]] size_t bytes() const { return held_ + under_way_ * expected_; }
  [[nodiscard]] size_t expected() const { return expected_; }

 private:
  const size_t bytes_max_;
  // Follows large values at once, and small ones by halves.
  size_t expected_;
  size_t held_ = 0;
  size_t under_way_ = 0;
  bool full_ = false;  // one did not fit
};

// What to expect of the values of a keyspace: as those read last. Any thread.
class ValueSizes {
 public:
  [[nodiscard]] size_t Expected(uint64_t keyspace_id) ABSL_LOCKS_EXCLUDED(mutex_);
  void Note(uint64_t keyspace_id, size_t expected) ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  // Of a keyspace of which nothing is known yet: some are read at once, and not too many.
  static constexpr size_t kExpectedFirst = size_t{256} << 10;
  static constexpr size_t kKeyspacesMax = 1024;  // more: begun anew

  Mutex mutex_;
  absl::flat_hash_map<uint64_t, size_t> expected_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_SERVICE_READ_AHEAD_H_
