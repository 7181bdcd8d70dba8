#include "server/replication/raft_groups/snapshot_installer.h"

#include <iterator>
#include <utility>

#include "common/check.h"
#include "server/storage/staged_snapshot.h"

namespace quorate {

void SnapshotInstaller::Offer(const SnapshotRoute& route, NodeId node) {
  offered_in_ = route.leader_term;
  exchange_->Offer(route, node);
}

void SnapshotInstaller::OnRoleChanged(GroupId group, raft::Term led) {
  if (!offered_in_.IsZero() && offered_in_ != led) {
    offered_in_ = raft::Term();
    exchange_->Withdraw(group);
  }
}

void SnapshotInstaller::Settle(ArrivedSnapshot arrived, raft::SnapshotOutcome outcome) {
  const bool taken = outcome != raft::SnapshotOutcome::kIgnored;
  exchange_->Answer(arrived, taken, taken ? "" : "the follower cannot use the snapshot");
  if (outcome == raft::SnapshotOutcome::kInstalls) {
    staged_ = std::move(arrived.staged);
  } else {
    exchange_->Discard(std::move(arrived.staged));
  }
}

std::shared_ptr<StagedSnapshot> SnapshotInstaller::Install(TurnOutput log_part) {
  QUORATE_CHECK(staged_ != nullptr && log_part_ == nullptr)
      << "no snapshot is staged, or one is being installed";
  log_part_ = std::make_unique<TurnOutput>(std::move(log_part));
  return std::exchange(staged_, nullptr);
}

void SnapshotInstaller::Flush(TurnOutput* out) {
  if (!std::exchange(installed_, false) || log_part_ == nullptr) {
    return;
  }
  std::move(log_part_->appends.begin(), log_part_->appends.end(), std::back_inserter(out->appends));
  std::move(log_part_->persisting.begin(), log_part_->persisting.end(),
            std::back_inserter(out->persisting));
  log_part_.reset();
}

void SnapshotInstaller::Stop() {
  log_part_.reset();  // holds the group
  if (staged_ != nullptr) {
    exchange_->Discard(std::move(staged_));
  }
}

}  // namespace quorate
