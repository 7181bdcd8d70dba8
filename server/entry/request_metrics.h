#ifndef SERVER_ENTRY_REQUEST_METRICS_H_
#define SERVER_ENTRY_REQUEST_METRICS_H_

#include <array>
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "common/mutex.h"
#include "kv/v1/errors.pb.h"
#include "server/entry/request_log.h"
#include "server/replication/request_trace.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

namespace quorate {

struct RequestMetricsOptions {
  std::shared_ptr<MetricsRegistry> registry = std::make_shared<MetricsRegistry>();
  // Only keyspaces that this accepts become label values, so that requests cannot invent labels. If
  // it is unset, none does. It may be called on any thread.
  std::function<bool(const std::string& name)> keyspace_exists{};
  // Requests that take at least this long are logged with a breakdown. Zero turns that off.
  Duration slow_request = std::chrono::milliseconds(500);
};

class RequestMetrics;

// One method's metrics. It is thread-safe, and lives as long as its RequestMetrics.
class RequestMethodMetrics {
 public:
  struct Series {
    std::string keyspace;
    Counter* requests;
    Histogram* latency;
  };

  RequestMethodMetrics(std::string method, RequestMetrics* shared);

  // Takes a short lock, for which only the polling threads compete.
  const Series& For(const std::string& keyspace) ABSL_LOCKS_EXCLUDED(mutex_);
  void CountError(const absl::Status& status, kv::v1::Reason reason);
  [[nodiscard]] const std::string& method() const { return method_; }
  [[nodiscard]] RequestMetrics& shared() const { return *shared_; }

 private:
  // This many keyspaces get their own label until the process exits. Later ones share "other".
  static constexpr size_t kKeyspacesMax = 64;

  [[nodiscard]] std::unique_ptr<Series> Make(const std::string& keyspace) const;

  const std::string method_;
  RequestMetrics* const shared_;
  const std::unique_ptr<Series> none_;
  const std::unique_ptr<Series> other_;
  // Made when first needed.
  std::array<std::atomic<Counter*>, kv::v1::Reason_ARRAYSIZE> errors_{};
  Mutex mutex_;
  absl::flat_hash_map<std::string, std::unique_ptr<Series>> keyspaces_ ABSL_GUARDED_BY(mutex_);
};

// Request metrics by method and keyspace. The RequestEntry owns it. It is thread-safe.
class RequestMetrics {
 public:
  explicit RequestMetrics(RequestMetricsOptions options);

  RequestMethodMetrics* MethodOf(const std::string& name);
  [[nodiscard]] RequestLog& log() { return log_; }

 private:
  friend class RequestMethodMetrics;

  const RequestMetricsOptions options_;
  RequestLog log_;
  MetricFamily<Counter>& requests_;
  MetricFamily<Histogram>& latency_;
  MetricFamily<Counter>& errors_;
  Counter& failures_;
  Mutex mutex_;
  std::map<std::string, std::unique_ptr<RequestMethodMetrics>> methods_ ABSL_GUARDED_BY(mutex_);
};

// Measures one request from arrival to response. Begin and End may run on different threads.
class RequestObservation {
 public:
  // Nothing is recorded if `method` is null.
  void Begin(RequestMethodMetrics* method, const kv::v1::RequestHeader* header, MonotonicTime now);
  [[nodiscard]] RequestTrace* trace() { return &trace_; }
  // `describe` returns a RequestDescription, and is called only if the request is logged.
  template <class Describe>
  void End(const absl::Status& status, const Clock& clock, const Describe& describe) {
    if (method_ == nullptr) {
      return;
    }
    const MonotonicTime now = clock.Now();
    if (!Count(status, now)) {
      return;
    }
    const RequestDescription request = describe();
    method_->shared().log().Write({.method = method_->method(),
                                   .keyspace = series_->keyspace,
                                   .request = request,
                                   .trace = trace_,
                                   .status = status,
                                   .begun = begun_,
                                   .ended = now});
  }

 private:
  // Returns true if the request should be logged.
  bool Count(const absl::Status& status, MonotonicTime now);

  RequestMethodMetrics* method_ = nullptr;
  const RequestMethodMetrics::Series* series_ = nullptr;
  MonotonicTime begun_;
  RequestTrace trace_;
};

}  // namespace quorate

#endif  // SERVER_ENTRY_REQUEST_METRICS_H_
