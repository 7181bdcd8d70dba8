#ifndef SERVER_JOBS_BACKUP_RECORD_LOADS_H_
#define SERVER_JOBS_BACKUP_RECORD_LOADS_H_

#include <optional>

#include "kv/v1/admin.pb.h"
#include "server/service/forwarding/partition_client.h"

namespace quorate {

// The time of day at a load.
struct LoadTime {
  WallMicros own_us = 0;                  // by this node's clock
  std::optional<WallMicros> agreed_us{};  // by most nodes' clocks, if they agree
};

// Serves Admin.LoadRecords on any node. A raft partition logs the records through its leader. In a
// quorum partition every owner must store them, so that any read finds them later.
//
// It runs on the control loop. `partition_client` must outlive it, and `place` points into `view`.
Coroutine<kv::v1::LoadRecordsResponse> LoadRecords(PartitionClient* partition_client,
                                                   SharedView view, GroupPlace place,
                                                   kv::v1::LoadRecordsRequest request, LoadTime now,
                                                   MonotonicTime deadline);

}  // namespace quorate

#endif  // SERVER_JOBS_BACKUP_RECORD_LOADS_H_
