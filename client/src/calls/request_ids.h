#ifndef CLIENT_SRC_CALLS_REQUEST_IDS_H_
#define CLIENT_SRC_CALLS_REQUEST_IDS_H_

#include <array>
#include <cstdint>

#include "common/api_limits.h"
#include "common/executor.h"
#include "common/mutex.h"
#include "quorate/result.h"

namespace quorate::client {

// Generates request ids from the client id, a sequence that starts at 1, and the cluster time. That
// time is the highest that servers reported, advanced by the local monotonic clock. It never
// decreases, so servers forget a client's ids in the order issued. One per client; thread-safe.
class RequestIds {
 public:
  explicit RequestIds(const std::array<uint8_t, 16>& client_id) : client_id_(client_id) {}

  // Reserves `count` sequence numbers, and returns the id of the first.
  RequestId Next(MonotonicTime now, uint64_t count = 1);
  // A server answered with the cluster's time (microseconds).
  void NoteClusterTime(uint64_t cluster_time_us, MonotonicTime now);

 private:
  [[nodiscard]] uint64_t Estimate(MonotonicTime now) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::array<uint8_t, 16> client_id_;
  Mutex mutex_;
  uint64_t sequence_ ABSL_GUARDED_BY(mutex_) = 0;
  // The reported cluster time (0 if none yet), and the local time of that report.
  uint64_t reported_us_ ABSL_GUARDED_BY(mutex_) = 0;
  MonotonicTime reported_at_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_REQUEST_IDS_H_
