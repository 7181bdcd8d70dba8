#ifndef SERVER_RUNTIME_PRESSURE_H_
#define SERVER_RUNTIME_PRESSURE_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <string_view>

#include "common/executor.h"
#include "common/mutex.h"

namespace quorate {

// Decides whether a node is overloaded, from how long work waits in its own queues
// (docs/decisions/0031-admit-by-delay.md). As in CoDel (Nichols and Jacobson, 2012), only a delay
// that lasts counts. Waits for peers, locks and small fsyncs do not count, since less load would
// not shorten them.
//
// The Runtime holds it. It reads no clock, and is thread-safe.
class Pressure {
 public:
  // kCompaction and kPeers are reported by SetBacklog and SetPeers, and the others by Record.
  enum class Queue : uint8_t { kNetwork, kWorker, kLog, kApply, kCompaction, kPeers };
  static constexpr size_t kQueues = 6;
  [[nodiscard]] static std::string_view NameOf(Queue queue);

  static constexpr Duration kTarget = std::chrono::milliseconds(20);
  static constexpr Duration kInterval = std::chrono::milliseconds(100);

  struct State {
    std::optional<Queue> overloaded{};  // the queue with the longest delays
    // Small requests have arrived here, and met a delay that is far below kTarget but noticeable.
    bool delays_requests = false;
    bool peer_delays_requests = false;

    [[nodiscard]] bool SlowsBulkWork() const { return delays_requests || peer_delays_requests; }
  };
  struct Peers {
    bool most_overloaded = false;
    bool any_overloaded = false;
    bool any_delays_requests = false;
  };
  // The shortest times since the last TakeShortest; unset if nothing was measured.
  struct Shortest {
    std::optional<Duration> sync{};
    std::optional<Duration> apply{};
    std::optional<Duration> worker{};
  };

  // Reports that the oldest work in a queue has waited from `since` until `now`.
  void Record(Queue queue, MonotonicTime since, MonotonicTime now);
  // Reports that the network's thread has ended a pass over its events, and since when it is awake.
  void RecordPass(MonotonicTime busy_since, MonotonicTime began, MonotonicTime now);
  // Reports the time from submitting a write to the log until it was durable.
  void RecordSync(Duration time);
  void NoteSmallRequests(MonotonicTime now);
  // Sets whether flushes or compactions are falling behind.
  void SetBacklog(bool has_backlog);
  void SetPeers(const Peers& peers, MonotonicTime now);

  // Returns the state over the last interval, and begins a new interval if that is due.
  State Update(MonotonicTime now);
  [[nodiscard]] Shortest TakeShortest();
  // Returns whether messages from or to this node may lie unread in a queue.
  [[nodiscard]] bool MayDelayMessages(MonotonicTime now) const;
  // Returns whether single pieces of work have lately held up the network for a heartbeat interval.
  [[nodiscard]] bool HasStalled(MonotonicTime now) const { return now < stalled_until_.load(); }
  // Returns how many times slower than its rate limit bulk work should go, from 1 to 10.
  [[nodiscard]] uint32_t bulk_slowdown() const { return bulk_slowdown_; }

 private:
  // Sums the time during which some work had waited longer than a limit.
  struct LateTime {
    void Add(MonotonicTime from, MonotonicTime to);

    Duration sum{0};
    MonotonicTime counted_until{};
  };

  std::atomic<Duration> shortest_sync_{Duration::max()};
  std::atomic<Duration> shortest_apply_{Duration::max()};
  std::atomic<Duration> shortest_worker_{Duration::max()};
  std::atomic<MonotonicTime> busy_until_{};
  std::atomic<MonotonicTime> stalled_until_{};
  std::atomic<MonotonicTime> last_pass_{MonotonicTime::max()};
  std::atomic<uint32_t> bulk_slowdown_{1};

  Mutex mutex_;
  std::array<LateTime, kQueues> late_ ABSL_GUARDED_BY(mutex_);
  LateTime noticeable_ ABSL_GUARDED_BY(mutex_);  // in any queue
  MonotonicTime interval_began_ ABSL_GUARDED_BY(mutex_){};
  MonotonicTime small_requests_until_ ABSL_GUARDED_BY(mutex_){};
  bool has_backlog_ ABSL_GUARDED_BY(mutex_) = false;
  Peers peers_ ABSL_GUARDED_BY(mutex_);
  State state_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_PRESSURE_H_
