#ifndef SERVER_REPLICATION_RAFT_GROUPS_GROUP_H_
#define SERVER_REPLICATION_RAFT_GROUPS_GROUP_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/v1/admin.pb.h"
#include "raft/raft_node.h"
#include "server/replication/applying/apply_work.h"
#include "server/replication/applying/deadline_queue.h"
#include "server/replication/applying/recovery.h"
#include "server/replication/host_context.h"
#include "server/replication/raft_groups/apply_backlog.h"
#include "server/replication/raft_groups/command_times.h"
#include "server/replication/raft_groups/expiry_pace.h"
#include "server/replication/raft_groups/group_distance.h"
#include "server/replication/raft_groups/group_publisher.h"
#include "server/replication/raft_groups/inflight_reads.h"
#include "server/replication/raft_groups/inflight_writes.h"
#include "server/replication/raft_groups/leadership_control.h"
#include "server/replication/raft_groups/lock_waiters.h"
#include "server/replication/raft_groups/log_compaction.h"
#include "server/replication/raft_groups/membership_driver.h"
#include "server/replication/raft_groups/recent_values.h"
#include "server/replication/raft_groups/sampled_entries.h"
#include "server/replication/raft_groups/snapshot_installer.h"
#include "server/replication/raft_groups/stop_counter.h"
#include "server/replication/raft_groups/turn_output.h"
#include "server/replication/raft_groups/write_pause.h"
#include "server/replication/snapshots/snapshot_route.h"

namespace quorate {

class AppendBudget;

// One replica of a Raft group. It drives a raft::RaftNode as raft/ready.h requires, and connects
// components that each handle one concern and know neither the Group nor each other.
//
// Its Worker and its pending log writes share ownership. It is used only during the worker's turns:
// calls accumulate work, and Flush emits it at the end of the turn.
//
// An accepted request stays in `deadlines` until it is answered. Any other is refused before the
// call returns.
class Group : public std::enable_shared_from_this<Group> {
 public:
  Group(HostContext* context, DeadlineQueue* deadlines, const ImpairedNodes* impaired,
        std::shared_ptr<AppliedSink> worker, ReplicaSpec spec, RecoveredReplica replica,
        MonotonicTime now);

  void Step(const raft::Message& message, MonotonicTime now);
  void Tick(MonotonicTime now);
  // Call it before the Step of an append that names this entry as sampled.
  void NoteSampled(raft::LogIndex index, MonotonicTime now) { samples_.Add(index, now); }
  void Write(std::shared_ptr<WriteRequest> request, MonotonicTime now);
  void Read(std::shared_ptr<ReadRequest> request, MonotonicTime now);
  void OnPersisted(const TurnOutput::Persisting& share, MonotonicTime now);
  void OnApplied(AppliedNotice notice, MonotonicTime now);
  // See raft::RaftNode.
  void Wake(MonotonicTime now) { node_.Wake(now); }
  void SuspectLeader(MonotonicTime now) { node_.SuspectLeader(now); }
  void InvalidateLease() {
    node_.InvalidateLease();
    publisher_.PublishLease(spec_, std::nullopt);
  }
  // A quiet group needs no Tick until another method is called.
  [[nodiscard]] bool quiet() const { return node_.quiet() && InService(); }
  // Lets the worker skip Flush after a Tick that produced no output, as most do not.
  [[nodiscard]] bool WantsFlush() const {
    return node_.HasReady() || log_compaction_.HasOutput() || backlog_.due() ||
           writes_.HasGathered() || stops_.lags();
  }
  // Publishes stats, and checks and truncates the log. Runs about once a second, less if quiet.
  void Maintain(MonotonicTime now);
  // Takes the replica out of service, unless it already is.
  void Quarantine(std::string_view why, MonotonicTime now);
  // See LeadershipControl.
  void StepDown(std::string_view why, MonotonicTime now);
  void HandOver(std::shared_ptr<void> under_way, MonotonicTime now);
  void Transfer(std::shared_ptr<TransferRequest> request, MonotonicTime now);
  // See ExpirySchedule and group_times.cc. After Expire, the request is no longer due.
  [[nodiscard]] std::optional<ExpiryRequest> NextExpiryRequest(MonotonicTime now) const;
  void Expire(MonotonicTime now);
  // Gives the same replica a newer placement: its peers' nodes and the target membership.
  void UpdateSpec(ReplicaSpec spec);
  // Call it when the worker's ImpairedNodes have changed.
  void OnImpairedChanged(MonotonicTime now);
  // Returns whether a snapshot from the leader of that term is acceptable (see SnapshotInstaller).
  [[nodiscard]] bool TakesSnapshot(raft::Term leader_term) const;
  void OnSnapshotArrived(ArrivedSnapshot arrived, MonotonicTime now);
  // `index` is the applied index of the snapshot sent, or unset if the transfer was abandoned.
  void OnSnapshotSent(const SnapshotRoute& route, std::optional<raft::LogIndex> index,
                      MonotonicTime now);
  void Flush(MonotonicTime now, TurnOutput* out);
  // The worker calls these before and after each Flush, to apply and then update the budget.
  void AllowAppends(const AppendBudget& budget);
  void ReportInflight(AppendBudget* budget) const;
  // Fails all requests and withdraws the published state. Nothing may be called afterwards.
  void Stop(const Refusal& refusal);

  [[nodiscard]] kv::v1::ReplicaStatus Status() const;
  [[nodiscard]] const ReplicaSpec& spec() const { return spec_; }
  [[nodiscard]] bool IsLeader() const { return node_.role() == raft::Role::kLeader; }
  [[nodiscard]] const std::shared_ptr<ReplicaState>& state() const { return state_; }
  [[nodiscard]] bool stopped() const { return stopped_; }
  [[nodiscard]] const raft::RaftNode& node() const { return node_; }
  [[nodiscard]] const raft::LogStorage& log() const { return *log_; }

