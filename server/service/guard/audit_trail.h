// What the audit log says of a call (docs/security.md has the fields).
#ifndef SERVER_SERVICE_GUARD_AUDIT_TRAIL_H_
#define SERVER_SERVICE_GUARD_AUDIT_TRAIL_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "google/protobuf/message.h"
#include "server/cluster/state/cluster_view.h"
#include "server/runtime/audit_log.h"
#include "server/runtime/mutex.h"
#include "server/runtime/runtime.h"
#include "server/service/guard/asked.h"

namespace quorate {

// Members of a JSON object, each behind a comma: the keys that a request names and never their
// values; of other requests all.
[[nodiscard]] std::string AuditDetailsOf(const google::protobuf::Message& request);

// Makes the lines. Owned by the Guard. Any thread.
class AuditTrail {
 public:
  // Anybody can be refused, as often as they like.
  static constexpr uint32_t kRefusalsPerSecond = 100;

  struct Entry {
    const ClusterView* view;  // by which the call was judged; null: there was none
    const internal::v1::Caller& caller;
    const Asked& asked;
    const std::string& details;
    const absl::Status& status;
    const google::protobuf::Message* answer = nullptr;
    // The status is a refusal that was not enforced.
    bool served = false;
  };

  // Both outlive it. Without a log nothing is written.
  AuditTrail(const Clock* clock, AuditLog* log) : clock_(clock), log_(log) {}

  void Write(AuditKind kind, const Entry& entry) ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  // False: this one is left out too.
  [[nodiscard]] bool TakeRefusal(uint64_t* left_out) ABSL_LOCKS_EXCLUDED(mutex_);

  const Clock* const clock_;
  AuditLog* const log_;
  Mutex mutex_;
  MonotonicTime second_ends_ ABSL_GUARDED_BY(mutex_){};
  uint32_t refusals_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t left_out_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_GUARD_AUDIT_TRAIL_H_
