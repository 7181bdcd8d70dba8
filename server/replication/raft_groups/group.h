// One replica of one group on its worker.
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
#include "server/replication/raft_groups/group_publisher.h"
#include "server/replication/raft_groups/inflight_reads.h"
#include "server/replication/raft_groups/inflight_writes.h"
#include "server/replication/raft_groups/leadership_control.h"
#include "server/replication/raft_groups/log_compaction.h"
#include "server/replication/raft_groups/membership_driver.h"
#include "server/replication/raft_groups/snapshot_installer.h"
#include "server/replication/raft_groups/turn_output.h"
#include "server/replication/snapshots/snapshot_route.h"

namespace quorate {

class AppendBudget;

// Drives a raft::RaftNode as raft/ready.h demands, and is what its parts have in common: each holds
// the state of one idea, and knows neither the group nor another part.
//
// Owned by its Worker (and by its part in log writes under way); touched on the worker's loop only,
// in the worker's turns: calls gather work, Flush at the end of the turn takes it out.
//
// A request that a call accepts is in `deadlines` until it is answered; one that it does not accept
// is refused before the call returns.
class Group : public std::enable_shared_from_this<Group> {
 public:
  Group(HostContext* context, DeadlineQueue* deadlines, std::shared_ptr<AppliedSink> worker,
        ReplicaSpec spec, RecoveredReplica replica, MonotonicTime now);

  void Step(const raft::Message& message, MonotonicTime now);
  void Tick(MonotonicTime now);
  void Write(std::shared_ptr<WriteRequest> request, MonotonicTime now);
  void Read(std::shared_ptr<ReadRequest> request, MonotonicTime now);
  void OnPersisted(const TurnOutput::Persisting& share, MonotonicTime now);
  void OnApplied(AppliedNotice notice, MonotonicTime now);
  // See raft::RaftNode.
  void Wake(MonotonicTime now) { node_.Wake(now); }
  void SuspectLeader(MonotonicTime now) { node_.SuspectLeader(now); }
  void ForgetTimes() {
    node_.ForgetTimes();
    publisher_.ShowLease(spec_, std::nullopt);
  }
  // Needs no Tick until something else is called.
  [[nodiscard]] bool quiet() const { return node_.quiet() && InService(); }
  // A Tick that leaves nothing behind needs no Flush: most of them, and there is one for each group
  // that is awake.
  [[nodiscard]] bool WantsFlush() const {
    return node_.HasReady() || log_compaction_.HasNews() || backlog_.due();
  }
  // Checks and figures, about once a second, or less often while the group is quiet.
  void LookAfter(MonotonicTime now);
  // Takes no part in the group any more; nothing if it does not anyway.
  void Quarantine(std::string_view why, MonotonicTime now);
  // See LeadershipControl.
  void LeaveOffice(std::string_view why, MonotonicTime now);
  void HandOver(std::shared_ptr<void> under_way, MonotonicTime now);
  void Transfer(std::shared_ptr<TransferRequest> request, MonotonicTime now);
  // See ExpirySchedule (group_times.cc). After Expire the wish is not due any more.
  [[nodiscard]] std::optional<ExpiryRequest> WishToExpire(MonotonicTime now) const;
  void Expire(MonotonicTime now);
  // The same replica under a newer placement: where its peers are, and what its group shall become.
  void UpdateSpec(ReplicaSpec spec);
  // Snapshots: see SnapshotInstaller. An offer of the leader of that term is welcome.
  [[nodiscard]] bool TakesSnapshot(raft::Term leader_term) const;
  void OnSnapshotArrived(ArrivedSnapshot arrived, MonotonicTime now);
  // To a follower: with the index that its data is as of, or nothing when it was given up.
  void OnSnapshotSent(const SnapshotRoute& route, std::optional<raft::LogIndex> index,
                      MonotonicTime now);
  void Flush(MonotonicTime now, TurnOutput* out);
  // Around each Flush: how much of the log others may be sent, and what is under way to them then.
  void AllowAppends(const AppendBudget& budget);
  void TellUnderWay(AppendBudget* budget) const;
  // Ends all requests and withdraws all that was published. Nothing may be called after it.
  void Stop(const Refusal& refusal);

