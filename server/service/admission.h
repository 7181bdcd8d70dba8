// The front door's bounds: which requests may come in, and what the others are told.
#ifndef SERVER_SERVICE_ADMISSION_H_
#define SERVER_SERVICE_ADMISSION_H_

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
#include "proto/method.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Each kind has bounds of its own, so that a flood of one leaves the others what is theirs.
enum class RequestKind : uint8_t { kRead, kWrite, kScan, kAdmin };
inline constexpr size_t kRequestKinds = 4;
[[nodiscard]] std::string_view RequestKindName(RequestKind kind);

template <class Request>
[[nodiscard]] constexpr RequestKind RequestKindOf() {
  if (kMethodOf<Request>.served_at != ServedAt::kPartition) {
    return kMethodOf<Request>.is_admin() ? RequestKind::kAdmin : RequestKind::kScan;
  }
  return kMethodOf<Request>.writes() ? RequestKind::kWrite : RequestKind::kRead;
}

struct AdmissionLimits {
  struct Bound {
    // Requests being served or answered.
    size_t requests_max = 0;
    // Bytes they hold: request and answer; of a scan, one page. One request is always let in.
    size_t bytes_max = 0;
  };
  Bound reads{.requests_max = 16384, .bytes_max = size_t{64} << 20};
  // A write costs about four times its size while it is on its way to the disk.
  Bound writes{.requests_max = 16384, .bytes_max = size_t{128} << 20};
  Bound scans{.requests_max = 256, .bytes_max = size_t{128} << 20};
  Bound admin{.requests_max = 128, .bytes_max = size_t{32} << 20};
  // What the process may use; 0: memory is not looked at.
  size_t memory_bytes_max = 0;

  // For a process that may use `memory_bytes_max`: the bounds above, in bytes at most a sixteenth
  // of it (reads: a thirty-second).
  static AdmissionLimits For(size_t memory_bytes_max);
};

enum class MemoryLevel : uint8_t {
  kNormal,
  kShort,     // from 80 % of the limit, until below 75 %: no new writes and scans
  kCritical,  // from 92 %, until below 87 %: no new reads either
};

[[nodiscard]] std::string_view MemoryLevelName(MemoryLevel level);

// Counts what is in flight. What is beyond a bound is refused with QUEUE_FULL, what memory forbids
// with MEMORY_PRESSURE; both are certainly not done and carry a retry delay. That of a full queue
// grows with the excess, refused to taken requests of the last seconds, so that what comes back is
// spread over the time it takes to serve it; that of memory with the distance from the mark.
// Administration is never refused for memory: an operator must be able to look.
//
// No partition takes all the room: what waits for one that is stuck is refused as soon as it holds
// as much as is left for all others (fair_share.h).
//
// Pure: time and memory come in through Tick. Threads: Tick from one at a time, all else from any.
// A bound may be passed by what enters at the same instant: it guards memory, not an exact number.
class Admission {
 public:
  // For what waits for partitions that nobody has told apart.
  static constexpr GroupId kNoOnePartition{std::numeric_limits<uint64_t>::max()};

  explicit Admission(const AdmissionLimits& limits);

  // OK: Leave must follow, with the same kind.
  [[nodiscard]] absl::Status Enter(RequestKind kind, size_t bytes);
  // What answers of this kind held lately, on average. Counted for a request when it enters, so
  // that thousands of reads do not come in together whose answers no bound allows.
  [[nodiscard]] size_t ExpectedAnswerBytes(RequestKind kind) const {
    return Of(kind).answer_bytes_mean.load(std::memory_order_relaxed);
  }
  // A request that has entered with so many bytes is going to wait for the partition of this group.
  // An error: that has its share. OK: LeavePartition must follow, with the same values.
  [[nodiscard]] absl::Status EnterPartition(RequestKind kind, GroupId group, size_t bytes);
  void LeavePartition(RequestKind kind, GroupId group, size_t bytes) {
    Of(kind).LoadOf(group).fetch_sub(OneOf(bytes), std::memory_order_relaxed);
  }
  // A request that has entered holds its answer, of `bytes` instead of those `expected`. Never
  // refused.
  void Answered(RequestKind kind, size_t expected, size_t bytes);
  void Leave(RequestKind kind, size_t bytes) {
    Of(kind).requests.fetch_sub(1, std::memory_order_relaxed);
    Of(kind).bytes.fetch_sub(bytes, std::memory_order_relaxed);
  }

