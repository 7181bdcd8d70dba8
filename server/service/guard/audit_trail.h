// What the audit log says of a call (docs/operating/security.md has the fields).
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

// Members of a JSON object, each behind a comma: the keys that a request names and never their
// values; of other requests all.
[[nodiscard]] std::string AuditDetailsOf(const google::protobuf::Message& request);

// Makes the lines. Owned by the Guard. Any thread.
class AuditTrail {
 public:
  // Anybody can be refused, as often as they like.
  static constexpr uint32_t kRefusalsPerSecond = 100;
  // Of those, by quotas: a client that is held to its rate must not hide a stranger.
  static constexpr uint32_t kQuotaRefusalsPerSecond = 10;

  struct Entry {
    const ClusterView* view;  // by which the call was judged; null: there was none
    const internal::v1::Caller& caller;
    const CallDescription& call;
    const std::string& details;
    const absl::Status& status;
    const google::protobuf::Message* answer = nullptr;
    // The status is a refusal that was not enforced.
    bool served = false;
  };

  // All outlive it. Without a log nothing is written. `timers` may be null, and else stops before
  // this is destroyed; it writes the count of refusals left out where no further line carries it.
  AuditTrail(const Clock* clock, AuditLog* log, Executor* timers)
      : clock_(clock), log_(log), timers_(timers) {}

  void Write(AuditKind kind, const Entry& entry) ABSL_LOCKS_EXCLUDED(mutex_);
  // A line with that count alone, unless it is zero.
  void WriteLeftOut() ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  // False: this one is left out too.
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
  NodeId node_ ABSL_GUARDED_BY(mutex_);  // as of the last one left out
};

}  // namespace quorate

#endif  // SERVER_SERVICE_GUARD_AUDIT_TRAIL_H_
