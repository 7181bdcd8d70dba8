// The state that lets any thread serve a linearizable read without going through a worker.
#ifndef SERVER_REPLICATION_LEASE_VIEW_H_
#define SERVER_REPLICATION_LEASE_VIEW_H_

#include <atomic>
#include <cstdint>
#include <optional>
#include <utility>

#include "server/runtime/runtime.h"

namespace quorate {

// A lease as one reader saw it.
struct LeaseView {
  // Identifies the lease within its slot. Extending a lease does not change it.
  uint64_t generation = 0;
  MonotonicTime valid_until;  // exclusive
  ReplicaId replica;
  uint64_t placement_epoch = 0;
};

// The published lease of one group on this node, if any.
//
// A reader calls Load, reads the data, and calls StillHolds (see ReadUnderLease). This is
// linearizable. The lease was valid after the read began, so no other leader had acknowledged
// anything, and this leader applies each write before acknowledging it. The data therefore has
// every write acknowledged before the read began. It also has everything that followers have
// served, since they never apply ahead of the leader (raft/replication.h). StillHolds detects a
// step-down, removal of the replica, or a pause longer than the lease.
//
// Only the group's worker calls Publish and Withdraw. Load and StillHolds are wait-free on any
// thread. As in a seqlock, a lease's fields are written before the generation becomes odd, and the
// generation advances before they are replaced.
class LeaseSlot {
 public:
  // Begins a lease, or extends the present one when replica and epoch are the same. An extension
  // never shortens.
  void Publish(ReplicaId replica, uint64_t placement_epoch, MonotonicTime valid_until);
  // After this returns, Load fails, and so does StillHolds for every earlier view.
  void Withdraw();
  // Only the worker may call this.
  [[nodiscard]] bool published() const {
    return (generation_.load(std::memory_order_relaxed) & 1) != 0;
  }

  [[nodiscard]] std::optional<LeaseView> Load(MonotonicTime now) const;
  [[nodiscard]] bool StillHolds(const LeaseView& view, MonotonicTime now) const;

  // Records that a read has wanted the lease, as Load does. Any thread may call it.
  void NoteWanted() const {
    if (!wanted_.load(std::memory_order_relaxed)) {
      wanted_.store(true, std::memory_order_relaxed);
    }
  }
  [[nodiscard]] bool TakeWanted() { return wanted_.exchange(false, std::memory_order_relaxed); }

 private:
  mutable std::atomic<bool> wanted_{false};
  // The generation only grows. It is odd while a lease is published.
  std::atomic<uint64_t> generation_{0};
  std::atomic<int64_t> valid_until_ns_{0};
  std::atomic<uint64_t> replica_{0};
  std::atomic<uint64_t> placement_epoch_{0};
};

// Returns the result of `read` if a single lease was valid throughout the call, and nullopt
// otherwise. It calls the clock `now` before and after. Any thread that may call `read` can use it.
template <class Now, class Read>
[[nodiscard]] auto ReadUnderLease(const LeaseSlot& slot, const Now& now, const Read& read)
    -> std::optional<decltype(read(LeaseView()))> {
  const std::optional<LeaseView> lease = slot.Load(now());
  if (!lease) {
    return std::nullopt;
  }
  auto result = read(*lease);
  if (!slot.StillHolds(*lease, now())) {
    return std::nullopt;
  }
  return result;
}

// How far a replica has applied its group's log. Positions from different eras are not comparable
// (server/storage/version.h).
struct LogPosition {
  uint32_t era = 0;
  uint64_t index = 0;

  friend bool operator==(const LogPosition&, const LogPosition&) = default;
};

// Publishes the applied position of one local replica to its readers.
//
// Every answer carries a position. That of a linearizable request is never lower than that of any
// request, on any replica, that finished before it began:
//   - A position is published after the data is stored, and before any client or the worker is
//     notified. Followers never apply ahead of the leader, so the leaseholder's position covers
//     all that was served. A lease read loads it before the data, which can only be newer.
//   - A read index is taken after the read begins, so it covers all that was served. The read
//     waits until that index is applied, on the leader or on a follower.
//   - A write's position is its own entry, which follows all that was served. A retry gets the
//     position of the retry's entry.
//
// Only the apply loop calls Publish; any thread may Load. Era and index are consistent if the
// caller holds a lease around Load, since the era changes only when the replica does.
class PositionSlot {
 public:
  void Publish(const LogPosition& position) {
    era_ = position.era;
    index_ = position.index;
  }
  [[nodiscard]] LogPosition Load() const { return {.era = era_, .index = index_}; }

 private:
  std::atomic<uint32_t> era_{0};
  std::atomic<uint64_t> index_{0};
};

// Returns the result of `read`, and a position that the data had reached before the read.
template <class Read>
[[nodiscard]] auto ReadWithPosition(const PositionSlot& slot, const Read& read)
    -> std::pair<LogPosition, decltype(read())> {
  const LogPosition position = slot.Load();
  return {position, read()};
}

}  // namespace quorate

#endif  // SERVER_REPLICATION_LEASE_VIEW_H_
