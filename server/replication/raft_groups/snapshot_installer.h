// A replica's part in snapshots: a leader sends its data to who is too far behind for its log, and
// a follower takes it.
#ifndef SERVER_REPLICATION_RAFT_GROUPS_SNAPSHOT_INSTALLER_H_
#define SERVER_REPLICATION_RAFT_GROUPS_SNAPSHOT_INSTALLER_H_

#include <memory>

#include "raft/raft_node.h"
#include "raft/types.h"
#include "server/replication/raft_groups/turn_output.h"
#include "server/replication/snapshots/snapshot_exchange.h"
#include "server/replication/snapshots/snapshot_route.h"

namespace quorate {

// A follower's way: the stream is staged (snapshot_receiver.h) → the core judges it and, if it is
// of use, says so in a Ready → the apply loop installs the data, which is durable then → the log is
// emptied so that it begins behind it → the core answers the leader. A crash in the middle leaves
// data that is ahead of its log and marked as installed, which RecoverReplica knows; the other way
// round cannot be.
//
// Owned by Group, which asks the core; same thread.
class SnapshotInstaller {
 public:
  // `exchange`: the node's.
  explicit SnapshotInstaller(SnapshotExchange* exchange) : exchange_(exchange) {}

  // ---- The leader's side.
  void Offer(const SnapshotRoute& route, NodeId node);
  // This replica leads in the term `led`; zero: it does not. Offers of other terms are taken back.
  void OnRoleChanged(GroupId group, raft::Term led);

  // ---- The follower's side.
  // Nothing is on its way from the core to the log: another one may come.
  [[nodiscard]] bool IsFree() const { return staged_ == nullptr && log_part_ == nullptr; }
  // What the core made of one that arrived. Its sender is told.
  void Settle(ArrivedSnapshot arrived, raft::SnapshotOutcome outcome);
  // The data that the core's Ready wants installed, for the apply loop. That Ready's part for the
  // log waits until the data is there.
  [[nodiscard]] std::shared_ptr<StagedSnapshot> Install(TurnOutput log_part);
  void OnInstalled() { installed_ = true; }
  // Gives out what waited, if it need not any more.
  void Flush(TurnOutput* out);

  void Stop();

 private:
  SnapshotExchange* const exchange_;
  raft::Term offered_in_;  // zero: no offers are under way
  // Taken by the core, whose Ready is still to come.
  std::shared_ptr<StagedSnapshot> staged_;
  std::unique_ptr<TurnOutput> log_part_;
  bool installed_ = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_SNAPSHOT_INSTALLER_H_
