#ifndef SERVER_SERVICE_GUARD_GUARD_H_
#define SERVER_SERVICE_GUARD_GUARD_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "server/cluster/gossip/authorized_writes.h"
#include "server/cluster/state/cluster_view.h"
#include "server/runtime/metrics.h"
#include "server/service/guard/audit_trail.h"
#include "server/service/guard/call_description.h"
#include "server/service/guard/rate_quotas.h"

namespace quorate {

enum class CallOrigin : uint8_t {
  kClient,
  // The forwarding node has counted and audited the call, and vouches for its credentials.
  kNode,
};

// Authorizes every call of every port against the newest cluster state, enforces quotas, and writes
// the audit log. None of this happens when log entries are applied, or replicas would diverge.
//
// The node owns it, and it outlives the calls. It is thread-safe.
class Guard {
 public:
  // These must outlive the Guard.
  struct Parts {
    const Clock* clock;
    const PublishedView* view;
    AuthorizedWrites* authorized_writes;
    MetricsRegistry* metrics;
    AuditLog* audit = nullptr;  // null turns auditing off
    // If true, this node's clients must authenticate whatever the cluster state says.
    bool requires_auth = false;
    // If true, authentication may be enabled at any moment, with calls in flight.
    bool requires_tls = false;
    Executor* timers = nullptr;  // see AuditTrail
  };

  // The state of one call from Enter to Leave. It is not thread-safe.
  class CallState {
   public:
    // `caller` may be null.
    CallState(std::shared_ptr<const internal::v1::Caller> caller, CallOrigin from,
              CallDescription call)
        : caller_(std::move(caller)), from_(from), call_(std::move(call)) {}

    [[nodiscard]] bool is_admin_change() const { return audited_ == AuditKind::kAdmin; }

   private:
    friend class Guard;

    [[nodiscard]] const internal::v1::Caller& caller() const {
      return caller_ == nullptr ? internal::v1::Caller::default_instance() : *caller_;
    }

    const std::shared_ptr<const internal::v1::Caller> caller_;
    const CallOrigin from_;
    const CallDescription call_;
    std::shared_ptr<const ClusterView> view_;  // used for the last check; streams release it
    std::optional<AuthorizedWrites::Registration> registration_;
    std::optional<AuditKind> audited_;
    std::string details_;
    bool counts_bytes_ = false;
    bool entered_ = false;
  };

  explicit Guard(const Parts& parts);

  // True if data requests may skip the Guard, unless their caller IsAlwaysChecked: access was never
  // set up and cannot be enforced.
  [[nodiscard]] bool IsIdle() const;

  // Authorizes the call and charges its quotas. An error means "not done". `request` may be null.
  [[nodiscard]] absl::Status Enter(CallState* state, const google::protobuf::Message* request);
  // Checks only the caller, before the request's body is read. It logs a rejection and charges no
  // quota. `state` must not be reused.
  [[nodiscard]] absl::Status Precheck(CallState* state, const google::protobuf::Message* request);
  // Call it once with the call's result; `answer` may be null. If it fails, for example because the
  // caller has lost read access, send that error instead of the result.
  [[nodiscard]] absl::Status Leave(CallState* state, const absl::Status& end,
                                   const google::protobuf::Message* answer);
  // In place of Leave, for an admin change that is done. `answer` runs on any thread, or at once,
  // when the audit log has synced the call's line or given up on it.
  void LeaveDone(CallState* state, Task answer);
  // Checks the caller again between the messages of a stream. Treat an error like one from Leave.
  [[nodiscard]] absl::Status Recheck(CallState* state);

  // Call it when the node stops.
  void FlushAuditLog() { trail_.WriteSuppressedCount(); }

  // Authorizes the caller as Enter would, against `view`, which may be null.
  [[nodiscard]] absl::Status CheckAccess(const ClusterView* view,
                                         const internal::v1::Caller& caller,
                                         const Need& need) const;
  // Fails unless this node belongs to the cluster whose id begins with these 16 or more digits.
  [[nodiscard]] absl::Status CheckCluster(std::string_view named) const;

 private:
  // True if this node checks the caller whatever the cluster state says.
  [[nodiscard]] bool NeedsName(const CallState& state) const;
  [[nodiscard]] bool IsEnforced(const CallState& state) const;
  // Authorizes against the call's view, and logs a rejection.
  [[nodiscard]] absl::Status CheckCaller(CallState* state,
                                         const google::protobuf::Message* request);
  [[nodiscard]] absl::Status CheckAgainstLatest(CallState* state);
  [[nodiscard]] absl::Status TakeQuotas(CallState* state, const kv::v1::KeyspaceRule& rule,
                                        const google::protobuf::Message& request);
  [[nodiscard]] absl::Status CountAnswer(CallState* state, const google::protobuf::Message& answer);
  void Log(AuditKind kind, const CallState& state, const absl::Status& status,
           const google::protobuf::Message* answer = nullptr, Task then = nullptr);

  const Parts parts_;
  Counter& unenforced_;
  RateQuotas rates_;
  AuditTrail trail_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_GUARD_GUARD_H_
