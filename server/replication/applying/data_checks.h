// Sums of what replicas hold as of one log entry, which is the same on all of them.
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

// What CheckCommands ask for. A replica is read a part at a time on the background loop, from a
// snapshot of the store as it was when the command was applied; one replica after the other.
class DataChecks {
 public:
  // `post` runs a task on the background loop, or drops it when the host stops.
  using Post = std::function<void(absl::AnyInvocable<void()> task)>;
  DataChecks(HostContext* context, Post post) : context_(context), post_(std::move(post)) {}

  // Apply loop; everything up to the replica's applied index, and nothing after it, is in the
  // store. Passed over when many wait already: whoever wants to know asks again some day.
  void Begin(GroupId group, ReplicaId replica, uint64_t index);
  // When neither loop runs any more: snapshots must not outlive the store.
  void Close();

 private:
  struct Check {
    internal::v1::CheckReport report;
    DataSnapshot snapshot;
    ChecksumProgress progress{};
  };
  static constexpr size_t kWaitingMax = 16;

  // Background loop.
  void GoOn();

  HostContext* const context_;
  const Post post_;
  Mutex mutex_;
  std::deque<std::unique_ptr<Check>> checks_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_DATA_CHECKS_H_