  // Several times a second: the process's memory as of `now`.
  void Tick(MonotonicTime now, size_t memory_bytes);

  [[nodiscard]] MemoryLevel memory_level() const { return level_.load(std::memory_order_relaxed); }
  // Some bound on bytes is more than half used up: time to let go of what nobody fetches.
  [[nodiscard]] bool IsCrowded() const;

  // For metrics.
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
  // Of all kinds: in flight, and ever taken.
  [[nodiscard]] size_t requests() const;
  [[nodiscard]] uint64_t taken_total() const;

 private:
  // What waits for one partition: requests in the upper half, their bytes in the lower one.
  using PartitionLoad = std::atomic<uint64_t>;
  static constexpr uint64_t OneOf(size_t bytes) { return (uint64_t{1} << 32) + bytes; }
  // Partitions whose groups' numbers are so far apart count as one.
  static constexpr size_t kPartitions = 8192;

  struct Account {
    PartitionLoad& LoadOf(GroupId group) {
      return by_partition[group == kNoOnePartition ? kPartitions : group.value() % kPartitions];
    }

    std::atomic<size_t> requests{0};
    std::atomic<size_t> bytes{0};
    std::vector<PartitionLoad> by_partition = std::vector<PartitionLoad>(kPartitions + 1);
    std::atomic<size_t> answer_bytes_mean{0};
    std::atomic<uint64_t> taken{0};
    std::atomic<uint64_t> queue_full{0};
    std::atomic<uint64_t> memory_pressure{0};
    // Set by Tick.
    std::atomic<uint32_t> retry_delay_ms{0};
    // Tick's own: figures at the last window's end, and the smoothed excess.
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
  absl::Status RefuseAsFull(RequestKind kind, const std::string& why);
  void MoveLevel(size_t memory_bytes);
  void EndWindow(MonotonicTime now);

  const AdmissionLimits limits_;
  std::array<Account, kRequestKinds> accounts_;
  std::atomic<size_t> memory_{0};
  std::atomic<MemoryLevel> level_{MemoryLevel::kNormal};
  MonotonicTime window_begin_{};
};

// What one request holds of the admission, from its arrival until its answer has left or it is
// gone. For one thread at a time. The admission outlives it.
class AdmissionTicket {
 public:
  AdmissionTicket(Admission* admission, RequestKind kind) : admission_(admission), kind_(kind) {}
  AdmissionTicket(AdmissionTicket&& other) noexcept
      : admission_(std::exchange(other.admission_, nullptr)),
        kind_(other.kind_),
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
    admission_->Leave(kind_, bytes_);
  }

  // Once. An error: refused, and nothing is held.
  [[nodiscard]] absl::Status Enter(size_t request_bytes) {
    expected_bytes_ = admission_->ExpectedAnswerBytes(kind_);
    bytes_ = request_bytes + expected_bytes_;
    absl::Status status = admission_->Enter(kind_, bytes_);
    entered_ = status.ok();
    return status;
  }
  // Before it is handed on to whatever may have it wait for this partition; after Enter. It is
  // counted for the first that takes it. An error: too much waits for that already.
  [[nodiscard]] absl::Status WaitFor(GroupId partition) {
    if (partition_) {
      return absl::OkStatus();
    }
    absl::Status status = admission_->EnterPartition(kind_, partition, bytes_);
    if (status.ok()) {
      partition_ = partition;
      partition_bytes_ = bytes_;
    }
    return status;
  }
  // Instead of what was expected of its answer it holds one of `bytes` now. After Enter.
  void Answered(size_t bytes) {
    admission_->Answered(kind_, expected_bytes_, bytes);
    bytes_ += bytes - expected_bytes_;
  }

 private:
  Admission* admission_;
  RequestKind kind_;
  size_t expected_bytes_ = 0;  // of bytes_, for the answer
  size_t bytes_ = 0;
  bool entered_ = false;
  std::optional<GroupId> partition_;  // that it waits for, by its group
  size_t partition_bytes_ = 0;        // counted there
};

// The same for a request that may hold nothing of a door.
[[nodiscard]] inline absl::Status WaitForPartition(AdmissionTicket* ticket, GroupId partition) {
  return ticket == nullptr ? absl::OkStatus() : ticket->WaitFor(partition);
}

}  // namespace quorate

#endif  // SERVER_SERVICE_ADMISSION_H_
