#ifndef SERVER_CLUSTER_PEERS_LIVENESS_H_
#define SERVER_CLUSTER_PEERS_LIVENESS_H_

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "common/mutex.h"
#include "raft/types.h"
#include "server/cluster/state/reported_disk.h"
#include "server/replication/clock_skew.h"
#include "server/replication/wall_bounds.h"
#include "server/runtime/round_trips.h"
#include "server/runtime/runtime.h"

namespace quorate {

// The failure detector: records when each node last sent a heartbeat, and its disk usage, clock
// offset and distance. Safety never depends on whether a node seems dead, because it may only
// be slow. Thread-safe.
class Liveness {
 public:
  struct Peer {
    MonotonicTime last_heard;
    // These fields come from the last heartbeat.
    uint64_t epoch = 0;
    bool ready = false;
    uint64_t access_epoch = 0;
    bool is_too_old = false;  // all its other messages are refused
  };

  Liveness(const Clock* clock, Duration dead_after) : clock_(clock), dead_after_(dead_after) {}

  // Records a heartbeat that has just arrived.
  void Heard(NodeId node_id, uint64_t epoch, bool ready, uint64_t access_epoch = 0) {
    const MutexLock lock(&mutex_);
    peers_[node_id] = {
        .last_heard = clock_->Now(), .epoch = epoch, .ready = ready, .access_epoch = access_epoch};
  }
  // Records the heartbeat of a release that this node refuses.
  void HeardTooOld(NodeId node_id) {
    const MutexLock lock(&mutex_);
    peers_[node_id] = {.last_heard = clock_->Now(), .is_too_old = true};
  }
  // Registers a peer and starts its grace period. Later calls have no effect.
  void Knows(NodeId node_id) {
    const MutexLock lock(&mutex_);
    known_.try_emplace(node_id, clock_->Now());
  }
  // Returns nullopt if the peer has sent no heartbeat since this process started.
  [[nodiscard]] std::optional<Peer> Of(NodeId node_id) const {
    const MutexLock lock(&mutex_);
    const auto found = peers_.find(node_id);
    return found == peers_.end() ? std::nullopt : std::optional(found->second);
  }
  [[nodiscard]] bool IsAlive(NodeId node_id) const {
    const std::optional<Peer> peer = Of(node_id);
    return peer.has_value() && clock_->Now() - peer->last_heard <= dead_after_;
  }
  // Used for routing. Like IsAlive, but also true during the grace period of a peer that has not
  // been heard yet. Always true for the local node, which is never registered.
  [[nodiscard]] bool SeemsAlive(NodeId node_id) const {
    const MonotonicTime now = clock_->Now();
    const MutexLock lock(&mutex_);
    if (const auto peer = peers_.find(node_id); peer != peers_.end()) {
      return now - peer->second.last_heard <= dead_after_;
    }
    const auto known = known_.find(node_id);
    return known == known_.end() || now - known->second <= dead_after_;
  }

  // Returns whether a live peer has announced a later cluster state than this one.
  [[nodiscard]] bool AnyIsAheadOf(uint64_t epoch) const {
    const MonotonicTime now = clock_->Now();
    const MutexLock lock(&mutex_);
    return std::ranges::any_of(peers_, [&](const auto& each) {
      return each.second.epoch > epoch && now - each.second.last_heard <= dead_after_;
    });
  }

  // Records the peer's report that its replies to this node are queued behind a slow link.
  void HeardSlowLink(NodeId node_id) {
    const MutexLock lock(&mutex_);
    slow_links_[node_id] = clock_->Now();
  }
  [[nodiscard]] bool HasSlowLink(NodeId node_id) const {
    const MutexLock lock(&mutex_);
    const auto found = slow_links_.find(node_id);
    return found != slow_links_.end() && clock_->Now() - found->second <= dead_after_;
  }

