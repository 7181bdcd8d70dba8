#ifndef SERVER_REPLICATION_APPLYING_PAGE_READER_H_
#define SERVER_REPLICATION_APPLYING_PAGE_READER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/mutex.h"
#include "server/replication/applying/apply_work.h"
#include "server/replication/host_context.h"
#include "server/storage/data_store.h"

namespace quorate {

// Fails a read after a store error. If the error is data loss, the replica is listed as damaged,
// but it keeps serving other keys until its node is told to rebuild it.
void RefuseUnreadable(HostContext& context, ReplicaId replica, const absl::Status& why,
                      ReadRequest* read);

// Reads the pages of scans and sweeps for all groups, one at a time. They have their own queue,
// which keeps a single task on the background loop. So a flush, removal or snapshot chunk waits for
// at most one page, however many readers there are. A page that must skip very many deleted keys
// takes several turns, all on the same snapshot of the store.
//
// Abandoned requests are dropped unread. The Applier owns this and runs its tasks inside its gates.
class PageReader {
 public:
  // `post` runs a task on the background loop, or drops it when the host stops.
  using Post = std::function<void(absl::AnyInvocable<void()> task)>;
  PageReader(HostContext* context, Post post) : context_(context), post_(std::move(post)) {}

  struct Work {
    GroupId group;
    ReplicaId replica;
    LogPosition position{};  // the page is at least this recent
    std::shared_ptr<ReadRequest> read;
    std::shared_ptr<AppliedSink> worker;
    MonotonicTime since{};  // filled in by Add
    // Set in the first turn: the snapshot, the range left to read, and the time limit.
    std::shared_ptr<const DataSnapshot> data{};
    std::string begin{};
    std::string end{};
    MonotonicTime until{};
    // From the snapshot's ReplicaMeta, if the page needs them.
    uint64_t expired_through_us = 0;
    uint64_t stamp = 0;
  };
  // Limits the queue across all groups. Each request holds two keys, 8 KiB at most.
  static constexpr size_t kWaitingMax = 1024;

  // Call this on the apply loop, once the store has all the read must see. A full queue rejects it.
  void Add(Work work);
  // Fails the pages of a replica that is about to be removed, since they could miss keys. Call it
  // on the apply loop, after the last Add for the replica.
  void Forget(ReplicaId replica);
  // Call this once both loops have stopped. The workers have answered the queued requests by then.
  void Close();

 private:
  using Wanted = std::function<bool(const Work& work)>;
  // Removes and returns the requests for which `wanted` is false.
  [[nodiscard]] std::vector<Work> RemoveUnwanted(const Wanted& wanted)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Dequeues the next live request, and moves the abandoned ones that it skips to `unwanted`.
  [[nodiscard]] std::optional<Work> TakeNext(std::vector<Work>* unwanted);
  // Runs on the background loop.
  void RunNext();
  // Prepares a page's first turn. Errors come from the store.
  [[nodiscard]] absl::Status OpenSnapshot(Work* work) const;
  // Returns the remaining work if the page needs another turn.
  [[nodiscard]] std::optional<Work> Read(Work work);
  void Requeue(Work rest);

  HostContext* const context_;
  const Post post_;
  Mutex mutex_;
  std::deque<Work> waiting_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime next_purge_ ABSL_GUARDED_BY(mutex_);  // when Add may next purge the queue
  bool reading_ ABSL_GUARDED_BY(mutex_) = false;      // a task is posted or running
  // The replica whose page is being read. Forget clears it.
  std::optional<ReplicaId> has_turn_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_PAGE_READER_H_
