// The addressing of snapshot streams.
#ifndef SERVER_REPLICATION_SNAPSHOTS_SNAPSHOT_ROUTE_H_
#define SERVER_REPLICATION_SNAPSHOTS_SNAPSHOT_ROUTE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/storage/staged_snapshot.h"

namespace quorate {

struct SnapshotRoute {
  GroupId group;
  ReplicaId from;  // the leader
  ReplicaId to;
  raft::Term leader_term;        // when it was offered
  bool to_read_replica = false;  // only the sender knows it
};

// A completely received snapshot. Destroying it deletes its file, so do that on a loop that may
// block.
struct ArrivedSnapshot {
  SnapshotRoute route;
  uint64_t stream = 0;
  NodeId node{};  // the sender's
  std::shared_ptr<StagedSnapshot> staged{};
};

[[nodiscard]] inline internal::v1::SnapshotMessage SnapshotHead(const SnapshotRoute& route,
                                                                uint64_t stream) {
  internal::v1::SnapshotMessage message;
  message.set_group_id(route.group.value());
  message.set_from(route.from.value());
  message.set_to(route.to.value());
  message.set_stream(stream);
  return message;
}

// Returns a message that ends the stream to which `about` belongs.
[[nodiscard]] inline internal::v1::SnapshotMessage SnapshotEndOf(
    const internal::v1::SnapshotMessage& about, std::string reason) {
  internal::v1::SnapshotMessage message;
  message.set_group_id(about.group_id());
  message.set_from(about.from());
  message.set_to(about.to());
  message.set_stream(about.stream());
  message.mutable_end()->set_reason(std::move(reason));
  return message;
}

}  // namespace quorate

#endif  // SERVER_REPLICATION_SNAPSHOTS_SNAPSHOT_ROUTE_H_