  [[nodiscard]] kv::v1::ReplicaStatus Status() const;
  [[nodiscard]] const ReplicaSpec& spec() const { return spec_; }
  [[nodiscard]] const std::shared_ptr<ReplicaState>& state() const { return state_; }
  [[nodiscard]] bool stopped() const { return stopped_; }
  [[nodiscard]] const raft::RaftNode& node() const { return node_; }
  [[nodiscard]] const raft::LogStorage& log() const { return *log_; }

  // In the worker's list for this turn's Flush.
  bool dirty = false;
  // In the worker's list of groups to tick.
  bool awake = false;

 private:
  [[nodiscard]] bool IsLeader() const { return node_.role() == raft::Role::kLeader; }
  [[nodiscard]] bool InService() const { return fault_.empty() && !stopped_; }
  [[nodiscard]] NodeId NodeOf(ReplicaId replica) const;
  // Work of this replica that the core knows nothing of, and that only ticks bring on.
  [[nodiscard]] bool MustStayAwake() const;
  void TruncateLog(const raft::RaftStatus& status, MonotonicTime now);
  void SetFault(std::string fault, bool damaged, MonotonicTime now);
  void OnRoleChanged();

  // Why a request cannot be served here now; nothing when it can.
  [[nodiscard]] std::optional<Refusal> WhyNotServed() const;
  [[nodiscard]] std::optional<Refusal> WhyNotWritten() const;
  [[nodiscard]] std::optional<Refusal> WhyNoMoreReads() const;
  void ReadApplied(std::shared_ptr<ReadRequest> request);

  // The group's time (group_times.cc).
  [[nodiscard]] absl::StatusOr<raft::LogIndex> Propose(WriteRequest& request, MonotonicTime now);
  // The same, and then the expiry that it pays for (ExpiryPace).
  absl::StatusOr<raft::LogIndex> ProposeWrite(WriteRequest& request, MonotonicTime now);
  [[nodiscard]] absl::StatusOr<raft::LogIndex> ProposeExpire(uint32_t rows, MonotonicTime now);
  // Before the office goes to a replica that may have started since the last command.
  void LogTime(MonotonicTime now);
  void NoteReceived(const raft::Ready& ready, MonotonicTime now);

  // Parts of Flush.
  void StartReadRound(MonotonicTime now);
  void Emit(raft::Ready ready, MonotonicTime now, TurnOutput* out);
  void OfferSnapshots(const std::vector<ReplicaId>& followers, MonotonicTime now);
  void EmitSnapshot(raft::Ready& ready, TurnOutput* out);
  void EmitLogPart(raft::Ready& ready, TurnOutput* out);
  [[nodiscard]] bool IsBacklogAwaited() const;
  void EmitBacklog(MonotonicTime now, TurnOutput* out);
  void TakeConfirmedReads(const raft::Ready& ready);
  void EmitReads(MonotonicTime now, TurnOutput* out);

  // What others see (group_status.cc).
  void ShowFigures(const raft::RaftStatus& raft);
  void ShowQuiet(MonotonicTime now);

  HostContext* const context_;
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
  // The last FenceCommand, until it is handed on: an owner keeps its promises through a loss of
  // power, whatever becomes of the data.
  std::optional<raft::LogIndex> promised_at_;
  int ticks_ = 0;

  CommandTimes times_;
  ExpiryPace expiry_;
  InflightWrites writes_;
  InflightReads reads_;
  LeadershipControl leadership_;
  MembershipDriver membership_;
  SnapshotInstaller snapshots_;
  LogCompaction log_compaction_;
  ApplyBacklog backlog_;
  // The last entry that went to the apply loop.
  raft::LogIndex handed_over_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_GROUP_H_
