#ifndef SERVER_REPLICATION_CHANGE_FEED_H_
#define SERVER_REPLICATION_CHANGE_FEED_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "common/mutex.h"
#include "internal/v1/command.pb.h"
#include "raft/types.h"

namespace quorate {

// How far a replica has applied its log.
struct FeedHead {
  ReplicaId replica{};
  uint32_t era = 0;
  uint64_t stamp = 0;
  // The store has the change history after this stamp. Unset if the replica keeps none.
  std::optional<uint64_t> history_after{};
  bool fenced = false;  // new partitions may have later writes
  // It has applied effects of Redis commands. Before that, it has no messages.
  bool has_effects = false;
};

// Buffers the recent changes of watched partitions in memory, so that the apply loop never waits
// for a watcher. All watchers of a partition share its rows. The oldest are dropped when it is
// full.
//
// The rows of a partition with effects are its messages instead. Every replica collects them even
// if nobody wants them yet, so that subscribers can go on there.
//
// Invariant: a partition's rows are all its changes between its `after_stamp` and its head. The
// node owns the feed. Thread-safe.
class ChangeFeed {
 public:
  using Row = std::shared_ptr<const internal::v1::ChangeRow>;

  struct Update {
    GroupId group;
    uint64_t after_stamp = 0;  // `rows` are all changes between this and the head
    FeedHead head{};
    std::vector<Row> rows{};
    bool had_effects = false;  // at `after_stamp`
  };

  // A partition may exceed `bytes_each` by its oldest row, so that a row of any size fits, and by
  // rows not yet marked as seen, so that an up-to-date watcher does not miss them.
  ChangeFeed(size_t bytes_each, size_t bytes_max)
      : bytes_each_(bytes_each), bytes_max_(bytes_max) {}

  // Publish calls `on_update` when TakeUpdatedGroups has groups to return again. Call this before
  // any Want.
  void Listen(std::function<void()> on_update) { on_update_ = std::move(on_update); }

  // Collects the group's changes from the apply loop's next turn on. The group has a head once its
  // replica has served a read that was requested after this call.
  void Want(GroupId group);
  void Drop(GroupId group);
  [[nodiscard]] bool IsWanted(GroupId group) const;

  void Publish(std::vector<Update> updates);
  // Returns the groups whose heads have moved since the last call.
  [[nodiscard]] std::set<GroupId> TakeUpdatedGroups();

  // Records that all waiting polls have been matched against the group's rows up to `stamp`.
  void MarkSeen(GroupId group, uint64_t stamp);

  [[nodiscard]] std::optional<FeedHead> HeadOf(GroupId group) const;
  // Passes the rows in (after_stamp, through_stamp] to `take` until it returns false.
  // `through_stamp` must come from a head of `era`. Returns false if rows are missing, possibly
  // after passing some.
  [[nodiscard]] bool Read(GroupId group, uint32_t era, uint64_t after_stamp, uint64_t through_stamp,
                          const std::function<bool(const Row&)>& take) const;

  // Drops the rows from before its last call. Watchers that keep up have had them.
  void FreeMemory();
  [[nodiscard]] size_t bytes() const;

 private:
  struct Held {
    Row row;
    size_t bytes = 0;
    uint64_t born = 0;  // `published_` when the row was added
  };
  struct Partition {
    std::optional<FeedHead> head{};
    uint64_t after_stamp = 0;
    uint64_t seen_stamp = 0;
    std::deque<Held> rows{};
    size_t bytes = 0;
  };

  void Add(Update update, Partition* partition) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void DropOldest(Partition* partition) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void DropBornBefore(uint64_t born) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const size_t bytes_each_;
  const size_t bytes_max_;
  std::function<void()> on_update_;
  std::atomic<bool> any_wanted_{false};  // spares the apply loop the lock
  mutable Mutex mutex_;
  std::map<GroupId, Partition> partitions_ ABSL_GUARDED_BY(mutex_);
  std::set<GroupId> wanted_ ABSL_GUARDED_BY(mutex_);
  std::set<GroupId> moved_ ABSL_GUARDED_BY(mutex_);
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t published_ ABSL_GUARDED_BY(mutex_) = 0;  // the total bytes ever published
  uint64_t freed_at_ ABSL_GUARDED_BY(mutex_) = 0;   // `published_` at the last FreeMemory
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_CHANGE_FEED_H_
