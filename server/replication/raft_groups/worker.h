#ifndef SERVER_REPLICATION_RAFT_GROUPS_WORKER_H_
#define SERVER_REPLICATION_RAFT_GROUPS_WORKER_H_

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/functional/any_invocable.h"
#include "server/replication/applying/apply.h"
#include "server/replication/applying/apply_work.h"
#include "server/replication/applying/deadline_queue.h"
#include "server/replication/gate.h"
#include "server/replication/host_context.h"
#include "server/replication/raft_groups/append_budget.h"
#include "server/replication/raft_groups/expiry_schedule.h"
#include "server/replication/raft_groups/group.h"
#include "server/replication/raft_groups/missed_time.h"
#include "server/replication/raft_groups/raft_codec.h"
#include "server/replication/snapshots/snapshot_route.h"

namespace quorate {

// Runs a share of the node's groups on one event loop, in turns. A turn drains the inbox,
// dispatches it to the groups, and then collects their output into one send per peer node, one log
// write and one hand-off to the apply loop. So batches grow with the load, and no timer delays
// anything. A turn never waits for the disk or for another loop.
//
// The host and posted tasks share ownership. Enqueue, OnApplied and Close may be called from any
// thread. Everything else runs in turns on the worker's loop, inside the gate.
class Worker final : public AppliedSink, public std::enable_shared_from_this<Worker> {
 public:
  struct Persisted {
    absl::Status status;
    std::vector<TurnOutput::Persisting> shares;
  };
  // A task to run during a turn.
  using Control = absl::AnyInvocable<void(Worker&)>;
  using Input = std::variant<std::shared_ptr<WriteRequest>, std::shared_ptr<ReadRequest>,
                             std::shared_ptr<TransferRequest>, std::vector<GroupMessage>, Persisted,
                             std::vector<AppliedNotice>, Control>;

  Worker(size_t number, std::shared_ptr<HostContext> context, std::shared_ptr<Applier> applier);

  // Begins to tick.
  void Start();
  // After Close, this refuses requests and drops all other input.
  void Enqueue(Input input);
  // Queues peer messages that total `bytes`. It drops them if more than kPeerBytesMax are queued,
  // to bound memory; Raft resends what matters. Small batches, such as heartbeats and responses,
  // may exceed the limit somewhat.
  void EnqueuePeers(std::vector<GroupMessage> messages, size_t bytes);
  static constexpr size_t kPeerBytesMax = size_t{64} << 20;
  static constexpr size_t kSmallPeerBytes = size_t{256} << 10;
  // These route snapshot events to the replica that they name, if it is here (worker_snapshots.cc).
  void EnqueueSnapshotOffer(NodeId from_node, internal::v1::SnapshotMessage offer);
  void EnqueueSnapshot(ArrivedSnapshot arrived);
  void EnqueueSnapshotSent(const SnapshotRoute& route, std::optional<raft::LogIndex> index,
                           std::shared_ptr<void> log_hold);
  void OnApplied(std::vector<AppliedNotice> notices) override { Enqueue(std::move(notices)); }
  [[nodiscard]] size_t number() const override { return number_; }
  [[nodiscard]] Applier& applier() const { return *applier_; }
  // Fails every request and stops every group. No turn runs after this returns.
  void Close();

  // ---- These may only be called during a turn.
  void AddGroup(const ReplicaSpec& spec, RecoveredReplica replica);
  // Registers a replica that failed to recover, only so that it is reported.
  void AddBroken(const ReplicaSpec& spec, const absl::Status& why);
  // Reruns the rollback check after a peer's answer, which may start or quarantine replicas.
  void RecheckRollback();
  void RemoveGroup(GroupId group);
  // See Group::UpdateSpec.
  void UpdateGroup(ReplicaSpec spec);
  // Wake invokes `call` on those of `groups` that are here and still quiet in the given term.
  using WakeCall = void (Group::*)(MonotonicTime now);
  void Wake(const std::vector<QuietGroup>& groups, WakeCall call);
  void SetImpaired(ImpairedNodes nodes);
  // See Group::HandOver.
  void HandOver(const std::shared_ptr<void>& under_way);
  // Appends each replica's status and its state for the apply loop, which is null unless it runs.
  void AppendStatus(
      std::vector<std::pair<kv::v1::ReplicaStatus, std::shared_ptr<ReplicaState>>>* to) const;
  // See ReplicaHost::Inspect.
  void Inspect(const ReplicaHost::Inspector& inspector) const {
    for (const auto& [id, group] : groups_) {
      inspector(group->spec(), group->node(), group->log(), group->state()->meta());
    }
  }

