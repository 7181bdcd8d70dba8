// Gets that are served on the calling thread. That thread may also carry all peer messages, so
// those that need the disk, find damage or may meet a lock return nullopt, and are left to the
// worker.
#ifndef SERVER_REPLICATION_APPLYING_IN_PLACE_GET_H_
#define SERVER_REPLICATION_APPLYING_IN_PLACE_GET_H_

#include <optional>
#include <string_view>

#include "server/replication/host_context.h"
#include "server/replication/replica_answers.h"
#include "server/replication/standing.h"

namespace quorate {

// Implements ReplicaHost::TryLeaseGet.
[[nodiscard]] std::optional<ReadAnswer> LeaseGet(HostContext& context, GroupId group,
                                                 std::string_view key);

// Reads the replica of `pass`, if that has applied its index and still has its standing.
[[nodiscard]] std::optional<ReadAnswer> GetWithPass(HostContext& context, GroupId group,
                                                    std::string_view key, const ReadPass& pass,
                                                    kv::v1::ServedBy served_by);

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_IN_PLACE_GET_H_
