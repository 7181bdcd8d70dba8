#ifndef SERVER_SERVICE_GUARD_RATE_QUOTAS_H_
#define SERVER_SERVICE_GUARD_RATE_QUOTAS_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "common/mutex.h"
#include "kv/v1/admin.pb.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Limits each keyspace's operations and bytes per second on this node. A request of any size is
// admitted while the keyspace's debt is under one second of quota. Later ones are rejected until
// the debt, at most a minute, is paid off. Responses are charged once their size is known.
// Concurrent reads could overshoot that way, so they fail once responses alone owe a second.
//
// The Guard owns it. It is thread-safe.
class RateQuotas {
 public:
  struct Use {
    uint64_t operations = 0;
    uint64_t bytes = 0;
  };

  // Charges `use`, or charges nothing and returns QUOTA_EXCEEDED with the quota and a retry delay.
  [[nodiscard]] absl::Status Take(const std::string& keyspace, const kv::v1::KeyspaceRule& rule,
                                  Use use, MonotonicTime now) ABSL_LOCKS_EXCLUDED(mutex_);
  // Checks whether a read's response may be sent. Call it before AddBytes. It fails like Take.
  [[nodiscard]] absl::Status CheckAnswer(const std::string& keyspace, MonotonicTime now)
      ABSL_LOCKS_EXCLUDED(mutex_);
  // Charges the size of a response.
  void AddBytes(const std::string& keyspace, uint64_t bytes, MonotonicTime now)
      ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  struct Debt {
    uint64_t per_second = 0;  // 0: no quota
    MonotonicTime paid_at{};

    // Changing the quota clears the debt.
    void SetQuota(uint64_t quota);
    void Add(uint64_t amount, MonotonicTime now);
    // `unit`: "bytes" or "operations".
    [[nodiscard]] absl::Status Check(const std::string& keyspace, const char* unit,
                                     MonotonicTime now) const;
  };
  struct Debts {
    Debt operations;
    Debt bytes;
    Debt answer_bytes;  // a part of `bytes`
  };

  Mutex mutex_;
  absl::flat_hash_map<std::string, Debts> keyspaces_ ABSL_GUARDED_BY(mutex_);
  // At this size the map drops entries without debt, so that dropped keyspaces do not pile up.
  size_t sweep_at_ ABSL_GUARDED_BY(mutex_) = 64;
};

// Returns a "not done" error. `quota` names a field of KeyspaceRule.
[[nodiscard]] absl::Status QuotaExceeded(const std::string& quota, Duration delay,
                                         const std::string& message);

}  // namespace quorate

#endif  // SERVER_SERVICE_GUARD_RATE_QUOTAS_H_
