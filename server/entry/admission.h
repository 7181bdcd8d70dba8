#ifndef SERVER_ENTRY_ADMISSION_H_
#define SERVER_ENTRY_ADMISSION_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "kv/v1/errors.pb.h"
#include "proto/method.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Each kind has its own limits, so that a flood of one kind cannot starve the others.
enum class RequestKind : uint8_t { kRead, kWrite, kScan, kAdmin };
inline constexpr size_t kRequestKinds = 4;
[[nodiscard]] std::string_view RequestKindName(RequestKind kind);

template <class Request>
[[nodiscard]] constexpr RequestKind RequestKindOf() {
  if (kMethodOf<Request>.served_at != ServedAt::kPartition) {
    return kMethodOf<Request>.is_admin() && !kMethodOf<Request>.bulk ? RequestKind::kAdmin
                                                                     : RequestKind::kScan;
  }
  return kMethodOf<Request>.writes() ? RequestKind::kWrite : RequestKind::kRead;
}

// Returns the keyspace in the request's header, or "" if it has none.
template <class Request>
[[nodiscard]] std::string_view KeyspaceInHeader(const Request& request) {
  if constexpr (requires { request.header(); }) {
    return request.header().keyspace();
  }
  return "";
}

struct AdmissionLimits {
  struct Bound {
    // Requests being served or answered.
    size_t requests_max = 0;
    // Counts requests and responses (one page per scan). A lone request is always admitted.
    size_t bytes_max = 0;
  };
  Bound reads{.requests_max = 16384, .bytes_max = size_t{64} << 20};
  // A write costs about four times its size while it is on its way to the disk.
  Bound writes{.requests_max = 16384, .bytes_max = size_t{128} << 20};
  Bound scans{.requests_max = 256, .bytes_max = size_t{128} << 20};
  Bound admin{.requests_max = 128, .bytes_max = size_t{32} << 20};
  // The process's memory limit. 0 turns the memory check off.
  size_t memory_bytes_max = 0;

  // Returns the defaults with each byte limit capped at 1/16 of the memory (1/32 for reads).
  static AdmissionLimits For(size_t memory_bytes_max);
};

enum class MemoryLevel : uint8_t {
  kNormal,
  kShort,     // from 80 % of the limit, until below 75 %: no new writes and scans
  kCritical,  // from 92 %, until below 87 %: no new reads either
};

[[nodiscard]] std::string_view MemoryLevelName(MemoryLevel level);

// Returns an error that means "not done", and tells the client how long to wait.
[[nodiscard]] absl::Status RefusalToRetry(kv::v1::Reason reason, uint32_t delay_ms,
                                          const std::string& why);
// Returns what to add to that delay for a request of this size, which is costly even to refuse.
[[nodiscard]] constexpr uint32_t ResendDelayMs(size_t bytes) {
  return static_cast<uint32_t>(bytes >> 14);
}

// Bounds the memory of requests. It rejects requests over a limit with QUEUE_FULL, and under memory
// pressure with MEMORY_PRESSURE. Both mean "not done" and carry a retry delay, which spreads out
// retries. The delay grows with the recent ratio of rejected to admitted requests, or with the
// memory overshoot. Admin requests are never rejected for memory, so that operators can
// investigate.
//
// A stuck partition cannot take all capacity: its requests are rejected once they hold as much as
// remains for all other partitions (fair_share.h). Nor can a busy keyspace: those that hold little
// may exceed a limit by a quarter.
//
// Time and memory usage come only from Tick, whose calls must not overlap. Everything else is
// thread-safe. Simultaneous requests may overshoot a limit slightly.
class Admission {
 public:
  // The shared account for requests that may wait for several partitions.
  static constexpr GroupId kManyPartitions{std::numeric_limits<uint64_t>::max()};

  explicit Admission(const AdmissionLimits& limits);

  // Identifies a keyspace's counters, which names with equal hashes share. 0 stands for no
  // keyspace. A keyspace's deep pipelines have other counters than its single requests.
  using KeyspaceHash = uint16_t;
  [[nodiscard]] static KeyspaceHash HashOf(std::string_view keyspace, bool pipelined = false);