  // Whether the worker will flush this group in this turn.
  bool dirty = false;
  // Whether the worker ticks this group.
  bool awake = false;

 private:
  [[nodiscard]] bool InService() const { return fault_.empty() && !stopped_; }
  [[nodiscard]] NodeId NodeOf(ReplicaId replica) const { return NodeOfMember(spec_, replica); }
  // Returns whether work outside the Raft core still needs ticks to progress.
  [[nodiscard]] bool MustStayAwake() const;
  // These keep the disk from filling (group_space.cc).
  void TruncateLog(raft::RaftStatus status, MonotonicTime now);
  [[nodiscard]] bool IsStuck(MonotonicTime now) const;
  void CountUnapplied();
  void CountRecentValues(WriteRequest& write, MonotonicTime now);
  [[nodiscard]] bool IsExhausted(NodeId node) const;
  [[nodiscard]] bool TakeSpace(const raft::Message& message) const;
  [[nodiscard]] std::optional<Refusal> TakeSpace(const WriteRequest& write) const;
  [[nodiscard]] std::optional<Refusal> WhyNoMajorityFor(const DiskNeed& need,
                                                        bool expects_space = false) const;
  void SetFault(std::string fault, bool damaged, MonotonicTime now);
  void OnRoleChanged();

  // These return why a request cannot be served here now, or nullopt if it can.
  [[nodiscard]] std::optional<Refusal> WhyNotServed() const;
  [[nodiscard]] std::optional<Refusal> WhyNotWritten(const WriteRequest& write) const;
  void ReadApplied(std::shared_ptr<ReadRequest> request);
  // Makes `blocked` wait, and starts again the requests whose locks are gone (group_locks.cc).
  void AwaitLocks(std::vector<BlockedRequest> blocked, MonotonicTime now);

  // Stamps the command and proposes it (group_times.cc).
  [[nodiscard]] absl::StatusOr<raft::LogIndex> Propose(WriteRequest& request, MonotonicTime now);
  // Calls Propose, then proposes the ExpireCommands that the write triggers (ExpiryPace).
  absl::StatusOr<raft::LogIndex> ProposeWrite(WriteRequest& request, MonotonicTime now);
  // Proposes the gathered writes as one entry, or refuses them.
  void ProposeGathered(MonotonicTime now);
  [[nodiscard]] absl::StatusOr<raft::LogIndex> ProposeExpire(uint32_t rows, MonotonicTime now);
  // Logs the group time before a transfer, since the target may have started after the last
  // command.
  void LogTime(MonotonicTime now);
  void AgeChangesIfSpaceIsShort(MonotonicTime now);
  void NoteReceived(const raft::Ready& ready, MonotonicTime now);

  // Parts of Flush.
  void StartReadRound(MonotonicTime now);
  void Emit(raft::Ready ready, MonotonicTime now, TurnOutput* out);
  void EmitSnapshot(raft::Ready& ready, TurnOutput* out);
  void EmitLogPart(raft::Ready& ready, TurnOutput* out);
  [[nodiscard]] bool IsBacklogAwaited() const;
  void EmitBacklog(MonotonicTime now, TurnOutput* out);
  void TakeConfirmedReads(const raft::Ready& ready);
  void EmitReads(MonotonicTime now, TurnOutput* out);

  // These publish the replica's state (group_status.cc).
  void PublishStats(const raft::RaftStatus& raft);
  void PublishQuiet(MonotonicTime now);
  void PublishForReads(MonotonicTime now);

  HostContext* const context_;
  const ImpairedNodes* const impaired_;
  const std::shared_ptr<AppliedSink> worker_;
  ReplicaSpec spec_;
  const std::shared_ptr<GroupLog> log_;
  const std::shared_ptr<ReplicaState> state_;  // for the apply loop; not touched here
  GroupSlot* const slot_;
  const NodeId self_node_;
  GroupPublisher publisher_;
  raft::RaftNode node_;

  bool stopped_ = false;
  std::string fault_;
  // The index of the last FenceCommand or CopyCommand, until it goes to the log writer. It is
  // always synced, since it must survive a power loss even if the data does not.
  std::optional<raft::LogIndex> fence_index_;
  int ticks_ = 0;
  MonotonicTime leader_heard_;
  int cleanup_entries_ = 0;  // entries of AgeChangesIfSpaceIsShort since changes were kept
  mutable MonotonicTime frees_space_until_{};  // the space of recent Redis pops is back by then

  CommandTimes times_;
  StopCounter stops_{context_, &spec_, &node_};
  ExpiryPace expiry_;
  InflightWrites writes_;
  InflightReads reads_;
  LockWaiters lock_waiters_;
  WritePause pause_;
  LeadershipControl leadership_;
  GroupDistance distance_;
  MembershipDriver membership_;
  SnapshotInstaller snapshots_;
  LogCompaction log_compaction_;
  ApplyBacklog backlog_;
  SampledEntries samples_;
  // The last entry that went to the apply loop.
  raft::LogIndex handed_over_;
  raft::LogIndex applied_ = handed_over_;
  DiskSpace::Unapplied unapplied_;
  RecentValues recent_values_{context_, spec_.group};
  std::optional<MonotonicTime> awaits_space_;    // since when; see AppliedNotice::awaits_space
  std::optional<raft::LogIndex> before_chunks_;  // see ReplicaState::IndexBeforeChunks
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_GROUP_H_
