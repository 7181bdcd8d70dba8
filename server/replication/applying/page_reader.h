#ifndef SERVER_REPLICATION_APPLYING_PAGE_READER_H_
#define SERVER_REPLICATION_APPLYING_PAGE_READER_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/mutex.h"
#include "server/replication/applying/apply_work.h"
#include "server/replication/host_context.h"
#include "server/storage/data_store.h"

namespace quorate {

// Fails a read after a store error. If the error is data loss, the replica is listed as damaged,
// but it keeps serving other keys until its node is told to rebuild it.
void RefuseUnreadable(HostContext& context, ReplicaId replica, const absl::Status& why,
                      ReadRequest* read);

// Reads the pages of scans and sweeps for all groups, a few at a time, in the ReaderPool. They wait
// in a queue of their own, so that they never take all readers. A page that must skip very many
// deleted keys takes several turns, all on the same snapshot of the store.
//
// Abandoned requests are dropped unread. The host and its Appliers share this. Thread-safe.
class PageReader {
 public:
  explicit PageReader(HostContext* context)
      : context_(context),
        tasks_max_(std::clamp<size_t>(context->readers->size() / 2, 1, kReadingMax)) {}

  struct Work {
    GroupId group;
    ReplicaId replica;
    LogPosition position{};  // the page is at least this recent
    std::shared_ptr<ReadRequest> read;
    std::shared_ptr<AppliedSink> worker;
    MonotonicTime since{};  // filled in by Add
    // The page stops short of this lock, and waits for it if it would be empty.
    std::optional<KeyLock> ends_before{};
    uint64_t overdue_through_us = 0;  // see HostContext::OverdueThrough
    // Set in the first turn: the snapshot unless given, the range left to read, and the time limit.
    bool opened = false;
    std::shared_ptr<const DataSnapshot> data{};
    std::string begin{};
    std::string end{};
    MonotonicTime until{};
    // From the snapshot's ReplicaMeta, if the page needs them.
    uint64_t expired_through_us = 0;
    uint64_t stamp = 0;
    uint64_t turn = 0;  // its key in turns_, while it is being read
  };
  // Limits the queue across all groups. Each request holds two keys, 8 KiB at most.
  static constexpr size_t kWaitingMax = 1024;
  // Limits the pages read at once, and so their memory and processor time.
  static constexpr size_t kReadingMax = 8;

  // Call this on the apply loop, once the store has all the read must see. A full queue rejects it.
  void Add(Work work);
  // Fails the pages of a replica that is about to be removed, since they could miss keys. Call it
  // on the apply loop, after the last Add for the replica.
  void Forget(ReplicaId replica);
  // Call this once the apply loops and the readers have stopped.
  // The workers have answered the queued requests by then.
  void Close();

 private:
  using Wanted = std::function<bool(const Work& work)>;
  // Removes and returns the requests for which `wanted` is false.
  [[nodiscard]] std::vector<Work> RemoveUnwanted(const Wanted& wanted)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Dequeues the next live request, and moves the abandoned ones that it skips to `unwanted`.
  [[nodiscard]] std::optional<Work> TakeNext(std::vector<Work>* unwanted);
  void PostNext();
  // Runs on a reader.
  void RunNext();
  [[nodiscard]] bool IsForgotten(uint64_t turn);
  // Prepares a page's first turn. Errors come from the store.
  [[nodiscard]] absl::Status OpenSnapshot(Work* work) const;
  // Returns the remaining work if the page needs another turn.
  [[nodiscard]] std::optional<Work> Read(Work work);
  // Queues `rest`, if there is any.
  void EndTurn(uint64_t turn, std::optional<Work> rest);

  HostContext* const context_;
  const size_t tasks_max_;
  Mutex mutex_;
  std::deque<Work> waiting_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime next_purge_ ABSL_GUARDED_BY(mutex_);  // when Add may next purge the queue
  size_t tasks_ ABSL_GUARDED_BY(mutex_) = 0;          // posted or running
  // The replicas of the pages that are being read. Forget removes them.
  std::map<uint64_t, ReplicaId> turns_ ABSL_GUARDED_BY(mutex_);
  uint64_t last_turn_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_PAGE_READER_H_
