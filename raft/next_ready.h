#ifndef RAFT_NEXT_READY_H_
#define RAFT_NEXT_READY_H_

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "raft/config.h"
#include "raft/message.h"
#include "raft/outbox.h"
#include "raft/ready.h"
#include "raft/types.h"
#include "raft/unstable_log.h"

namespace quorate::raft {

// Accumulates RaftCore's output for the next Ready. After a Ready with a snapshot, it holds back
// all disk writes until the snapshot is durable, so the driver need not order writes around the
// installation. Owned by RaftCore; same thread.
class NextReady {
 public:
  // `stored` is the hard state on disk at startup.
  explicit NextReady(const HardState& stored) : given_(stored) {}

  // ---- Pending output; ready.h describes each field.
  [[nodiscard]] Outbox& outbox() { return outbox_; }
  void SetRoleChanged() { role_changed_ = true; }
  [[nodiscard]] std::vector<ReadState>* reads() { return &reads_; }
  [[nodiscard]] std::vector<uint64_t>* reads_refused() { return &reads_refused_; }
  void WantSnapshot(ReplicaId follower) { snapshots_wanted_.push_back(follower); }
  void WantNoSnapshots() { snapshots_wanted_.clear(); }
  // Forces an fsync of the next entries, which must be as durable as those that they replace.
  void LogWasCut() { log_was_cut_ = true; }
  // Must not be called while IsInstalling().
  void Install(SnapshotMeta snapshot) { snapshot_ = std::move(snapshot); }
  // A snapshot was accepted and is not durable yet.
  [[nodiscard]] bool IsInstalling() const { return snapshot_ || installing_token_; }

  // ---- Building the Ready. `held` is the replica's current hard state.
  // A new commit index alone needs no Ready, because the replica relearns it after a crash.
  [[nodiscard]] bool HasAny(const HardState& held, const UnstableLog& log) const;
  // Fills in all but the committed entries. `disk_idle` says that all earlier Readys are durable.
  Ready Take(const HardState& held, UnstableLog* log, bool disk_idle);
  // All Readys up to this token are durable.
  void OnPersisted(uint64_t token);

 private:
  [[nodiscard]] bool MustWrite(const HardState& held) const;
  [[nodiscard]] bool MustSync(const std::vector<Entry>& entries);

  Outbox outbox_;
  std::vector<ReadState> reads_;
  std::vector<uint64_t> reads_refused_;
  std::vector<ReplicaId> snapshots_wanted_;
  bool role_changed_ = false;

  HardState given_;           // the last one handed out
  bool log_was_cut_ = false;  // since the last Ready that carries entries
  uint64_t last_token_ = 0;
  std::optional<SnapshotMeta> snapshot_;
  // The token of the Ready that carries a snapshot, until that Ready is durable.
  std::optional<uint64_t> installing_token_;
};

}  // namespace quorate::raft

#endif  // RAFT_NEXT_READY_H_
