#include "server/service/guard/rate_quotas.h"

#include <algorithm>
#include <chrono>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"

namespace quorate {
namespace {

constexpr Duration kAheadOfQuotaMax = std::chrono::seconds(1);
// One request, perhaps a malformed one, does not shut a keyspace for hours.
constexpr Duration kDebtMax = std::chrono::minutes(1);

}  // namespace

absl::Status QuotaExceeded(const std::string& quota, Duration delay, const std::string& message) {
  kv::v1::ErrorDetail detail;
  detail.set_reason(kv::v1::REASON_QUOTA_EXCEEDED);
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  detail.set_field(quota);
  detail.set_retry_delay_ms(
      static_cast<uint32_t>(std::chrono::ceil<std::chrono::milliseconds>(delay).count()));
  return MakeError(detail, message);
}

void RateQuotas::Debt::SetQuota(uint64_t quota) {
  if (quota != per_second) {
    *this = {.per_second = quota};
  }
}

void RateQuotas::Debt::Add(uint64_t amount, MonotonicTime now) {
  if (per_second != 0) {
    const std::chrono::nanoseconds time(static_cast<int64_t>(amount * 1'000'000'000 / per_second));
    paid_at = std::min(std::max(paid_at, now) + time, now + kDebtMax);
  }
}

absl::Status RateQuotas::Debt::Check(const std::string& keyspace, const char* unit,
                                     MonotonicTime now) const {
  if (per_second == 0 || paid_at - now < kAheadOfQuotaMax) {
    return absl::OkStatus();
  }
  const Duration delay = paid_at - now - kAheadOfQuotaMax + Duration(1);
  return QuotaExceeded(
      fmt::format("{}_per_second", unit), delay,
      fmt::format("{} is over its quota of {} {} a second at this node for {} ms more", keyspace,
                  per_second, unit, std::chrono::ceil<std::chrono::milliseconds>(delay).count()));
}

absl::Status RateQuotas::Take(const std::string& keyspace, const kv::v1::KeyspaceRule& rule,
                              Use use, MonotonicTime now) {
  const MutexLock lock(&mutex_);
  if (keyspaces_.size() >= sweep_at_) {
    absl::erase_if(keyspaces_, [now](const auto& each) {
      return std::max(each.second.operations.paid_at, each.second.bytes.paid_at) < now;
    });
    sweep_at_ = 2 * keyspaces_.size() + 64;
  }
  Debts& debts = keyspaces_[keyspace];
  debts.operations.SetQuota(rule.operations_per_second());
  debts.bytes.SetQuota(rule.bytes_per_second());
  const bool by_bytes = debts.bytes.paid_at > debts.operations.paid_at;
  debts.answer_bytes.SetQuota(rule.bytes_per_second());
  RETURN_IF_ERROR(by_bytes ? debts.bytes.Check(keyspace, "bytes", now)
                           : debts.operations.Check(keyspace, "operations", now));
  debts.operations.Add(use.operations, now);
  debts.bytes.Add(use.bytes, now);
  return absl::OkStatus();
}

absl::Status RateQuotas::CheckAnswer(const std::string& keyspace, MonotonicTime now) {
  const MutexLock lock(&mutex_);
  const auto found = keyspaces_.find(keyspace);
  return found == keyspaces_.end() ? absl::OkStatus()
                                   : found->second.answer_bytes.Check(keyspace, "bytes", now);
}

void RateQuotas::AddBytes(const std::string& keyspace, uint64_t bytes, MonotonicTime now) {
  const MutexLock lock(&mutex_);
  if (const auto found = keyspaces_.find(keyspace); found != keyspaces_.end()) {
    found->second.bytes.Add(bytes, now);
    found->second.answer_bytes.Add(bytes, now);
  }
}

}  // namespace quorate
