// The last changes of the partitions that somebody watches on this node, in memory.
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
  // Its store has the rows behind this stamp. Unset: it keeps none.
  std::optional<uint64_t> history_after{};
};
[[nodiscard]] FeedHead FeedHeadOf(ReplicaId replica, const internal::v1::ReplicaMeta& meta);

// Between the apply loop, which never waits for a watcher, and the loop that serves watches. All
// watchers of a partition read the same rows; the oldest go when there are too many bytes.
//
// Invariant: a partition's rows are all that changed it between its `after_stamp` and its head.
// Owned by the node. Any thread.
class ChangeFeed {
 public:
  using Row = std::shared_ptr<const internal::v1::ChangeRow>;

  struct News {
    GroupId group;
    uint64_t after_stamp = 0;  // the rows are all that lies between it and the head
    FeedHead head{};
    std::vector<Row> rows{};
  };

  // Beside `bytes_each` a partition has its oldest row, so that one of any size is seen, and rows
  // that are not marked as seen: a watcher that is up to date must be able to look at them.
  ChangeFeed(size_t bytes_each, size_t bytes_max)
      : bytes_each_(bytes_each), bytes_max_(bytes_max) {}

  // `on_news` is called, by the publisher, when TakeNews has something again. Before any Want.
  void Listen(std::function<void()> on_news) { on_news_ = std::move(on_news); }

  // The group's changes are gathered from the next turn of the apply loop on. It has a head once
  // the replica has served a read that was asked for after this.
  void Want(GroupId group);
  void Drop(GroupId group);
  [[nodiscard]] bool IsWanted(GroupId group) const;

  void Publish(std::vector<News> news);
  // The groups whose heads have moved since the last call.
  [[nodiscard]] std::set<GroupId> TakeNews();

  // The waiting polls were held against the group's rows up to this stamp.
  void MarkSeen(GroupId group, uint64_t stamp);

  [[nodiscard]] std::optional<FeedHead> HeadOf(GroupId group) const;
  // Shows `take` the rows behind `after_stamp`, up to `through_stamp`, which a head of that era has
  // had, until it returns false. False: rows are missing, perhaps behind some that were shown.
  [[nodiscard]] bool Read(GroupId group, uint32_t era, uint64_t after_stamp, uint64_t through_stamp,
                          const std::function<bool(const Row&)>& take) const;

  [[nodiscard]] size_t bytes() const;

 private:
  struct Held {
    Row row;
    size_t bytes = 0;
    uint64_t born = 0;  // `published_` before it
  };
  struct Partition {
    std::optional<FeedHead> head{};
    uint64_t after_stamp = 0;
    uint64_t seen_stamp = 0;
    std::deque<Held> rows{};
    size_t bytes = 0;
  };

  void Add(News news, Partition* partition) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void DropOldest(Partition* partition) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void DropOldestOfAll() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const size_t bytes_each_;
  const size_t bytes_max_;
  std::function<void()> on_news_;
  std::atomic<bool> any_wanted_{false};  // spares the apply loop the lock
  mutable Mutex mutex_;
  std::map<GroupId, Partition> partitions_ ABSL_GUARDED_BY(mutex_);
  std::set<GroupId> moved_ ABSL_GUARDED_BY(mutex_);
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t published_ ABSL_GUARDED_BY(mutex_) = 0;  // bytes, ever
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_CHANGE_FEED_H_