  // Records how far the peer's clock is ahead of ours, minus the heartbeat's transit time. That was
  // at most `round_trip`, if the heartbeat has measured one.
  void HeardClock(NodeId node_id, Duration ahead, Duration round_trip = {}) {
    const MutexLock lock(&mutex_);
    std::deque<Duration>& heard = clocks_[node_id];
    heard.push_back(ahead);
    if (heard.size() > kClockSamples) {
      heard.pop_front();
    }
    const Comparison own{.at = clock_->Now(), .own_wall_us = clock_->WallNow()};
    compared_[node_id] = own;
    highest_[node_id].Add(own.WallAtZero() + (ahead + round_trip) / kMicrosecond, own.at,
                          dead_after_);
    std::vector<WallMicros> zeros = {own.WallAtZero()};
    for (const auto& [peer, compared] : compared_) {
      if (own.at - compared.at <= dead_after_) {
        zeros.push_back(compared.WallAtZero() + clocks_.at(peer).back() / kMicrosecond);
      }
    }
    // Of two clocks, neither can outvote the other. The earlier median ends no ttl too soon.
    std::ranges::sort(zeros);
    median_zero_us_ = zeros.size() < 3 ? kNoMedian : zeros[(zeros.size() - 1) / 2];
  }
  // Returns the local wall clock, unless it is further than kClockSkewMax from the median of at
  // least three. It then returns that median. It takes no lock.
  [[nodiscard]] WallMicros AgreedWallNow() const {
    const Comparison own{.at = clock_->Now(), .own_wall_us = clock_->WallNow()};
    const WallMicros zero_us = median_zero_us_;
    const int64_t behind_us = zero_us == kNoMedian ? 0 : zero_us - own.WallAtZero();
    return own.own_wall_us + (std::abs(behind_us) > kClockSkewMax / kMicrosecond ? behind_us : 0);
  }
  // Returns how far the local clock is ahead of the median of all live nodes, including this one.
  // Returns nullopt if no live peer has reported its clock.
  [[nodiscard]] std::optional<Duration> OwnClockOffset() const {
    const MonotonicTime now = clock_->Now();
    std::vector<Duration> ahead = {Duration::zero()};
    const MutexLock lock(&mutex_);
    for (const auto& [node_id, heard] : clocks_) {
      const auto peer = peers_.find(node_id);
      if (peer != peers_.end() && now - peer->second.last_heard <= dead_after_) {
        ahead.push_back(*std::max_element(heard.begin(), heard.end()));  // the fastest heartbeat
      }
    }
    std::sort(ahead.begin(), ahead.end());
    const Duration median = ahead[(ahead.size() - 1) / 2] / 2 + ahead[ahead.size() / 2] / 2;
    return ahead.size() == 1 ? std::nullopt : std::optional(-median);
  }
  // Returns whether the last heartbeat of some live peer puts its clock within `skew` of ours.
  [[nodiscard]] bool AnyClockAgrees(Duration skew) const {
    const MonotonicTime now = clock_->Now();
    const MutexLock lock(&mutex_);
    for (const auto& [node_id, heard] : clocks_) {
      const auto peer = peers_.find(node_id);
      if (peer != peers_.end() && now - peer->second.last_heard <= dead_after_ &&
          std::chrono::abs(heard.back()) <= skew) {
        return true;
      }
    }
    return false;
  }

  // Returns whether a heartbeat has just put the peer's wall clock within `skew` of `wall_us`. It
  // notices if the local clock has jumped since, or if that heartbeat was held up.
  [[nodiscard]] bool ConfirmsTime(NodeId node_id, WallMicros wall_us, Duration skew) const {
    const MutexLock lock(&mutex_);
    const auto compared = compared_.find(node_id);
    if (compared == compared_.end()) {
      return false;
    }
    const Duration age = clock_->Now() - compared->second.at;
    const std::chrono::duration<double, std::micro> advanced(
        static_cast<double>(wall_us) - static_cast<double>(compared->second.own_wall_us));
    const auto agrees = [&](Duration ahead) {
      return std::chrono::abs(ahead + age - advanced) <= skew;
    };
    const std::deque<Duration>& heard = clocks_.at(node_id);
    return age <= dead_after_ / 2 && agrees(heard.back()) && agrees(std::ranges::max(heard));
  }

