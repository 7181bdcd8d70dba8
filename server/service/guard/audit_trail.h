#ifndef SERVER_SERVICE_GUARD_AUDIT_TRAIL_H_
#define SERVER_SERVICE_GUARD_AUDIT_TRAIL_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "common/mutex.h"
#include "google/protobuf/message.h"
#include "server/cluster/state/cluster_view.h"
#include "server/runtime/audit_log.h"
#include "server/runtime/runtime.h"
#include "server/service/guard/call_description.h"

namespace quorate {

// Returns JSON object members, each preceded by a comma. They hold the keys of a data request but
// never its values, and all fields of any other request.
[[nodiscard]] std::string AuditDetailsOf(const google::protobuf::Message& request);

// Formats audit log lines (docs/operating/security.md). The Guard owns it. It is thread-safe.
class AuditTrail {
 public:
  // Logging of rejections is rate-limited, because anybody can cause them.
  static constexpr uint32_t kRefusalsPerSecond = 100;
  // Quota rejections get a small share, so that a throttled client cannot hide an intruder.
  static constexpr uint32_t kQuotaRefusalsPerSecond = 10;

  struct Entry {
    const ClusterView* view;  // the view used for authorization; may be null
    const internal::v1::Caller& caller;
    const CallDescription& call;
    const std::string& details;
    const absl::Status& status;
    const google::protobuf::Message* answer = nullptr;
    // True if `status` is a rejection that was not enforced.
    bool served = false;
  };

  // The arguments must outlive the trail. A null `log` disables it. `timers` flushes the count of
  // suppressed rejections if no later line carries it; it may be null, and must stop first.
  AuditTrail(const Clock* clock, AuditLog* log, Executor* timers)
      : clock_(clock), log_(log), timers_(timers) {}

  // `then` is as for AuditLog::Append. It runs at once if no line is written.
  void Write(AuditKind kind, const Entry& entry, Task then) ABSL_LOCKS_EXCLUDED(mutex_);
  // Writes the count of suppressed rejections, unless it is zero.
  void WriteSuppressedCount() ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  // Returns false if the rate limit suppresses this rejection.
  [[nodiscard]] bool TakeRefusal(const Entry& entry, uint64_t* left_out)
      ABSL_LOCKS_EXCLUDED(mutex_);
  [[nodiscard]] std::string BeginLine(NodeId node) const;

  const Clock* const clock_;
  AuditLog* const log_;
  Executor* const timers_;
  Mutex mutex_;
  MonotonicTime second_ends_ ABSL_GUARDED_BY(mutex_){};
  uint32_t refusals_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t left_out_ ABSL_GUARDED_BY(mutex_) = 0;
  NodeId node_ ABSL_GUARDED_BY(mutex_);  // from the last suppressed entry
};

}  // namespace quorate

#endif  // SERVER_SERVICE_GUARD_AUDIT_TRAIL_H_
