#ifndef SERVER_REPLICATION_SNAPSHOTS_SNAPSHOT_EXCHANGE_H_
#define SERVER_REPLICATION_SNAPSHOTS_SNAPSHOT_EXCHANGE_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "internal/v1/peer.pb.h"
#include "server/replication/gate.h"
#include "server/replication/host_context.h"
#include "server/replication/snapshots/snapshot_receiver.h"
#include "server/replication/snapshots/snapshot_route.h"
#include "server/replication/snapshots/snapshot_sender.h"

namespace quorate {

// Runs the node's SnapshotSender and SnapshotReceiver on the background loop, where file I/O is
// allowed. The host and posted tasks share ownership. Thread-safe.
class SnapshotExchange : public std::enable_shared_from_this<SnapshotExchange> {
 public:
  // Called on the background loop; must not block.
  struct Sinks {
    SnapshotSender::Ended ended;
    SnapshotReceiver::Arrived arrived;
  };

  SnapshotExchange(std::shared_ptr<HostContext> context, Sinks sinks);

  // The leader's side.
  void Offer(const SnapshotRoute& route, NodeId node);
  void Withdraw(GroupId group);
  // Starts receiving a snapshot whose offer the group has approved.
  void Accept(NodeId from_node, internal::v1::SnapshotMessage offer);
  // Handles every message except offers.
  void OnMessage(NodeId from_node, internal::v1::SnapshotMessage message);
  // Drops the streams of a replica that is being removed.
  void Forget(GroupId group);
  // Tells the sender whether the group accepted its snapshot, so that replication can continue.
  void Answer(const ArrivedSnapshot& arrived, bool taken, std::string why);
  // Deletes an unwanted snapshot on the background loop, since that may block.
  void Discard(std::shared_ptr<StagedSnapshot> staged);
  // After this returns, no task runs and no snapshot of the store is held.
  void Close();

 private:
  void Post(Task task);
  void PostAt(MonotonicTime when, Task task);

  const std::shared_ptr<HostContext> context_;
  Gate gate_;
  SnapshotSender sender_;
  SnapshotReceiver receiver_;

  Mutex discarded_mutex_;
  std::vector<std::shared_ptr<StagedSnapshot>> discarded_ ABSL_GUARDED_BY(discarded_mutex_);
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_SNAPSHOTS_SNAPSHOT_EXCHANGE_H_