  // Returns what the peer's wall clock shows now, or nullopt unless a recent heartbeat has told.
  // The local wall clock plays no part.
  [[nodiscard]] std::optional<WallBounds> WallClockOf(NodeId node_id) const {
    const MutexLock lock(&mutex_);
    const auto compared = compared_.find(node_id);
    if (compared == compared_.end() || clock_->Now() - compared->second.at > dead_after_) {
      return std::nullopt;
    }
    const int64_t steady_us = clock_->Now().time_since_epoch() / kMicrosecond;
    const WallMicros zero_us =
        compared->second.WallAtZero() + clocks_.at(node_id).back() / kMicrosecond;
    return WallBounds{.min_us = zero_us + steady_us,
                      .max_us = highest_.at(node_id).zero_us + steady_us};
  }

  [[nodiscard]] RoundTrips& round_trips() { return round_trips_; }
  [[nodiscard]] const RoundTrips& round_trips() const { return round_trips_; }
  // Call it regularly, or a distant node would lengthen timeouts long after its removal.
  void ForgetDistancesOfSilentPeers() {
    const MonotonicTime now = clock_->Now();
    const MutexLock lock(&mutex_);
    for (const auto& [node_id, peer] : peers_) {
      if (now - peer.last_heard > kDistanceKeptFor) {
        round_trips_.Forget(node_id);
      }
    }
  }

  // Also used for the local node.
  void SetDisk(NodeId node_id, const ReportedDisk& disk) {
    const MutexLock lock(&mutex_);
    disks_[node_id] = disk;
  }
  // Returns the last report, however old.
  [[nodiscard]] ReportedDisk DiskOf(NodeId node_id) const {
    const MutexLock lock(&mutex_);
    const auto found = disks_.find(node_id);
    return found == disks_.end() ? ReportedDisk() : found->second;
  }

 private:
  static constexpr size_t kClockSamples = 8;
  static constexpr Duration kMicrosecond = std::chrono::microseconds(1);
  static constexpr WallMicros kNoMedian = INT64_MIN;
  static constexpr Duration kDistanceKeptFor = std::chrono::minutes(1);
  // When the last of a peer's `clocks_` arrived.
  struct Comparison {
    MonotonicTime at{};
    WallMicros own_wall_us = 0;

    // Returns what the wall clock would have shown when the steady clock began.
    [[nodiscard]] WallMicros WallAtZero() const {
      return own_wall_us - at.time_since_epoch() / kMicrosecond;
    }
  };
  // An upper bound of a peer's wall clock, as Comparison::WallAtZero. Heartbeats that were held up,
  // as by a pause of this node, look like a clock that was set back. So that is believed only late.
  struct HighestClock {
    WallMicros zero_us = INT64_MIN;
    std::optional<MonotonicTime> lower_since{};

    void Add(WallMicros heard_us, MonotonicTime now, Duration doubt) {
      if (heard_us + kClockSkewMax / 2 / kMicrosecond > zero_us ||
          now - lower_since.value_or(now) > doubt) {
        *this = {.zero_us = heard_us};
      } else if (!lower_since) {
        lower_since = now;
      }
    }
  };

  const Clock* const clock_;
  const Duration dead_after_;
  RoundTrips round_trips_;
  std::atomic<WallMicros> median_zero_us_{kNoMedian};  // as Comparison::WallAtZero
  mutable Mutex mutex_;
  std::map<NodeId, Peer> peers_ ABSL_GUARDED_BY(mutex_);
  std::map<NodeId, MonotonicTime> known_ ABSL_GUARDED_BY(mutex_);
  std::map<NodeId, MonotonicTime> slow_links_ ABSL_GUARDED_BY(mutex_);
  std::map<NodeId, std::deque<Duration>> clocks_ ABSL_GUARDED_BY(mutex_);
  std::map<NodeId, Comparison> compared_ ABSL_GUARDED_BY(mutex_);
  std::map<NodeId, HighestClock> highest_ ABSL_GUARDED_BY(mutex_);
  std::map<NodeId, ReportedDisk> disks_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_PEERS_LIVENESS_H_
