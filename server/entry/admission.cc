#include "server/entry/admission.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "proto/error_detail.h"
#include "server/runtime/fair_share.h"

namespace quorate {
namespace {

// The percentages of the memory limit at which each level begins and ends. The hysteresis keeps a
// node near a threshold from flapping. It is limited in time, since an idle node's usage may stay
// between the two.
constexpr size_t kShortFrom = 80;
constexpr size_t kShortUntil = 75;
constexpr size_t kCriticalFrom = 92;
constexpr size_t kCriticalUntil = 87;
constexpr Duration kHysteresisMax = std::chrono::seconds(5);
constexpr Duration kLastingPressure = std::chrono::seconds(10);

// A full queue: long enough for a node to work off a good part of it.
constexpr double kFullDelayMs = 25;
constexpr double kMemoryDelayMs = 200;
constexpr double kDelayMsMax = 2000;
constexpr Duration kWindow = std::chrono::seconds(1);

size_t Percent(size_t whole, size_t percent) { return whole / 100 * percent; }

// Returns the limits for a keyspace with this load.
AdmissionLimits::Bound BoundFor(uint64_t load, const AdmissionLimits::Bound& bound) {
  const bool holds_little =
      load >> 32 <= bound.requests_max / 16 && (load & UINT32_MAX) <= bound.bytes_max / 16;
  return holds_little
             ? AdmissionLimits::Bound{.requests_max = bound.requests_max + (bound.requests_max / 4),
                                      .bytes_max = bound.bytes_max + (bound.bytes_max / 4)}
             : bound;
}

}  // namespace

absl::Status RefusalToRetry(kv::v1::Reason reason, uint32_t delay_ms, const std::string& why) {
  kv::v1::ErrorDetail detail;
  detail.set_reason(reason);
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  detail.set_retry_delay_ms(delay_ms);
  return MakeError(detail, fmt::format("{}; wait {} ms and try again", why, delay_ms));
}

std::string_view RequestKindName(RequestKind kind) {
  switch (kind) {
    case RequestKind::kRead:
      return "read";
    case RequestKind::kWrite:
      return "write";
    case RequestKind::kScan:
      return "scan";
    case RequestKind::kAdmin:
      return "admin";
  }
  return "";
}

std::string_view MemoryLevelName(MemoryLevel level) {
  switch (level) {
    case MemoryLevel::kNormal:
      return "normal";
    case MemoryLevel::kShort:
      return "short";
    case MemoryLevel::kCritical:
      return "critical";
  }
  return "";
}

AdmissionLimits AdmissionLimits::For(size_t memory_bytes_max) {
  AdmissionLimits limits;
  limits.memory_bytes_max = memory_bytes_max;
  if (memory_bytes_max != 0) {
    const size_t most = memory_bytes_max / 16;
    limits.reads.bytes_max = std::min(limits.reads.bytes_max, most / 2);
    for (Bound* bound : {&limits.writes, &limits.scans, &limits.admin}) {
      bound->bytes_max = std::min(bound->bytes_max, most);
    }
  }
  return limits;
}

Admission::Admission(const AdmissionLimits& limits) : limits_(limits) {
  for (Account& account : accounts_) {
    account.retry_delay_ms = static_cast<uint32_t>(kFullDelayMs);
  }
}

const AdmissionLimits::Bound& Admission::BoundOf(RequestKind kind) const {
  switch (kind) {
    case RequestKind::kRead:
      return limits_.reads;
    case RequestKind::kWrite:
      return limits_.writes;
    case RequestKind::kScan:
      return limits_.scans;
    case RequestKind::kAdmin:
      break;
  }
  return limits_.admin;
}

Admission::KeyspaceHash Admission::HashOf(std::string_view keyspace, bool pipelined) {
  const size_t hash = std::hash<std::string_view>()(keyspace) + (pipelined ? 1 : 0);
  return static_cast<KeyspaceHash>(keyspace.empty() ? 0 : 1 + (hash % (kKeyspaces - 1)));
}

absl::Status Admission::Enter(RequestKind kind, size_t bytes, KeyspaceHash keyspace) {
  if (Sheds(kind)) {
    return RefuseForMemory(kind);
  }
  Account& account = Of(kind);
  // Count first and check afterwards, so that concurrent requests see each other.
  const size_t requests_before = account.requests.fetch_add(1, std::memory_order_relaxed);
  const size_t bytes_before = account.bytes.fetch_add(bytes, std::memory_order_relaxed);
  const uint64_t own =
      account.by_keyspace[keyspace].load.fetch_add(OneOf(bytes), std::memory_order_relaxed);
  const AdmissionLimits::Bound bound = BoundFor(own + OneOf(bytes), BoundOf(kind));
  if (requests_before < bound.requests_max &&
      (bytes_before == 0 || bytes_before + bytes <= bound.bytes_max)) {
    account.taken.fetch_add(1, std::memory_order_relaxed);
    return absl::OkStatus();
  }
  Leave(kind, bytes, keyspace);
  return RefuseAsFull(
      kind, bytes,
      fmt::format("the node has {} {} requests ({} bytes) in flight, at most {} ({} bytes) "
                  "are taken",
                  requests_before, RequestKindName(kind), bytes_before, bound.requests_max,
                  bound.bytes_max));
}

absl::Status Admission::EnterPartition(RequestKind kind, GroupId group, size_t bytes,
                                       KeyspaceHash keyspace) {
  Account& account = Of(kind);
  const AdmissionLimits::Bound bound =
      BoundFor(account.by_keyspace[keyspace].load.load(std::memory_order_relaxed), BoundOf(kind));
  const uint64_t load = account.LoadOf(group).fetch_add(OneOf(bytes), std::memory_order_relaxed);
  const size_t own_requests = load >> 32;
  const size_t own_bytes = load & UINT32_MAX;
  // Exclude this request, which is already counted.
  const size_t requests = account.requests.load(std::memory_order_relaxed) - 1;
  const size_t all_bytes = account.bytes.load(std::memory_order_relaxed) - bytes;
  if (MayTakeMore(own_requests, requests, bound.requests_max) &&
      (own_requests == 0 || MayTakeMore(own_bytes, all_bytes, bound.bytes_max))) {
    return absl::OkStatus();
  }
  LeavePartition(kind, group, bytes);
  return RefuseAsFull(kind, bytes,
                      fmt::format("{} {} requests ({} bytes) wait for this partition, which "
                                  "has used its share of the node's capacity",
                                  own_requests, RequestKindName(kind), own_bytes));
}

void Admission::Answered(RequestKind kind, size_t expected, size_t bytes, KeyspaceHash keyspace) {
  Account& account = Of(kind);
  account.bytes.fetch_add(bytes - expected,
                          std::memory_order_relaxed);  // wraps round, as it should
  KeyspaceLoad& own = account.by_keyspace[keyspace];
  own.load.fetch_add(bytes - expected, std::memory_order_relaxed);
  const size_t mean = own.answer_bytes_mean.load(std::memory_order_relaxed);
  // Two at once may lose one of their steps: it is an estimate.
  own.answer_bytes_mean.store(mean - mean / 16 + bytes / 16, std::memory_order_relaxed);
}

bool Admission::Sheds(RequestKind kind) const {
  const MemoryLevel level = memory_level();
  if (level == MemoryLevel::kNormal || kind == RequestKind::kAdmin) {
    return false;
  }
  return level == MemoryLevel::kCritical || kind != RequestKind::kRead;
}

absl::Status Admission::RefuseForMemory(RequestKind kind) {
  Of(kind).memory_pressure.fetch_add(1, std::memory_order_relaxed);
  const size_t used = memory_bytes();
  const size_t limit = limits_.memory_bytes_max;
  const double beyond = static_cast<double>(used) / static_cast<double>(limit) -
                        static_cast<double>(kShortUntil) / 100;
  // Add the base delay for each sixteenth of the limit.
  const double delay = std::min(kDelayMsMax, kMemoryDelayMs * (1 + 16 * std::max(0.0, beyond)));
  return RefusalToRetry(kv::v1::REASON_MEMORY_PRESSURE, static_cast<uint32_t>(delay),
                        fmt::format("the node uses {} of {} MiB of memory and takes no {} requests",
                                    used >> 20, limit >> 20, RequestKindName(kind)));
}

absl::Status Admission::RefuseAsFull(RequestKind kind, size_t bytes, const std::string& why) {
  Account& account = Of(kind);
  account.queue_full.fetch_add(1, std::memory_order_relaxed);
  return RefusalToRetry(
      kv::v1::REASON_QUEUE_FULL,
      account.retry_delay_ms.load(std::memory_order_relaxed) + ResendDelayMs(bytes), why);
}

void Admission::Tick(MonotonicTime now, size_t memory_bytes) {
  memory_.store(memory_bytes, std::memory_order_relaxed);
  if (limits_.memory_bytes_max != 0) {
    MoveLevel(now, memory_bytes);
  }
  if (now - window_begin_ >= kWindow) {
    EndWindow(now);
  }
}

void Admission::MoveLevel(MonotonicTime now, size_t memory_bytes) {
  const auto level_by = [&](size_t short_percent, size_t critical_percent) {
    const size_t limit = limits_.memory_bytes_max;
    if (memory_bytes >= Percent(limit, critical_percent)) {
      return MemoryLevel::kCritical;
    }
    return memory_bytes >= Percent(limit, short_percent) ? MemoryLevel::kShort
                                                         : MemoryLevel::kNormal;
  };
  const MemoryLevel before = memory_level();
  const MemoryLevel reached = level_by(kShortFrom, kCriticalFrom);
  const MemoryLevel near = level_by(kShortUntil, kCriticalUntil);
  const MemoryLevel level =
      now - level_reached_ < kHysteresisMax ? std::max(reached, std::min(before, near)) : reached;
  level_.store(level, std::memory_order_relaxed);
  if (level == reached || level != before) {
    level_reached_ = now;
  }
  if (near == MemoryLevel::kNormal) {
    pressure_began_.reset();
  } else if (level != MemoryLevel::kNormal && !pressure_began_) {
    pressure_began_ = now;
  }
}

bool Admission::IsPressureLasting(MonotonicTime now) const {
  return pressure_began_ && now - *pressure_began_ >= kLastingPressure;
}

void Admission::EndWindow(MonotonicTime now) {
  window_begin_ = now;
  for (Account& account : accounts_) {
    const uint64_t taken = account.taken.load(std::memory_order_relaxed);
    const uint64_t refused = account.queue_full.load(std::memory_order_relaxed);
    const auto taken_now = static_cast<double>(taken - account.taken_before);
    const auto refused_now = static_cast<double>(refused - account.queue_full_before);
    account.taken_before = taken;
    account.queue_full_before = refused;
    account.excess = (account.excess + refused_now / std::max(1.0, taken_now)) / 2;
    account.retry_delay_ms =
        static_cast<uint32_t>(std::min(kDelayMsMax, kFullDelayMs * (1 + account.excess)));
  }
}

bool Admission::IsCrowded() const {
  for (size_t i = 0; i < kRequestKinds; ++i) {
    const size_t bytes = accounts_[i].bytes.load(std::memory_order_relaxed);
    if (bytes > BoundOf(static_cast<RequestKind>(i)).bytes_max / 2) {
      return true;
    }
  }
  return false;
}

Admission::Usage Admission::UsageOf(RequestKind kind) const {
  const Account& account = Of(kind);
  return {.requests = account.requests.load(std::memory_order_relaxed),
          .bytes = account.bytes.load(std::memory_order_relaxed),
          .queue_full_total = account.queue_full.load(std::memory_order_relaxed),
          .memory_pressure_total = account.memory_pressure.load(std::memory_order_relaxed)};
}

size_t Admission::requests() const {
  size_t sum = 0;
  for (const Account& account : accounts_) {
    sum += account.requests.load(std::memory_order_relaxed);
  }
  return sum;
}

uint64_t Admission::taken_total() const {
  uint64_t sum = 0;
  for (const Account& account : accounts_) {
    sum += account.taken.load(std::memory_order_relaxed);
  }
  return sum;
}

absl::Status AdmissionTicket::ChargePage(size_t bytes) {
  // One value may exceed the whole limit, so any page fits while others hold less than this part.
  constexpr size_t kAlonePart = 16;
  const size_t most = admission_->BoundOf(kind_).bytes_max;
  const size_t others = admission_->UsageOf(kind_).bytes - bytes_;
  const bool grows = bytes > expected_bytes_;
  Answered(bytes);
  if (!grows || others < most / kAlonePart || others + bytes_ <= most) {
    return absl::OkStatus();
  }
  // Produce and count the same error that a new scan would get.
  absl::Status full = admission_->Enter(kind_, 0, keyspace_);
  if (full.ok()) {
    admission_->Leave(kind_, 0, keyspace_);
  } else {
    Answered(0);
  }
  return full;
}

}  // namespace quorate