  // Admits a request. On success the caller must later call Leave with the same kind and keyspace.
  [[nodiscard]] absl::Status Enter(RequestKind kind, size_t bytes, KeyspaceHash keyspace = 0);
  // Returns the recent mean response size. Requests reserve this on entry, so that thousands of
  // small reads cannot be admitted together and then exceed the limit with their responses.
  [[nodiscard]] size_t ExpectedAnswerBytes(RequestKind kind, KeyspaceHash keyspace = 0) const {
    return Of(kind).by_keyspace[keyspace].answer_bytes_mean.load(std::memory_order_relaxed);
  }
  // Charges an admitted request to the partition that it will wait for, and fails if that has used
  // its share. On success the caller must later call LeavePartition with the same values.
  [[nodiscard]] absl::Status EnterPartition(RequestKind kind, GroupId group, size_t bytes,
                                            KeyspaceHash keyspace = 0);
  void LeavePartition(RequestKind kind, GroupId group, size_t bytes) {
    Of(kind).LoadOf(group).fetch_sub(OneOf(bytes), std::memory_order_relaxed);
  }
  // Replaces the `expected` response size of an admitted request with the actual size.
  void Answered(RequestKind kind, size_t expected, size_t bytes, KeyspaceHash keyspace = 0);
  void Leave(RequestKind kind, size_t bytes, KeyspaceHash keyspace = 0) {
    Of(kind).by_keyspace[keyspace].load.fetch_sub(OneOf(bytes), std::memory_order_relaxed);
    Of(kind).requests.fetch_sub(1, std::memory_order_relaxed);
    Of(kind).bytes.fetch_sub(bytes, std::memory_order_relaxed);
  }

  // Counts a request that the AdmissionWindow has refused.
  void CountShed(RequestKind kind) { Of(kind).queue_full.fetch_add(1, std::memory_order_relaxed); }

  // Reports the process's memory usage. Call it several times a second.
  void Tick(MonotonicTime now, size_t memory_bytes);
  // Whether memory became short a while ago, and the usage has stayed at least near that since.
  // Only the caller of Tick may ask.
  [[nodiscard]] bool IsPressureLasting(MonotonicTime now) const;

  [[nodiscard]] MemoryLevel memory_level() const { return level_.load(std::memory_order_relaxed); }
  // Returns true if a byte limit is over half used, so unread responses should be dropped sooner.
  [[nodiscard]] bool IsCrowded() const;

  struct Usage {
    size_t requests = 0;
    size_t bytes = 0;
    uint64_t queue_full_total = 0;
    uint64_t memory_pressure_total = 0;
  };
  [[nodiscard]] Usage UsageOf(RequestKind kind) const;
  [[nodiscard]] const AdmissionLimits& limits() const { return limits_; }
  [[nodiscard]] const AdmissionLimits::Bound& BoundOf(RequestKind kind) const;
  [[nodiscard]] size_t memory_bytes() const { return memory_.load(std::memory_order_relaxed); }
  // These return the requests in flight and the requests ever admitted, over all kinds.
  [[nodiscard]] size_t requests() const;
  [[nodiscard]] uint64_t taken_total() const;

 private:
  // One partition's waiting requests: their count in the upper half, their bytes in the lower.
  using PartitionLoad = std::atomic<uint64_t>;
  static constexpr uint64_t OneOf(size_t bytes) { return (uint64_t{1} << 32) + bytes; }
  // Groups whose ids are equal modulo this number share one counter.
  static constexpr size_t kPartitions = 8192;

  static constexpr size_t kKeyspaces = 4096;

  struct KeyspaceLoad {
    PartitionLoad load{0};
    std::atomic<size_t> answer_bytes_mean{0};
  };
  struct Account {
    PartitionLoad& LoadOf(GroupId group) {
      return by_partition[group == kManyPartitions ? kPartitions : group.value() % kPartitions];
    }

    std::atomic<size_t> requests{0};
    std::atomic<size_t> bytes{0};
    std::vector<PartitionLoad> by_partition = std::vector<PartitionLoad>(kPartitions + 1);
    std::vector<KeyspaceLoad> by_keyspace = std::vector<KeyspaceLoad>(kKeyspaces);
    std::atomic<uint64_t> taken{0};
    std::atomic<uint64_t> queue_full{0};
    std::atomic<uint64_t> memory_pressure{0};
    // Set by Tick.
    std::atomic<uint32_t> retry_delay_ms{0};
    // Only Tick uses these: the totals at the last window's end, and the smoothed rejection ratio.
    uint64_t taken_before = 0;
    uint64_t queue_full_before = 0;
    double excess = 0;
  };

