// Questions for the status of all replicas of a node.
#ifndef SERVER_REPLICATION_RAFT_GROUPS_STATUS_QUERY_H_
#define SERVER_REPLICATION_RAFT_GROUPS_STATUS_QUERY_H_

#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "common/callback.h"
#include "common/mutex.h"
#include "kv/v1/admin.pb.h"
#include "server/replication/applying/apply.h"
#include "server/replication/host_context.h"
#include "server/replication/raft_groups/worker.h"
#include "server/replication/replica_host.h"
#include "server/storage/data_store.h"

namespace quorate {

// Data that is being summed up, one replica after the other.
struct StatusSums {
  DataSnapshot snapshot;
  std::vector<kv::v1::ReplicaStatus> statuses{};
  std::vector<size_t> unread{};  // positions in `statuses`; the last one is being read
  ChecksumProgress progress{};   // of that one
};

// One question; answered once, by whoever comes first.
class StatusQuery {
 public:
  using Question = ReplicaHost::StatusQuestion;
  using Answers = std::vector<kv::v1::ReplicaStatus>;

  StatusQuery(Question question, Callback<Answers> done)
      : question_(std::move(question)), done_(std::move(done)) {}
  [[nodiscard]] const Question& question() const { return question_; }
  void Answer(absl::StatusOr<Answers> answers);
  [[nodiscard]] bool answered() const { return answered_.load(); }

  // Apply loop, then background loop, then OpenQueries::Close when neither runs any more. Kept here
  // and not in a task: a task may be left behind on a loop, and a snapshot must not outlive the
  // store.
  std::optional<StatusSums> sums;

 private:
  const Question question_;
  std::atomic<bool> answered_{false};
  Callback<Answers> done_;
};

// The questions under way, so that stopping ends them too. Any thread.
class OpenQueries {
 public:
  // Null, with the question answered, once closed.
  std::shared_ptr<StatusQuery> Open(StatusQuery::Question question,
                                    Callback<StatusQuery::Answers> done);
  // After the loops have stopped working for the host.
  void Close();

 private:
  Mutex mutex_;
  std::vector<std::shared_ptr<StatusQuery>> open_ ABSL_GUARDED_BY(mutex_);
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

// Asks every worker, then the apply loop (applied index and hash, and a snapshot that agrees with
// them), then, for checksums, reads the replicas on the background loop, for as long as somebody
// waits for the sums: a part in each task, so that pages, flushes, snapshots and a host that stops
// wait for one part.
void CollectStatus(const std::shared_ptr<HostContext>& context,
                   const std::shared_ptr<Applier>& applier,
                   const std::vector<std::shared_ptr<Worker>>& workers,
                   std::shared_ptr<StatusQuery> query);

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_STATUS_QUERY_H_
