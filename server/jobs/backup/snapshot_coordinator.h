#ifndef SERVER_JOBS_BACKUP_SNAPSHOT_COORDINATOR_H_
#define SERVER_JOBS_BACKUP_SNAPSHOT_COORDINATOR_H_

#include <string>
#include <vector>

#include "server/service/forwarding/partition_client.h"

namespace quorate {

// Takes one snapshot across raft partitions (docs/internals/backups.md). Each partition logs a hold
// and, once all have answered, a release. If nothing lies between the two in any log, all had the
// state of their holds at one moment. If none had an intent then, no transaction is half applied.
//
// It lives in the coroutine that awaits Take, on the control loop, and stores nothing.
class SnapshotCoordinator {
 public:
  static constexpr int kAttemptsMax = 5;

  // The pointers must outlive it.
  SnapshotCoordinator(const Clock* clock, PartitionClient* partition_client, Random* random,
                      const std::vector<GroupId>& groups);

  // Returns an error, having paused nothing, if a partition has no leader. Otherwise returns an
  // empty string on success, or why the last attempt failed.
  Coroutine<std::string> Take(MonotonicTime deadline);
  // Valid after a success, for each index of `groups`.
  [[nodiscard]] const kv::v1::PartitionCursor& position(size_t index) const {
    return partitions_[index].held.position();
  }

 private:
  using Kind = internal::v1::PauseCommand::Kind;

  struct Partition {
    GroupId group;
    absl::StatusOr<internal::v1::AppliedResult> answer{};  // to the last step
    Duration took{};
    internal::v1::AppliedResult held{};
  };

  Coroutine<> Attempt();
  Coroutine<> Settle();
  // Logs the step in all partitions, and waits for all. Returns the first error.
  Coroutine<> Round(Kind kind, Duration timeout);
  Coroutine<> Step(Partition* partition, Kind kind, MonotonicTime deadline);
  // Returns an error if the last round found an intent.
  [[nodiscard]] absl::Status CheckNoIntent() const;
  // Returns an error unless each release directly follows its hold.
  [[nodiscard]] absl::Status CheckUnchanged() const;
  [[nodiscard]] std::string SlowestText() const;

  const Clock* const clock_;
  PartitionClient* const partition_client_;
  Random* const random_;
  std::vector<Partition> partitions_;
};

}  // namespace quorate

#endif  // SERVER_JOBS_BACKUP_SNAPSHOT_COORDINATOR_H_
