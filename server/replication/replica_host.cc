#include "server/replication/replica_host.h"

#include <utility>

#include "kv/v1/admin.pb.h"

namespace quorate {

void ReplicaHost::ListReplicasFor(StatusOptions options,
                                  Callback<std::vector<kv::v1::ReplicaStatus>> done) {
  ListReplicas(options.checksum, std::move(done));
}

}  // namespace quorate
