#include "server/runtime/pressure.h"

#include <algorithm>
#include <utility>

namespace quorate {
namespace {

constexpr Duration kNoticeableDelay = std::chrono::milliseconds(4);
// A delay counts as lasting if it covers one of this many parts of an interval.
constexpr int kLateParts = 4;
constexpr Duration kRememberedFor = std::chrono::seconds(1);
constexpr Duration kStall = std::chrono::milliseconds(100);
constexpr Duration kStallRememberedFor = std::chrono::seconds(3);
constexpr uint32_t kBulkSlowdownMax = 10;

// Two threads may each overwrite the other's value, which is only an estimate.
void KeepShorter(Duration time, std::atomic<Duration>* shortest) {
  if (time < shortest->load(std::memory_order_relaxed)) {
    shortest->store(time, std::memory_order_relaxed);
  }
}

std::optional<Duration> TakeMeasured(std::atomic<Duration>* shortest) {
  const Duration time = shortest->exchange(Duration::max());
  return time == Duration::max() ? std::nullopt : std::optional(time);
}

}  // namespace

std::string_view Pressure::NameOf(Queue queue) {
  constexpr std::array<std::string_view, kQueues> kNames = {"network", "worker",     "log",
                                                            "apply",   "compaction", "peers"};
  return kNames[static_cast<size_t>(queue)];
}

void Pressure::LateTime::Add(MonotonicTime from, MonotonicTime to) {
  if (from = std::max(from, counted_until); from < to) {
    sum += to - from;
    counted_until = to;
  }
}

void Pressure::Record(Queue queue, MonotonicTime since, MonotonicTime now) {
  if (queue == Queue::kApply || queue == Queue::kWorker) {
    KeepShorter(now - since, queue == Queue::kApply ? &shortest_apply_ : &shortest_worker_);
  }
  if (now - since <= kNoticeableDelay) {
    return;
  }
  if (queue == Queue::kNetwork && now - since > kStall) {
    busy_until_ = now + kRememberedFor;
  }
  const MutexLock lock(&mutex_);
  noticeable_.Add(since + kNoticeableDelay, now);
  late_[static_cast<size_t>(queue)].Add(since + kTarget, now);
}

void Pressure::RecordPass(MonotonicTime busy_since, MonotonicTime began, MonotonicTime now) {
  last_pass_.store(now, std::memory_order_relaxed);
  if (now - began > kStall) {
    stalled_until_ = now + kStallRememberedFor;
  }
  Record(Queue::kNetwork, busy_since, now);
}

bool Pressure::MayDelayMessages(MonotonicTime now) const {
  return now < busy_until_.load() || HasStalled(now) || now - (2 * kStall) > last_pass_.load();
}

void Pressure::RecordSync(Duration time) { KeepShorter(time, &shortest_sync_); }

void Pressure::NoteSmallRequests(MonotonicTime now) {
  const MutexLock lock(&mutex_);
  small_requests_until_ = now + kRememberedFor;
}

void Pressure::SetBacklog(bool has_backlog) {
  const MutexLock lock(&mutex_);
  has_backlog_ = has_backlog;
}

void Pressure::SetPeers(const Peers& peers, MonotonicTime now) {
  if (peers.any_overloaded) {
    busy_until_ = now + kRememberedFor;
  }
  const MutexLock lock(&mutex_);
  peers_ = peers;
}

Pressure::State Pressure::Update(MonotonicTime now) {
  const MutexLock lock(&mutex_);
  if (now - interval_began_ < kInterval) {
    return state_;
  }
  const Duration lasting = (now - std::exchange(interval_began_, now)) / kLateParts;
  state_ = {.peer_delays_requests = peers_.any_delays_requests};
  if (has_backlog_ || peers_.most_overloaded) {
    state_.overloaded = has_backlog_ ? Queue::kCompaction : Queue::kPeers;
  }
  Duration longest = lasting;
  for (size_t queue = 0; queue < kQueues; ++queue) {
    if (const Duration sum = std::exchange(late_[queue].sum, {}); sum >= longest) {
      longest = sum;
      state_.overloaded = static_cast<Queue>(queue);
    }
  }
  const bool has_delays =
      std::exchange(noticeable_.sum, {}) >= lasting / 2 || has_backlog_ || peers_.any_overloaded;
  state_.delays_requests = has_delays && now < small_requests_until_;
  bulk_slowdown_ = state_.SlowsBulkWork() ? std::min(2 * bulk_slowdown_, kBulkSlowdownMax)
                                          : std::max(bulk_slowdown_ - 1, 1U);
  return state_;
}

Pressure::Shortest Pressure::TakeShortest() {
  return {.sync = TakeMeasured(&shortest_sync_),
          .apply = TakeMeasured(&shortest_apply_),
          .worker = TakeMeasured(&shortest_worker_)};
}

}  // namespace quorate
