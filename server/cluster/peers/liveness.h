// Which nodes were heard from lately, and what they said of their disks and clocks.
#ifndef SERVER_CLUSTER_PEERS_LIVENESS_H_
#define SERVER_CLUSTER_PEERS_LIVENESS_H_

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "common/mutex.h"
#include "raft/types.h"
#include "server/cluster/state/reported_disk.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Fed by heartbeats. A hint for people and for the planner, never a ground for safety: a dead node
// may only be slow. Any thread.
class Liveness {
 public:
  struct Peer {
    MonotonicTime last_heard;
    // What its last heartbeat said.
    uint64_t epoch = 0;
    bool ready = false;
    uint64_t access_epoch = 0;
  };

  Liveness(const Clock* clock, Duration dead_after) : clock_(clock), dead_after_(dead_after) {}

  // Its heartbeat came just now.
  void Heard(NodeId node_id, uint64_t epoch, bool ready, uint64_t access_epoch = 0) {
    const MutexLock lock(&mutex_);
    peers_[node_id] = {
        .last_heard = clock_->Now(), .epoch = epoch, .ready = ready, .access_epoch = access_epoch};
  }
  // That there is such another node; only the first time counts.
  void Knows(NodeId node_id) {
    const MutexLock lock(&mutex_);
    known_.try_emplace(node_id, clock_->Now());
  }
  // Nothing: never heard since this node's start.
  [[nodiscard]] std::optional<Peer> Of(NodeId node_id) const {
    const MutexLock lock(&mutex_);
    const auto found = peers_.find(node_id);
    return found == peers_.end() ? std::nullopt : std::optional(found->second);
  }
  [[nodiscard]] bool IsAlive(NodeId node_id) const {
    const std::optional<Peer> peer = Of(node_id);
    return peer.has_value() && clock_->Now() - peer->last_heard <= dead_after_;
  }
  // For who asks whom: alive, or not heard yet, while there was too little time for it since this
  // node knows of the other. Always true of this node itself, which neither hears nor Knows itself.
  [[nodiscard]] bool SeemsAlive(NodeId node_id) const {
    const MonotonicTime now = clock_->Now();
    const MutexLock lock(&mutex_);
    if (const auto peer = peers_.find(node_id); peer != peers_.end()) {
      return now - peer->second.last_heard <= dead_after_;
    }
    const auto known = known_.find(node_id);
    return known == known_.end() || now - known->second <= dead_after_;
  }

  // Its heartbeat says that its answers for this node wait for a slow link.
  void HeardSlowLink(NodeId node_id) {
    const MutexLock lock(&mutex_);
    slow_links_[node_id] = clock_->Now();
  }
  [[nodiscard]] bool HasSlowLink(NodeId node_id) const {
    const MutexLock lock(&mutex_);
    const auto found = slow_links_.find(node_id);
    return found != slow_links_.end() && clock_->Now() - found->second <= dead_after_;
  }

  // A heartbeat says that its clock is so far ahead of this node's, less its time on the way.
  void HeardClock(NodeId node_id, Duration ahead) {
    const MutexLock lock(&mutex_);
    std::deque<Duration>& heard = clocks_[node_id];
    heard.push_back(ahead);
    if (heard.size() > kClockSamples) {
      heard.pop_front();
    }
  }
  // How far this node's clock is ahead of the median of all that are alive, itself among them.
  // Nothing: no other has told its own.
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

  // Of this node too.
  void SetDisk(NodeId node_id, const ReportedDisk& disk) {
    const MutexLock lock(&mutex_);
    disks_[node_id] = disk;
  }
  // As last told, however long ago.
  [[nodiscard]] ReportedDisk DiskOf(NodeId node_id) const {
    const MutexLock lock(&mutex_);
    const auto found = disks_.find(node_id);
    return found == disks_.end() ? ReportedDisk() : found->second;
  }

 private:
  static constexpr size_t kClockSamples = 8;

  const Clock* const clock_;
  const Duration dead_after_;
  mutable Mutex mutex_;
  std::map<NodeId, Peer> peers_ ABSL_GUARDED_BY(mutex_);
  std::map<NodeId, MonotonicTime> known_ ABSL_GUARDED_BY(mutex_);
  std::map<NodeId, MonotonicTime> slow_links_ ABSL_GUARDED_BY(mutex_);
  std::map<NodeId, std::deque<Duration>> clocks_ ABSL_GUARDED_BY(mutex_);
  std::map<NodeId, ReportedDisk> disks_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_PEERS_LIVENESS_H_
