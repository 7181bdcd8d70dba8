#ifndef SERVER_REPLICATION_APPLYING_DATA_CHECKS_H_
#define SERVER_REPLICATION_APPLYING_DATA_CHECKS_H_

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>

#include "absl/functional/any_invocable.h"
#include "common/mutex.h"
#include "internal/v1/peer.pb.h"
#include "server/replication/host_context.h"
#include "server/storage/data_store.h"

namespace quorate {

// Computes the checksums that CheckCommands request, so that replicas can be compared at the same
// log index. It reads one replica at a time, in parts, on the background loop, from a snapshot of
// the store taken when the command was applied.
class DataChecks {
 public:
  // `post` runs a task on the background loop, or drops it when the host stops.
  using Post = std::function<void(absl::AnyInvocable<void()> task)>;
  DataChecks(HostContext* context, Post post) : context_(context), post_(std::move(post)) {}

  // Call this on the apply loop while the store holds exactly the entries up to `index`. The check
  // is skipped if kWaitingMax are queued; the requester will ask again later.
  void Begin(GroupId group, ReplicaId replica, uint64_t index);
  // Call this once both loops have stopped. Snapshots must not outlive the store.
  void Close();

 private:
  struct Check {
    internal::v1::CheckReport report;
    DataSnapshot snapshot;
    ChecksumProgress progress{};
  };
  static constexpr size_t kWaitingMax = 16;

  // Runs on the background loop.
  void RunNext();

  HostContext* const context_;
  const Post post_;
  Mutex mutex_;
  std::deque<std::unique_ptr<Check>> checks_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_DATA_CHECKS_H_
