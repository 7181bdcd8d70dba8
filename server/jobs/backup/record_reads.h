#ifndef SERVER_JOBS_BACKUP_RECORD_READS_H_
#define SERVER_JOBS_BACKUP_RECORD_READS_H_

#include <atomic>

#include "kv/v1/admin.pb.h"
#include "server/quorum/coordinator.h"
#include "server/service/forwarding/partition_client.h"
#include "server/storage/data_store.h"

namespace quorate {

// Serves Admin.ReadRecords on any node. For a raft partition it asks the replicas in turn, its own
// first. For a quorum partition it merges enough owners to see every acknowledged write.
//
// The Backups object owns it. Serve may be called on any thread, Read on the control loop.
class RecordReads final : public NodeRequestServer {
 public:
  // A copy reads smaller pages, and many at once while its keyspace is fenced.
  static constexpr size_t kCopyReadsMax = 64;

  // The pointers must outlive it, and `data` the replica host.
  struct Parts {
    const PublishedView* view;
    ReplicaHost* host;
    PartitionClient* partition_client;
    Coordinator* quorum;
    const DataStore* data;
  };

  explicit RecordReads(const Parts& parts) : parts_(parts) {}

  // `place` points into `view`.
  Coroutine<kv::v1::RecordPage> Read(SharedView view, GroupPlace place,
                                     kv::v1::ReadRecordsRequest request, MonotonicTime deadline);
  // Reads a raft partition. This fills in the request's replica, era and needs_load.
  Coroutine<kv::v1::RecordPage> ReadReplicas(GroupPlace place,
                                             internal::v1::ReplicaRecordsRequest request,
                                             MonotonicTime deadline, bool has_probed = false);
  // Reads a local replica for another node's Read, or this one's.
  void Serve(const internal::v1::ForwardedRequest& request, MonotonicTime deadline,
             Callback<internal::v1::ForwardedResponse> done) override;

 private:
  // Leaves most readers to gets, and limits the memory of pages.
  static constexpr size_t kBackupReadsMax = 8;

  Coroutine<kv::v1::RecordPage> ReadOwners(QuorumPartition partition,
                                           kv::v1::ReadRecordsRequest request,
                                           MonotonicTime deadline);

  const Parts parts_;
  std::atomic<size_t> backup_reads_{0};
  std::atomic<size_t> copy_reads_{0};
};

}  // namespace quorate

#endif  // SERVER_JOBS_BACKUP_RECORD_READS_H_
