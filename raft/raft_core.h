// The consensus state machine behind RaftNode: terms and roles, and what follows from them.
//
// What can be decided by itself is in small types that know nothing of this one; they are the
// members below, and each header says what for. RaftCore asks them and acts on what they say; what
// a message does is in the handlers (handlers.h), which act by its methods.
//
// It is one class because one event concerns nearly all parts, in an order that matters. A commit
// makes room for proposals, lets reads begin, and may end a change of configuration and with it
// this leadership; the end of a leadership takes followers, rounds, lease and reads away at once.
// Only that order belongs here: a rule that can be asked by values belongs to a part.
#ifndef RAFT_RAFT_CORE_H_
#define RAFT_RAFT_CORE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/answers.h"
#include "raft/apply_queue.h"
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

// Owned by RaftNode, whose calls it mirrors; one thread at a time.
// Invariant: followers are known only while this replica leads.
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
  absl::StatusOr<ProposalPosition> Propose(std::shared_ptr<const std::string> payload,
                                           MonotonicTime now);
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
  [[nodiscard]] RaftStatus Status() const;

  // ---- State.
  [[nodiscard]] const RaftConfig& config() const { return config_; }
  [[nodiscard]] const Configuration& configuration() const { return configurations_.latest(); }
  [[nodiscard]] const ConfigurationHistory& configurations() const { return configurations_; }
  [[nodiscard]] const RoleState& standing() const { return role_state_; }
  [[nodiscard]] bool DiskLagsBehind() const;
  [[nodiscard]] const WaitClock& clock() const { return clock_; }

  [[nodiscard]] RaftLog& log() { return log_; }
  [[nodiscard]] const RaftLog& log() const { return log_; }
  [[nodiscard]] Election& election() { return election_; }
  [[nodiscard]] Replication& replication() { return replication_; }
  [[nodiscard]] const Replication& replication() const { return replication_; }
  [[nodiscard]] HeartbeatRounds& rounds() { return rounds_; }
  [[nodiscard]] const PersistTracker& disk() const { return disk_; }
  [[nodiscard]] const ApplyQueue& applies() const { return applies_; }
  // What this leader tells followers now (replication.h).
  [[nodiscard]] Replication::News NewsNow() const;

  // ---- What handlers do.
  void Send(ReplicaId to, MessageBody body) { Send(to, role_state_.term(), std::move(body)); }
  void Send(ReplicaId to, Term term, MessageBody body);
  [[nodiscard]] bool IsEligible() const {
    return configurations_.MayLead(config_.self, log_.commit());
  }
  // Does this replica owe a leader, known or forgotten, that no rival gets its help?
  [[nodiscard]] bool MustProtectLeader() const;
  // Enters `term` (not below the present one) as a follower of `leader` (zero: unknown).
  void BecomeFollower(Term term, ReplicaId leader);
  // `transfer`: the leader asked for it, voters need not protect it.
  void StartElection(bool transfer);
  // A follower's log is cut to end with `previous`, or grows by an entry of the leader.
  void CutLogAfter(LogIndex previous, Term previous_term);
  void AppendFromLeader(const Entry& entry);
  // Acts on the tally: wins, loses or waits.
  void ActOnVotes();
  void Vote(ReplicaId candidate) { role_state_.Vote(candidate); }
  void WantFlush() { replication_.WantFlush(); }
  // What this follower needs next is compacted: the driver has to bring it the state.
  void WantSnapshot(ReplicaId follower, Progress* progress);
  // Commits what a majority has, of the own term only (Raft paper, section 5.4.2).
  void MaybeCommit();
  // Asks the target of a transfer to campaign once its log equals this one.
  void MaybeFinishTransfer();
  // Acts on newly confirmed rounds: reads, lease.
  void OnRoundsAnswered();
  // A follower goes quiet with its leader if it may, and is awake otherwise. True: it is quiet.
  bool FollowIntoQuiet(const HeartbeatRequest& request);
  // A leader goes quiet once all members did.
  void MaybeGoQuiet();
  [[nodiscard]] bool IsReturning() const { return raft::IsReturning(disk_.durable()); }
  // Notes what a message says of the life of its sender, a follower, and sees to its cure. False:
  // the message means nothing any more.
  bool KnowLife(const Message& message, Progress* progress);
  void TakeCure(const Cure& cure) { role_state_.TakeCure(cure, log_.commit()); }
  // Not quiet any more, and not soon again.
  void Rouse();

 private:
  // Of a later term. False: the message ends here.
  bool EnterTermOf(const Message& message);
  [[nodiscard]] bool MayCampaign() const;
  void StartPreVote();

  // ---- raft_core_leader.cc
  void BecomeLeader();
  void TickLeader();
  [[nodiscard]] bool CommittedInOwnTerm() const {
    return role_state_.leads() && log_.commit() >= term_start_;
  }
  // Who was heard of after that counts as alive. While the group is quiet nobody has to say
  // anything.
  [[nodiscard]] MonotonicTime AliveSince() const;
  void OpenRound();
  void BroadcastHeartbeat();
  void MaybeOpenReadRound();
  void FlushAppends();

  // ---- raft_core_membership.cc
  void LoadConfigurations();
  // `target` is the group as it was when its only voter, this replica, began to give its vote away.
  [[nodiscard]] bool TakesBackOwnVote(const Configuration& target) const;
  [[nodiscard]] absl::Status WhyNoChangeNow() const;
  ProposalPosition AppendConfiguration(Configuration configuration);
  // A leader's commit index moved: goes on with a change of configuration.
  void OnCommitted();
  void ResignAsRemoved();

  // ---- raft_core_quiet.cc
  [[nodiscard]] bool IsLogAtRest() const;
  [[nodiscard]] bool IsGroupAtRest() const;
  void RouseFor(const Message& message);
  // Wakes all members, so that a leader shows itself.
  void AskForLeader();

  // ---- raft_core_ready.cc
  [[nodiscard]] HardState HeldNow() const;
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

  // ---- Of the present leadership; means nothing in other roles.
  LogIndex term_start_;  // of its first entry
  Replication replication_;
  HeartbeatRounds rounds_;
  ReadQueue reads_;
  UncommittedBytes uncommitted_;
  DiskLag disk_lag_;
  LeadershipTransfer transfer_;
};

}  // namespace quorate::raft

#endif  // RAFT_RAFT_CORE_H_
