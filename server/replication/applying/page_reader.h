// Pages of scans and sweeps: read from the data one after the other, for those who still wait.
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

// A value could not be read, and whoever asked is told. If that is damage, the replica serves the
// others until its node is told to rebuild it.
void RefuseUnread(HostContext& context, ReplicaId replica, const absl::Status& why,
                  ReadRequest* read);

// The pages of all groups wait in one queue of their own, and the background loop has one task of
// it at a time: a flush, a removal or a part of a snapshot waits for one page, however many readers
// there are, and the next page for what came there meanwhile. A page that has to get past very many
// deleted keys takes several turns, all of them on the data as it was in the first.
//
// Whoever has given up, or went away, costs no read and takes no place. Owned by the applier, whose
// gates its tasks pass.
class PageReader {
 public:
  // `post` runs a task on the background loop, or drops it when the host stops.
  using Post = std::function<void(absl::AnyInvocable<void()> task)>;
  PageReader(HostContext* context, Post post) : context_(context), post_(std::move(post)) {}

  struct Work {
    GroupId group;
    ReplicaId replica;
    LogPosition position{};  // which the page has, if not more
    std::shared_ptr<ReadRequest> read;
    std::shared_ptr<AppliedSink> worker;
    MonotonicTime since{};  // filled in by Add
    // Of a page that has had a turn: the data that it is of, where it goes on, and how long it may.
    std::shared_ptr<const DataSnapshot> data{};
    std::string begin{};
    std::string end{};
    MonotonicTime until{};
  };
  // Of all groups. Each holds the two keys that it reads between, 8 KiB at most.
  static constexpr size_t kWaitingMax = 1024;

  // Apply loop; what the read must see is in the store. Refused where too many wait.
  void Add(Work work);
  // The replica is about to go: a page of what is left of it would lack keys. Apply loop, behind
  // the last Add for it.
  void Forget(ReplicaId replica);
  // When neither loop runs any more. Who waits was answered by the workers.
  void Close();

 private:
  using Wanted = std::function<bool(const Work& work)>;
  // Takes out those that are not.
  [[nodiscard]] std::vector<Work> Sift(const Wanted& wanted) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // The next one that is still wanted, and on the way those that are not.
  [[nodiscard]] std::optional<Work> TakeNext(std::vector<Work>* unwanted);
  // Background loop.
  void GoOn();
  // What is left to do of it, if it needs another turn.
  [[nodiscard]] std::optional<Work> Read(Work work);
  void AddRest(Work rest);

  HostContext* const context_;
  const Post post_;
  Mutex mutex_;
  std::deque<Work> waiting_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime next_sift_ ABSL_GUARDED_BY(mutex_);  // by Add
  bool reading_ ABSL_GUARDED_BY(mutex_) = false;     // a task is on the loop, or on its way there
  // Whose page has its turn. Unset: that replica is gone meanwhile.
  std::optional<ReplicaId> has_turn_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_PAGE_READER_H_
