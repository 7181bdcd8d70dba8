#ifndef SERVER_ENTRY_REQUEST_LOG_H_
#define SERVER_ENTRY_REQUEST_LOG_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "kv/v1/errors.pb.h"
#include "kv/v1/key_value.pb.h"
#include "server/replication/request_trace.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

namespace quorate {

// What the log records about a request. It never includes the key or value.
struct RequestDescription {
  std::string peer;                               // the client's address
  const kv::v1::RequestHeader* header = nullptr;  // null if the request type has none
  size_t key_bytes = 0;
};

// Allows at most `lines_max` lines a second. It is thread-safe.
class LineLimit {
 public:
  explicit LineLimit(uint32_t lines_max) : lines_max_(lines_max) {}
  [[nodiscard]] bool Allow(MonotonicTime now);

 private:
  const uint32_t lines_max_;
  std::atomic<int64_t> second_{-1};
  std::atomic<uint32_t> lines_{0};
};

// Logs the slow and rejected requests of a client port. Beyond kLinesPerSecond of each kind it only
// counts them, so that logging does not worsen an overload. It is thread-safe.
class RequestLog {
 public:
  static constexpr uint32_t kLinesPerSecond = 10;

  // Requests that take at least `slow` are logged. Zero turns that off.
  RequestLog(MetricsRegistry& registry, Duration slow);

  [[nodiscard]] bool IsSlow(Duration total) const {
    return slow_ > Duration::zero() && total >= slow_;
  }
  // Returns true if an error is worth logging. Ordinary results and redirects are not.
  [[nodiscard]] static bool IsWorthLogging(kv::v1::Reason reason);

  struct Line {
    const std::string& method;
    const std::string& keyspace;
    const RequestDescription& request;
    const RequestTrace& trace;
    const absl::Status& status;
    MonotonicTime begun;
    MonotonicTime ended;
  };
  // Logs request/slow if the request was slow, and request/refused otherwise.
  void Write(const Line& line);

 private:
  const Duration slow_;
  LineLimit slow_lines_{kLinesPerSecond};
  LineLimit refused_lines_{kLinesPerSecond};
  Counter* const slow_requests_;
  MetricFamily<Counter>* const suppressed_;
  Counter* const slow_suppressed_;
  Counter* const refused_suppressed_;
};

}  // namespace quorate

#endif  // SERVER_ENTRY_REQUEST_LOG_H_
