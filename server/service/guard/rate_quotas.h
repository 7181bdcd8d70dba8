// Operations and bytes a second, for each keyspace at this node.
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

// A keyspace may be up to a second ahead of its quota. A request is taken while it is less, however
// large that is, and later ones wait until it is paid off, a minute at most. So none is too large
// for a quota, and answers count when their size is known. Reads that were taken together could run
// far ahead so; their answers are refused once earlier answers alone are a second ahead.
//
// Owned by the Guard. Any thread.
class RateQuotas {
 public:
  struct Use {
    uint64_t operations = 0;
    uint64_t bytes = 0;
  };

  // QUOTA_EXCEEDED with the quota's name and the time until it has room; nothing is counted then.
  [[nodiscard]] absl::Status Take(const std::string& keyspace, const kv::v1::KeyspaceRule& rule,
                                  Use use, MonotonicTime now) ABSL_LOCKS_EXCLUDED(mutex_);
  // Before AddBytes for a read, whose answer may be dropped. Fails as Take.
  [[nodiscard]] absl::Status CheckAnswer(const std::string& keyspace, MonotonicTime now)
      ABSL_LOCKS_EXCLUDED(mutex_);
  // Of an answer.
  void AddBytes(const std::string& keyspace, uint64_t bytes, MonotonicTime now)
      ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  struct Debt {
    uint64_t per_second = 0;  // 0: no quota
    MonotonicTime paid_at{};

    // Another quota forgives it.
    void GoBy(uint64_t quota);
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
  // From this size on those that owe nothing are forgotten: keyspaces come and go.
  size_t sweep_at_ ABSL_GUARDED_BY(mutex_) = 64;
};

// Not done. `quota`: a field of KeyspaceRule.
[[nodiscard]] absl::Status QuotaExceeded(const std::string& quota, Duration delay,
                                         const std::string& message);

}  // namespace quorate

#endif  // SERVER_SERVICE_GUARD_RATE_QUOTAS_H_
