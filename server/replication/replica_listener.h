#ifndef SERVER_REPLICATION_REPLICA_LISTENER_H_
#define SERVER_REPLICATION_REPLICA_LISTENER_H_

#include <cstdint>
#include <vector>

#include "internal/v1/peer.pb.h"
#include "server/replication/replica_spec.h"

namespace quorate {

// Receives replica events for higher layers. Methods are called on any loop and must not block.
class ReplicaListener {
 public:
  virtual ~ReplicaListener() = default;
  // A group led here has committed its target voters. The call repeats every second while the spec
  // says `moving`.
  virtual void OnSettled(GroupId /*group*/, uint64_t /*placement_epoch*/,
                         const std::vector<ReplicaId>& /*voters*/) {}
  // A local replica has computed the checksum that a CheckCommand requested.
  virtual void OnChecked(const internal::v1::CheckReport& /*report*/) {}
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_REPLICA_LISTENER_H_