  Account& Of(RequestKind kind) { return accounts_[static_cast<size_t>(kind)]; }
  [[nodiscard]] const Account& Of(RequestKind kind) const {
    return accounts_[static_cast<size_t>(kind)];
  }
  [[nodiscard]] bool Sheds(RequestKind kind) const;
  absl::Status RefuseForMemory(RequestKind kind);
  absl::Status RefuseAsFull(RequestKind kind, size_t bytes, const std::string& why);
  void MoveLevel(MonotonicTime now, size_t memory_bytes);
  void EndWindow(MonotonicTime now);

  const AdmissionLimits limits_;
  std::array<Account, kRequestKinds> accounts_;
  std::atomic<size_t> memory_{0};
  std::atomic<MemoryLevel> level_{MemoryLevel::kNormal};
  MonotonicTime level_reached_{};  // when the usage was last at or above its level's threshold
  std::optional<MonotonicTime> pressure_began_;
  MonotonicTime window_begin_{};
};

// Holds one request's reservation from its arrival until its response is sent or dropped. It is not
// thread-safe, and the Admission must outlive it.
class AdmissionTicket {
 public:
  AdmissionTicket(Admission* admission, RequestKind kind) : admission_(admission), kind_(kind) {}
  AdmissionTicket(AdmissionTicket&& other) noexcept
      : admission_(std::exchange(other.admission_, nullptr)),
        kind_(other.kind_),
        keyspace_(other.keyspace_),
        expected_bytes_(other.expected_bytes_),
        bytes_(other.bytes_),
        entered_(other.entered_),
        partition_(other.partition_),
        partition_bytes_(other.partition_bytes_) {}
  AdmissionTicket& operator=(AdmissionTicket&&) = delete;
  ~AdmissionTicket() {
    if (admission_ == nullptr || !entered_) {
      return;
    }
    if (partition_) {
      admission_->LeavePartition(kind_, *partition_, partition_bytes_);
    }
    admission_->Leave(kind_, bytes_, keyspace_);
  }

  // Admits the request, or fails and reserves nothing. Call it once.
  [[nodiscard]] absl::Status Enter(size_t request_bytes, std::string_view keyspace = "",
                                   bool pipelined = false) {
    keyspace_ = Admission::HashOf(keyspace, pipelined);
    expected_bytes_ = admission_->ExpectedAnswerBytes(kind_, keyspace_);
    bytes_ = request_bytes + expected_bytes_;
    absl::Status status = admission_->Enter(kind_, bytes_, keyspace_);
    entered_ = status.ok();
    return status;
  }
  // Charges the request to a partition, or fails if that has used its share. Call it after Enter
  // and before anything that may wait. Only the first successful call counts.
  [[nodiscard]] absl::Status WaitFor(GroupId partition) {
    if (partition_) {
      return absl::OkStatus();
    }
    absl::Status status = admission_->EnterPartition(kind_, partition, bytes_, keyspace_);
    if (status.ok()) {
      partition_ = partition;
      partition_bytes_ = bytes_;
    }
    return status;
  }
  // Replaces the expected or previous response size with this one. Call it after Enter.
  void Answered(size_t bytes) {
    admission_->Answered(kind_, expected_bytes_, bytes, keyspace_);
    bytes_ += bytes - std::exchange(expected_bytes_, bytes);
  }
  // As Answered, but fails and charges nothing if the page exceeds the limit for all scans.
  [[nodiscard]] absl::Status ChargePage(size_t bytes);
  void CountShed() { admission_->CountShed(kind_); }
  [[nodiscard]] size_t request_bytes() const { return bytes_ - expected_bytes_; }
  [[nodiscard]] size_t expected_bytes() const { return expected_bytes_; }

 private:
  Admission* admission_;
  RequestKind kind_;
  Admission::KeyspaceHash keyspace_ = 0;
  size_t expected_bytes_ = 0;  // the part of bytes_ reserved for the response
  size_t bytes_ = 0;
  bool entered_ = false;
  std::optional<GroupId> partition_;  // the group that the request waits for
  size_t partition_bytes_ = 0;        // charged to that group
};

// Calls WaitFor if the request has a ticket.
[[nodiscard]] inline absl::Status ReservePartitionShare(AdmissionTicket* ticket,
                                                        GroupId partition) {
  return ticket == nullptr ? absl::OkStatus() : ticket->WaitFor(partition);
}

}  // namespace quorate

#endif  // SERVER_ENTRY_ADMISSION_H_
