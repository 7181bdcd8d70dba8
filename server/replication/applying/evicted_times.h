#ifndef SERVER_REPLICATION_APPLYING_EVICTED_TIMES_H_
#define SERVER_REPLICATION_APPLYING_EVICTED_TIMES_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "internal/v1/command.pb.h"

namespace quorate {

// Covers the cluster times of all evicted request ids with a few intervals. An id whose time lies
// outside them was never evicted. A single horizon would be simpler, but one id from a clock a year
// ahead, or in the wrong unit, would make every later id look expired. So distant times get
// separate intervals, and the two oldest are merged when there are too many.
//
// This is replicated state: it depends only on the sequence of Add calls, not on any clock.
class EvictedTimes {
 public:
  // A time this close to an interval extends it, and the gap then counts as evicted too.
  static constexpr uint64_t kJoinsWithinUs =
      std::chrono::microseconds(std::chrono::minutes(10)).count();
  static constexpr size_t kSpansMax = 8;

  EvictedTimes() = default;
  // Loads the intervals. Older versions stored just one, from zero to `eviction_horizon_us`.
  explicit EvictedTimes(const internal::v1::ReplicaMeta& meta);
  void Store(internal::v1::ReplicaMeta* meta) const;
  void Store(google::protobuf::RepeatedPtrField<internal::v1::ForgottenSpan>* spans) const;

  void Add(uint64_t time_us) { Add(time_us, time_us); }
  void Add(uint64_t first_us, uint64_t last_us);
  [[nodiscard]] bool Contains(uint64_t time_us) const;

 private:
  struct Span {
    uint64_t first_us;
    uint64_t last_us;
  };

  std::vector<Span> spans_;  // ascending, farther apart than kJoinsWithinUs
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_EVICTED_TIMES_H_
