// The consensus state machine behind RaftNode.
//
// Small types that do not depend on RaftCore make the decisions. RaftCore holds them as members and
// acts on their results. The message handlers (handlers.h) work through its public methods.
//
// It is one class because one event affects most parts, in an order that matters. A commit admits
// more proposals, starts reads, and may complete a membership change that removes the leader.
// Stepping down drops followers, rounds, lease and reads together. Only that ordering belongs here;
// a rule that can be computed from values belongs in one of the parts.
#ifndef RAFT_RAFT_CORE_H_
#define RAFT_RAFT_CORE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/answers.h"
#include "raft/apply_queue.h"
#include "raft/chunk_pace.h"
#include "raft/config.h"
#include "raft/configuration.h"
#include "raft/disk_lag.h"
#include "raft/election.h"
#include "raft/heartbeat_rounds.h"
#include "raft/leadership_transfer.h"
#include "raft/lives.h"
#include "raft/log_storage.h"
#include "raft/message.h"
#include "raft/next_ready.h"
#include "raft/persist_tracker.h"
#include "raft/quiescence.h"
#include "raft/raft_log.h"
#include "raft/reads.h"
#include "raft/ready.h"
#include "raft/replication.h"
#include "raft/role_state.h"
#include "raft/types.h"
#include "raft/uncommitted.h"
#include "raft/wait_clock.h"

namespace quorate::raft {

// Owned by RaftNode, whose methods it mirrors. Only one thread may use it at a time.
// Invariant: it tracks followers only while this replica leads.
class RaftCore {
 public:
  RaftCore(const RaftConfig& config, const LogStorage* storage, LogIndex applied,
           MonotonicTime now);
  RaftCore(const RaftCore&) = delete;
  RaftCore& operator=(const RaftCore&) = delete;

  // ---- RaftNode's calls, documented there.
  void Step(const Message& message, MonotonicTime now);
  void Tick(MonotonicTime now);
  void Campaign(MonotonicTime now);
  absl::StatusOr<ProposalPosition> Propose(
      std::span<const std::shared_ptr<const std::string>> chunks, MonotonicTime now);
  void ReleaseChunks();
  void SlowChunksBy(uint32_t factor) { pace_.SlowBy(factor); }
  absl::Status ReadIndex(uint64_t context, MonotonicTime now);
  void StepDown(MonotonicTime now);
  [[nodiscard]] bool quiet() const { return quiescence_.quiet(); }
  [[nodiscard]] bool awaits_leader() const {
    return role_state_.role() == Role::kFollower && election_.awaits_leader();
  }
  void Wake(MonotonicTime now);
  void SuspectLeader(MonotonicTime now);
  absl::Status TransferLeadership(ReplicaId target, MonotonicTime now);
  [[nodiscard]] ReplicaId TransferCandidate() const;
  absl::StatusOr<ProposalPosition> ProposeConfiguration(const Configuration& target,
                                                        MonotonicTime now);
  [[nodiscard]] bool HasReady() const;
  Ready TakeReady();
  void OnPersisted(uint64_t token, MonotonicTime now);
  void OnApplied(LogIndex index);
  bool CompactTo(LogIndex index);
  SnapshotOutcome InstallSnapshot(const SnapshotMeta& snapshot, ReplicaId leader, Term leader_term,
                                  MonotonicTime now);
  void ReportSnapshot(ReplicaId follower, std::optional<LogIndex> installed, MonotonicTime now);
  [[nodiscard]] std::optional<Lease> CurrentLease(MonotonicTime now) const;
  [[nodiscard]] bool HasAppliedOwnTerm() const {
    return role_state_.leads() && applies_.applied() >= term_start_;
  }
  [[nodiscard]] RaftStatus Status() const;

  // ---- State.
  [[nodiscard]] const RaftConfig& config() const { return config_; }
  [[nodiscard]] const Configuration& configuration() const { return configurations_.latest(); }
  [[nodiscard]] const ConfigurationHistory& configurations() const { return configurations_; }
  [[nodiscard]] const RoleState& role_state() const { return role_state_; }
  [[nodiscard]] bool DiskLagsBehind() const;
  void ExpectLateMessages(bool expected) { expects_late_messages_ = expected; }
  void SetRoundTrip(Duration round_trip) { election_.SetRoundTrip(round_trip); }
  [[nodiscard]] const WaitClock& clock() const { return clock_; }

  [[nodiscard]] RaftLog& log() { return log_; }
  [[nodiscard]] const RaftLog& log() const { return log_; }
  [[nodiscard]] Election& election() { return election_; }
  [[nodiscard]] Replication& replication() { return replication_; }
  [[nodiscard]] const Replication& replication() const { return replication_; }
  [[nodiscard]] HeartbeatRounds& rounds() { return rounds_; }
  [[nodiscard]] const PersistTracker& disk() const { return disk_; }
  [[nodiscard]] const ApplyQueue& applies() const { return applies_; }
  // Returns the commit index and round to send to followers now (replication.h).
  [[nodiscard]] Replication::AppendHeader CurrentAppendHeader() const;