 private:
  struct Broken {
    ReplicaSpec spec;
    std::string fault;
  };
  // A recovered replica that waits for the rollback check (rollback_check.h).
  struct Held {
    ReplicaSpec spec;
    RecoveredReplica replica;
  };

  // Returns false, leaving `input` intact, if the worker is closed.
  bool Push(Input& input) ABSL_EXCLUSIVE_LOCKS_REQUIRED(inbox_mutex_);
  void BeginTurn();
  void Drain();
  // Quarantines a running replica if a disk rollback affects it.
  void QuarantineIfRolledBack(Group& group);
  void OnTick();
  void MaintainOneQuietGroup();
  void ScheduleTick();
  // Returns to the normal tick rate if a group woke up between two slow ticks.
  void HastenTick();
  void Take(std::shared_ptr<WriteRequest>& request);
  void Take(std::shared_ptr<ReadRequest>& request);
  void Take(std::shared_ptr<TransferRequest>& request);
  void Take(std::vector<GroupMessage>& messages);
  void Take(Persisted& persisted);
  void Take(std::vector<AppliedNotice>& notices);
  void Take(Control& control) { control(*this); }
  // Returns null if the replica is not here or the store has failed.
  [[nodiscard]] Group* FindReplica(GroupId group, ReplicaId replica) const;
  // Returns the request's group, or refuses the request and returns null.
  Group* Admit(OpenRequest& request);
  [[nodiscard]] Group* Find(GroupId group) const;
  void MarkDirty(Group& group);
  void EndTurn();
  void Persist(TurnOutput* out);
  // Runs in every turn, and so at least once per tick.
  void ProposeExpiries();
  void Flush(Group& group, TurnOutput* out);
  // Resumes the groups that were waiting for the AppendBudget.
  void FlushHeldBack(TurnOutput* out);
  // Flushes the data store so that logs can be truncated. A node runs one such flush at a time.
  void FlushData();
  void SendAll(PeerMessages& messages);
  // See ReplicaHost::Options::watch_messages.
  void ShowToWatcher(const internal::v1::RaftMessage& message) const;
  // Makes every leader step down, and halts all groups.
  void OnPoisoned();
  void ArmDeadlineTimer();
  void OnDeadline();

  const size_t number_;
  const std::shared_ptr<HostContext> context_;
  const std::shared_ptr<Applier> applier_;
  Executor* const loop_;
  Counter& messages_sent_;
  const MonotonicTime started_ = context_->Now();
  Gate gate_;

  Mutex inbox_mutex_;
  std::vector<Input> inbox_ ABSL_GUARDED_BY(inbox_mutex_);
  size_t inbox_peer_bytes_ ABSL_GUARDED_BY(inbox_mutex_) = 0;
  MonotonicTime scheduled_at_ ABSL_GUARDED_BY(inbox_mutex_);
  bool scheduled_ ABSL_GUARDED_BY(inbox_mutex_) = false;
  bool closed_ ABSL_GUARDED_BY(inbox_mutex_) = false;

  // The members below are used only during turns.
  MonotonicTime now_;    // when this turn began
  ClockReading clocks_;  // read at the start of the latest turn
  absl::btree_map<GroupId, std::shared_ptr<Group>> groups_;
  absl::btree_map<GroupId, Broken> broken_;
  absl::btree_map<GroupId, Held> held_;
  DeadlineQueue deadlines_;
  std::optional<std::pair<MonotonicTime, TimerId>> deadline_timer_;
  std::vector<std::shared_ptr<Group>> dirty_;
  ImpairedNodes impaired_;
  MonotonicTime expects_large_values_until_;
  AppendBudget appends_;
  ExpirySchedule expiries_;
  // The groups that get ticks: all that are not quiet.
  absl::btree_map<GroupId, Group*> awake_;
  GroupId last_maintained_;  // the round-robin position among quiet groups
  bool ticks_slowly_ = false;
  TimerId tick_timer_ = 0;
  PeerMessages after_persist_;  // sent at the end of this turn
  bool poisoned_ = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_WORKER_H_
