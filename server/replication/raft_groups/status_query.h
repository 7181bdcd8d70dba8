// Collects the status of all replicas on a node.
#ifndef SERVER_REPLICATION_RAFT_GROUPS_STATUS_QUERY_H_
#define SERVER_REPLICATION_RAFT_GROUPS_STATUS_QUERY_H_

#include <atomic>
#include <cstddef>
#include <memory>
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

// What a query has collected so far.
struct StatusProgress {
  // A replica whose checksum is wanted.
  struct Unread {
    size_t position = 0;                           // in `statuses`
    std::shared_ptr<const DataSnapshot> snapshot;  // as of its applied index
  };
  std::vector<kv::v1::ReplicaStatus> statuses{};
  std::vector<Unread> unread{};  // the last one is being read
  ChecksumProgress checksum{};   // of that one
};

// One status request. Only the first call of Answer has an effect.
class StatusQuery {
 public:
  using Options = ReplicaHost::StatusOptions;
  using Answers = std::vector<kv::v1::ReplicaStatus>;

  StatusQuery(Options options, Callback<Answers> done)
      : options_(std::move(options)), done_(std::move(done)) {}
  [[nodiscard]] const Options& options() const { return options_; }
  void Answer(absl::StatusOr<Answers> answers);
  [[nodiscard]] bool answered() const { return answered_.load(); }

  // The apply loops and then the background loop use this in turn, and OpenQueries::Close clears it
  // after they have stopped. A task must not own it: one left on a loop would keep the snapshots
  // alive longer than the store.
  StatusProgress progress;

 private:
  const Options options_;
  std::atomic<bool> answered_{false};
  Callback<Answers> done_;
};

// Tracks the pending queries, so that shutdown can fail them. Thread-safe.
class OpenQueries {
 public:
  // After Close, this fails the request and returns null.
  std::shared_ptr<StatusQuery> Open(StatusQuery::Options options,
                                    Callback<StatusQuery::Answers> done);
  // Call this once the loops have stopped running the host's tasks.
  void Close();

 private:
  Mutex mutex_;
  std::vector<std::shared_ptr<StatusQuery>> open_ ABSL_GUARDED_BY(mutex_);
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

// Queries one worker after the other, and gets the applied indexes, hashes and a matching snapshot
// from its apply loop. Checksums are then computed on the background loop until the deadline. Each
// task reads one part, so flushes, snapshots and shutdown wait for one part at most.
void CollectStatus(const std::shared_ptr<HostContext>& context,
                   std::vector<std::shared_ptr<Worker>> workers,
                   std::shared_ptr<StatusQuery> query);

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_STATUS_QUERY_H_