  // ---- Operations for the handlers.
  void Send(ReplicaId to, MessageBody body) { Send(to, role_state_.term(), std::move(body)); }
  void Send(ReplicaId to, Term term, MessageBody body);
  [[nodiscard]] bool IsEligible() const {
    return configurations_.MayLead(config_.self, log_.commit());
  }
  // Returns true if this replica must withhold votes: it leads, or has promised to (election.h).
  [[nodiscard]] bool MustProtectLeader() const;
  // Follows `leader` (zero if unknown) in `term`, which must not be below the current term.
  void BecomeFollower(Term term, ReplicaId leader);
  // `transfer` marks a leadership transfer, in which voters ignore their promise to the leader.
  void StartElection(bool transfer);
  // These two change a follower's log and keep its configuration in step.
  void CutLogAfter(LogIndex previous, Term previous_term);
  void AppendFromLeader(const Entry& entry);
  // Acts on the tally: wins, loses or waits.
  void ActOnVotes();
  void Vote(ReplicaId candidate) { role_state_.Vote(candidate); }
  void WantFlush() { replication_.WantFlush(); }
  // Asks the driver to send a snapshot to a follower whose next entries are compacted.
  void WantSnapshot(ReplicaId follower, Progress* progress);
  // Commits up to the quorum's match index if that is in this term (Raft paper, section 5.4.2).
  void MaybeCommit();
  // Asks the target of a transfer to campaign once its log equals this one.
  void MaybeFinishTransfer();
  // Extends the lease and releases reads if a quorum has acknowledged a new round.
  void OnRoundsAnswered();
  // Quiesces a follower if the heartbeat offers it and the log is idle. Returns quiet().
  bool FollowIntoQuiet(const HeartbeatRequest& request);
  // Quiesces the leader once all followers are quiet.
  void MaybeGoQuiet();
  [[nodiscard]] bool IsReturning() const { return raft::IsReturning(disk_.durable()); }
  // Starts to cure a follower whose message reveals a power loss (lives.h). Returns false if the
  // message predates a known power loss and must be ignored.
  bool HandleFollowerLife(const Message& message, Progress* progress);
  void TakeCure(const Cure& cure) { role_state_.TakeCure(cure, log_.commit()); }
  // Wakes this replica only, and restarts its idle time.
  void MarkActive();

 private:
  // Handles the later term of `message`. Returns false if the message must be dropped.
  bool EnterTermOf(const Message& message);
  [[nodiscard]] bool MayCampaign() const;
  void StartPreVote();

  // ---- raft_core_leader.cc
  void BecomeLeader();
  void TickLeader();
  [[nodiscard]] bool CommittedInOwnTerm() const {
    return role_state_.leads() && log_.commit() >= term_start_;
  }
  // A follower counts as alive if it responded after this time. In a quiet group, all do.
  [[nodiscard]] MonotonicTime AliveSince() const;
  void OpenRound();
  void BroadcastHeartbeat();
  void MaybeOpenReadRound();
  void FlushAppends();
  void PaceChunks();

  // ---- raft_core_membership.cc
  void LoadConfigurations();
  // Returns true if `target` aborts this sole voter's unfinished change, and may (withdrawal.h).
  [[nodiscard]] bool IsWithdrawal(const Configuration& target) const;
  [[nodiscard]] absl::Status CheckCanChangeMembership() const;
  ProposalPosition AppendConfiguration(Configuration configuration);
  // Continues a membership change after the leader's commit index has advanced.
  void OnCommitted();
  void ResignAsRemoved();

  // ---- raft_core_quiet.cc
  [[nodiscard]] bool IsLogIdle() const;
  [[nodiscard]] bool IsGroupIdle() const;
  void WakeOnMessage(const Message& message);
  // Wakes all members, so that the leader, if there is one, sends a heartbeat.
  void AskForLeader();

  // ---- raft_core_ready.cc
  [[nodiscard]] HardState CurrentHardState() const;
  [[nodiscard]] bool HasCommittedToHandOut() const;
  void TakeCommitted(Ready* ready);
  void ReleaseMemory();

  // ---- raft_core_snapshot.cc
  [[nodiscard]] bool IsUsable(const SnapshotMeta& snapshot, Term leader_term) const;
  void AnswerSnapshot(ReplicaId leader, Term leader_term, LogIndex match);

  const RaftConfig config_;
  WaitClock clock_;

  RoleState role_state_;
  Election election_;
  Quiescence quiescence_;

  ConfigurationHistory configurations_;
  RaftLog log_;
  PersistTracker disk_;
  ApplyQueue applies_;
  // Committed entries could not be read; nothing more is handed out.
  absl::Status log_error_;
  NextReady next_;

  // ---- Leader state, which is meaningless in other roles.
  LogIndex term_start_;  // the index of this leader's first entry
  Replication replication_;
  HeartbeatRounds rounds_;
  ReadQueue reads_;
  UncommittedBytes uncommitted_;
  ChunkPace pace_;
  DiskLag disk_lag_;
  bool expects_late_messages_ = false;
  LeadershipTransfer transfer_;
};

}  // namespace quorate::raft

#endif  // RAFT_RAFT_CORE_H_
