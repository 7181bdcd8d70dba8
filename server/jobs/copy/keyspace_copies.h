#ifndef SERVER_JOBS_COPY_KEYSPACE_COPIES_H_
#define SERVER_JOBS_COPY_KEYSPACE_COPIES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "common/periodic_task.h"
#include "server/jobs/copy/copy_job.h"

namespace quorate {

// On the meta leader, runs a CopyJob for each keyspace that is being copied into new partitions. It
// also begins the copies that `split_above` asks for, and discards those of dropped keyspaces.
//
// The node owns it. It runs on the control loop.
class KeyspaceCopies {
 public:
  // The pointers must outlive it. `bytes_per_second` limits all copies together, and is not 0.
  KeyspaceCopies(const CopyJob::Parts& parts, const MetaClient* meta, uint64_t bytes_per_second)
      : parts_(parts), meta_(meta), rate_(bytes_per_second), scope_(parts.control) {}

  // Polls until `loop` stops. Pass the plain control loop and clock, not a CallDeadline.
  void Start(Executor* loop, const Clock* clock);
  [[nodiscard]] std::vector<kv::v1::Task> Tasks(const ReconcileReport& report) const;

 private:
  void Poll();
  void RunJobs(const ClusterView& view);
  // Returns a change of the cluster state that no job makes, if one is due.
  std::optional<internal::v1::ClusterCommand> NextCommand(const ClusterView& view);
  std::optional<internal::v1::ClusterCommand> PlanSplit(const ClusterView& view,
                                                        const kv::v1::Keyspace& keyspace);

  const CopyJob::Parts parts_;
  const MetaClient* const meta_;
  ByteRate rate_;
  std::map<uint64_t /*keyspace*/, CopyJob> jobs_;
  std::map<uint64_t /*keyspace*/, MonotonicTime> next_split_;
  CoroutineScope scope_;
  PeriodicTask poller_;
};

}  // namespace quorate

#endif  // SERVER_JOBS_COPY_KEYSPACE_COPIES_H_
