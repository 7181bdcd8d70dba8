#ifndef SERVER_JOBS_COPY_KEYSPACE_COPIES_H_
#define SERVER_JOBS_COPY_KEYSPACE_COPIES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "server/jobs/copy/copy_job.h"

namespace quorate {

// On the meta leader, runs a CopyJob for each keyspace that is being copied into new partitions. It
// also begins the copies that `split_above` asks for, and discards those of dropped keyspaces.
//
// The node owns it. It runs on the control loop.
class KeyspaceCopies {
 public:
  // The pointers must outlive it.
  struct Parts {
    PartitionClient* sender;
    RecordReads* reads;
    const Membership* membership;
    const Liveness* liveness;
    Executor* polls;  // the control loop itself, whose timers are not calls' deadlines
    const Clock* poll_clock;
    uint64_t bytes_per_second;  // of all copies together; not 0
    const Pressure* pressure;
  };

  explicit KeyspaceCopies(const Parts& parts)
      : parts_(parts), rate_(parts.bytes_per_second), scope_(parts.sender->parts().control) {}

  // Polls until the loop stops.
  void Start();
  [[nodiscard]] std::vector<kv::v1::Task> Tasks(const ReconcileReport& report) const;

 private:
  void RunJobs(const ClusterView& view);
  // Returns a change of the cluster state that no job makes, if one is due.
  std::optional<internal::v1::ClusterCommand> NextCommand(const ClusterView& view);
  std::optional<internal::v1::ClusterCommand> PlanSplit(const ClusterView& view,
                                                        const kv::v1::Keyspace& keyspace);

  const Parts parts_;
  ByteRate rate_;
  std::map<uint64_t /*keyspace*/, CopyJob> jobs_;
  std::map<uint64_t /*keyspace*/, MonotonicTime> next_split_;
  CoroutineScope scope_;
};

}  // namespace quorate

#endif  // SERVER_JOBS_COPY_KEYSPACE_COPIES_H_
