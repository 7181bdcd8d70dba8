#ifndef SERVER_JOBS_BACKUP_BACKUPS_H_
#define SERVER_JOBS_BACKUP_BACKUPS_H_

#include <memory>
#include <optional>

#include "common/periodic_task.h"
#include "common/random.h"
#include "server/cluster/peers/liveness.h"
#include "server/entry/admin_interface.h"
#include "server/entry/admission_window.h"
#include "server/jobs/backup/record_reads.h"
#include "server/jobs/backup/retention_timers.h"

namespace quorate {

// Returns the time of day if the clocks of most nodes show it, counting the silent ones too. The
// median of the live nodes alone is not enough: of two, one wrong clock moves it.
[[nodiscard]] std::optional<WallMicros> AgreedTime(const ClusterView& view,
                                                   const Liveness& liveness, WallMicros own_us);

// A node's part in backups and restores (docs/internals/backups.md): the calls that any node
// serves, and the timers of kept keyspaces. The caller must have authorized the requests.
//
// The node owns it. Handle may be called on any thread, and replies as services.h says.
class Backups {
 public:
  // The pointers must outlive it.
  struct Parts {
    const Clock* clock;
    Executor* control;
    const PublishedView* view;
    ReplicaHost* host;
    const MetaClient* meta;
    PartitionClient* partition_client;
    Coordinator* quorum;
    const DataStore* data;
    uint64_t seed;
    AdmissionWindow* window;
    const Liveness* liveness;
  };

  explicit Backups(const Parts& parts);

  // Polls until `loop` stops. Pass the plain control loop and clock, not a CallDeadline.
  void Start(Executor* loop, const Clock* clock);
  [[nodiscard]] RecordReads* replica_reads() { return &reads_; }

  MethodHandler<kv::v1::ReadRecordsRequest> Handle;
  MethodHandler<kv::v1::TakeSnapshotRequest> Handle;
  MethodHandler<kv::v1::LoadRecordsRequest> Handle;

 private:
  template <class Response>
  struct OpenCall;

  // Runs Serve on the control loop, and replies by the deadline.
  template <class Request, class Response>
  void Run(const CallContext& call, const Request& request, Reply<Response> reply);
  template <class Request, class Response>
  Coroutine<> Answer(Request request, std::shared_ptr<OpenCall<Response>> call);

  Coroutine<kv::v1::RecordPage> Serve(SharedView view, kv::v1::ReadRecordsRequest request,
                                      MonotonicTime deadline);
  Coroutine<kv::v1::TakeSnapshotResponse> Serve(SharedView view,
                                                kv::v1::TakeSnapshotRequest request,
                                                MonotonicTime deadline);
  Coroutine<kv::v1::LoadRecordsResponse> Serve(SharedView view, kv::v1::LoadRecordsRequest request,
                                               MonotonicTime deadline);

  const Parts parts_;
  SeededRandom random_;
  RecordReads reads_;
  RetentionTimers timers_;
  CoroutineScope scope_;
  PeriodicTask poller_;
};

}  // namespace quorate

#endif  // SERVER_JOBS_BACKUP_BACKUPS_H_
