// The one door through which every call of every port passes before it does anything.
#ifndef SERVER_SERVICE_GUARD_GUARD_H_
#define SERVER_SERVICE_GUARD_GUARD_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "server/cluster/gossip/authorized_writes.h"
#include "server/cluster/state/cluster_view.h"
#include "server/runtime/metrics.h"
#include "server/service/guard/audit_trail.h"
#include "server/service/guard/call_description.h"
#include "server/service/guard/rate_quotas.h"

namespace quorate {

enum class ComesFrom : uint8_t {
  kClient,
  // Which has counted and logged it, and vouches for what its caller has shown.
  kNode,
};

// Judges callers by the newest cluster state, counts against quotas, and keeps the audit log.
// Nothing is judged where log entries are applied: replicas would differ.
//
// Owned by the node; outlives the calls. Any thread.
class Guard {
 public:
  // All outlive it.
  struct Parts {
    const Clock* clock;
    const PublishedView* view;
    AuthorizedWrites* authorized_writes;
    MetricsRegistry* metrics;
    AuditLog* audit = nullptr;  // null: none is kept
    // Clients need a name here whatever the cluster state says.
    bool closed = false;
    // Names can come to be required at any moment, with calls under way.
    bool requires_tls = false;
    Executor* timers = nullptr;  // as AuditTrail's
  };

  // One call, from Enter until its answer is judged. On one thread at a time.
  class Passage {
   public:
    // `caller` may be null.
    Passage(std::shared_ptr<const internal::v1::Caller> caller, ComesFrom from,
            CallDescription call)
        : caller_(std::move(caller)), from_(from), call_(std::move(call)) {}

   private:
    friend class Guard;

    [[nodiscard]] const internal::v1::Caller& caller() const {
      return caller_ == nullptr ? internal::v1::Caller::default_instance() : *caller_;
    }

    const std::shared_ptr<const internal::v1::Caller> caller_;
    const ComesFrom from_;
    const CallDescription call_;
    std::shared_ptr<const ClusterView> view_;  // by which it was last judged; a stream keeps none
    std::optional<AuthorizedWrites::Place> place_;
    std::optional<AuditKind> audited_;
    std::string details_;
    bool counts_bytes_ = false;
    bool entered_ = false;
  };

  explicit Guard(const Parts& parts);

  // No user or rule was ever made, and names cannot be required: requests for keys need no Passage.
  [[nodiscard]] bool IsIdle() const;

  // An error is the call's answer, and not done. `request` may be null.
  [[nodiscard]] absl::Status Enter(Passage* passage, const google::protobuf::Message* request);
  // Only whether Enter would refuse the caller, for a request whose body is still to come. Logs a
  // refusal, and counts nothing. The passage is not used again.
  [[nodiscard]] absl::Status JudgeEarly(Passage* passage, const google::protobuf::Message* request);
  // With how the call has ended, once; `answer` may be null. An error is to be answered instead:
  // the caller may not read this any more.
  [[nodiscard]] absl::Status Leave(Passage* passage, const absl::Status& end,
                                   const google::protobuf::Message* answer);
  // For a stream, between its messages. As Leave's error.
  [[nodiscard]] absl::Status JudgeAgain(Passage* passage);

  // When the node stops.
  void FlushAuditLog() { trail_.WriteLeftOut(); }

  // What Enter would say of the caller by this view, which may be null.
  [[nodiscard]] absl::Status Judge(const ClusterView* view, const internal::v1::Caller& caller,
                                   const Need& need) const;

 private:
  [[nodiscard]] bool IsEnforced(const Passage& passage) const;
  // By the passage's view. A refusal is logged.
  [[nodiscard]] absl::Status JudgeCaller(Passage* passage,
                                         const google::protobuf::Message* request);
  [[nodiscard]] absl::Status JudgeByNewest(Passage* passage);
  [[nodiscard]] absl::Status TakeQuotas(Passage* passage, const kv::v1::KeyspaceRule& rule,
                                        const google::protobuf::Message& request);
  [[nodiscard]] absl::Status CountAnswer(Passage* passage, const google::protobuf::Message& answer);
  void Log(AuditKind kind, const Passage& passage, const absl::Status& status,
           const google::protobuf::Message* answer = nullptr);

  const Parts parts_;
  Counter& unenforced_;
  RateQuotas rates_;
  AuditTrail trail_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_GUARD_GUARD_H_
