#ifndef SERVER_ENTRY_REQUEST_ENTRY_H_
#define SERVER_ENTRY_REQUEST_ENTRY_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/entry/admission.h"
#include "server/entry/request_metrics.h"
#include "server/entry/services.h"

namespace quorate {

struct RequestEntryOptions {
  // The limits on requests in flight and on process memory.
  AdmissionLimits limits{};
  RequestMetricsOptions observe{};
  // Returns the process's memory usage, which is compared with the limits' memory_bytes_max.
  std::function<size_t()> memory_bytes{};
  // Called at each Tick under memory pressure to release free memory. It must not block.
  std::function<void()> return_memory{};
  // Likewise, but every few seconds. `is_lasting`: earlier calls have not ended the pressure.
  std::function<void(bool is_lasting)> drop_caches{};
};

// How the entry treats the requests of one method.
struct EntryMethod {
  RequestKind kind = RequestKind::kAdmin;
  bool writes = false;  // a lost reply leaves the outcome unknown
  bool bypasses_limits = false;
  bool front_charges_response = false;  // its encoding differs in size from the message
  Duration default_timeout = kTimeoutDefault;
  RequestMethodMetrics* metrics = nullptr;  // null: neither counted nor logged
};

// The admission control, metrics and request log that all requests of a node share, whichever way
// they arrive. Each request passes through it as an IncomingRequest.
//
// The process owns it, and it outlives the node, its fronts and all requests. It is thread-safe.
class RequestEntry {
 public:
  RequestEntry(RequestEntryOptions options, const Clock* clock);

  // Describes a method from its row in the method table. This takes a lock.
  template <class Request>
  [[nodiscard]] EntryMethod MethodFor() {
    const auto& row = kMethodOf<Request>;
    const Duration usual = row.is_admin() ? kAdminTimeoutDefault : kTimeoutDefault;
    return {.kind = RequestKindOf<Request>(),
            .writes = row.writes(),
            // Their service limits the number and memory of watches.
            .bypasses_limits = std::is_same_v<Request, kv::v1::WatchRequest>,
            .default_timeout = row.timeout == Duration::zero() ? usual : row.timeout,
            .metrics = metrics_.MethodOf(std::string(row.name))};
  }
  // Counts and logs a call that was refused before its request was read.
  void CountRefusal(RequestMethodMetrics* method, const std::string& peer,
                    const absl::Status& why) const;
  // Checks the process's memory. Call it several times a second, from one thread at a time. Returns
  // false if the node was idle since the last call.
  bool Tick();

  [[nodiscard]] Admission& admission() { return admission_; }
  [[nodiscard]] RequestMetrics& metrics() { return metrics_; }
  [[nodiscard]] MetricsRegistry& registry() const { return *options_.observe.registry; }
  [[nodiscard]] const Clock& clock() const { return *clock_; }

 private:
  const RequestEntryOptions options_;
  const Clock* const clock_;
  Admission admission_;
  RequestMetrics metrics_;
  const std::vector<std::shared_ptr<void>> collectors_;
  // Only Tick uses these.
  MonotonicTime caches_dropped_{};
  uint64_t requests_seen_ = 0;
};

// Returns the error for a request that a stopping node leaves unfinished.
[[nodiscard]] absl::Status NodeStoppingError(bool maybe_done);

}  // namespace quorate

#endif  // SERVER_ENTRY_REQUEST_ENTRY_H_
