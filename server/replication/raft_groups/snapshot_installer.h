#ifndef SERVER_REPLICATION_RAFT_GROUPS_SNAPSHOT_INSTALLER_H_
#define SERVER_REPLICATION_RAFT_GROUPS_SNAPSHOT_INSTALLER_H_

#include <memory>

#include "raft/raft_node.h"
#include "raft/types.h"
#include "server/replication/raft_groups/turn_output.h"
#include "server/replication/snapshots/snapshot_exchange.h"
#include "server/replication/snapshots/snapshot_route.h"

namespace quorate {

// Tracks one replica's snapshots, which a leader sends to followers that its log no longer covers.
//
// On a follower, the stream is first staged (snapshot_receiver.h). If the Raft core accepts it in a
// Ready, the apply loop installs the data durably. Then the log is reset to start after the
// snapshot, and the core answers the leader. A crash in between leaves data that is ahead of the
// log and marked as installed, which RecoverReplica handles. The log is never reset first.
//
// The Group owns it, uses it on its thread, and makes the Raft calls.
class SnapshotInstaller {
 public:
  explicit SnapshotInstaller(SnapshotExchange* exchange) : exchange_(exchange) {}

  // ---- The leader's side.
  void Offer(const SnapshotRoute& route, NodeId node);
  // `led` is the term in which this replica leads, or zero. Withdraws offers from other terms.
  void OnRoleChanged(GroupId group, raft::Term led);

  // ---- The follower's side.
  // Returns whether no snapshot is being installed, so that another may be accepted.
  [[nodiscard]] bool IsFree() const { return staged_ == nullptr && log_part_ == nullptr; }
  // Keeps or discards a received snapshot as the Raft core decided, and notifies the sender.
  void Settle(ArrivedSnapshot arrived, raft::SnapshotOutcome outcome);
  // Returns the staged snapshot for the apply loop. Holds back `log_part`, the log write of the
  // same Ready, until the data is installed.
  [[nodiscard]] std::shared_ptr<StagedSnapshot> Install(TurnOutput log_part);
  void OnInstalled() { installed_ = true; }
  // Emits the held log write once the data is installed.
  void Flush(TurnOutput* out);

  void Stop();

 private:
  SnapshotExchange* const exchange_;
  raft::Term offered_in_;  // zero: no offers are under way
  // The snapshot that the core has accepted, until its Ready arrives.
  std::shared_ptr<StagedSnapshot> staged_;
  std::unique_ptr<TurnOutput> log_part_;
  bool installed_ = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_SNAPSHOT_INSTALLER_H_
