#ifndef SERVER_REPLICATION_RAFT_GROUPS_LEADERSHIP_CONTROL_H_
#define SERVER_REPLICATION_RAFT_GROUPS_LEADERSHIP_CONTROL_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "raft/raft_node.h"
#include "server/replication/applying/deadline_queue.h"
#include "server/replication/applying/request.h"
#include "server/replication/host_context.h"
#include "server/replication/raft_groups/preferred_leader.h"
#include "server/replication/replica_spec.h"

namespace quorate {

// Returns whether the leader should hand over when it can: to a less impaired voter, or to the
// preferred leader.
[[nodiscard]] bool HasBetterLeader(const ReplicaSpec& spec, const raft::Configuration& members,
                                   const ImpairedNodes& impaired);

// Moves leadership on purpose, since elections pick an arbitrary leader. The preferred leader (the
// first member) campaigns at once in a new group. A leader hands over before its node stops, on
// request, when its data is damaged or its node impaired, and when the preferred leader is healthy
// again.
//
// The Group owns it, uses it on its thread, and passes in its RaftNode and spec.
class LeadershipControl {
 public:
  // `impaired` is the worker's.
  LeadershipControl(HostContext* context, DeadlineQueue* deadlines, const ImpairedNodes* impaired)
      : context_(context),
        deadlines_(deadlines),
        impaired_(impaired),
        preferred_(context->options.leadership_return_delay) {}

  // Claim campaigns at once. ClaimAgain retries for a while if there is still no leader, since the
  // other nodes may still be creating their replicas.
  void Claim(raft::RaftNode* node, MonotonicTime now);
  void ClaimAgain(raft::RaftNode* node, MonotonicTime now);

  // ---- Giving up leadership. These have no effect on a replica that does not lead.
  // Steps down at once, without choosing a successor. `why` is logged.
  void StepDown(const ReplicaSpec& spec, std::string_view why, raft::RaftNode* node,
                MonotonicTime now);
  // Logs and counts a step-down.
  void ReportStepDown(const ReplicaSpec& spec, std::string_view why);
  // Transfers to the voter that can take over soonest. Holds `under_way` until the transfer ends.
  void HandOver(const ReplicaSpec& spec, std::shared_ptr<void> under_way, raft::RaftNode* node,
                MonotonicTime now);
  // Transfers to the requested node. Answers once leadership has moved or the transfer has failed.
  void Transfer(std::shared_ptr<TransferRequest> request, const ReplicaSpec& spec,
                raft::RaftNode* node, MonotonicTime now);
  // Hands over if damage was found here since the last call: another replica can serve the data,
  // and send it for a rebuild. Each finding causes one attempt, so that replicas with different
  // damage do not pass leadership around forever.
  void YieldIfDamaged(const ReplicaSpec& spec, raft::RaftNode* node, MonotonicTime now);
  // Hands over to a voter on a less impaired node, or on any live one if this replica is stuck
  // without room to apply its log. `before` is as below.
  void YieldIfImpaired(const ReplicaSpec& spec, bool is_stuck, raft::RaftNode* node,
                       MonotonicTime now, absl::FunctionRef<void()> before);
  // Transfers to the preferred leader when that is due, which spreads leaders as the planner
  // intends. While that is unfit, a voter in a better region takes its place. It calls `before`
  // while this replica still accepts proposals.
  void ReturnToPreferred(const ReplicaSpec& spec, raft::RaftNode* node, MonotonicTime now,
                         absl::FunctionRef<void()> before);

  [[nodiscard]] bool IsHandingOver() const { return handing_over_ != nullptr; }
  // Notifies those waiting for a transfer, if it has ended.
  void Check(const raft::RaftNode& node);
  void OnNewSpec() { preferred_.Restart(); }
  void Stop(const Refusal& refusal);

 private:
  // Returns the least impaired other voter that is up to date. Zero: there is none, or no node is
  // impaired.
  [[nodiscard]] ReplicaId LeastImpaired(const ReplicaSpec& spec, const raft::RaftNode& node,
                                        std::span<const ReplicaId> except = {}) const;
  // The same, but only if it is less impaired than this replica.
  [[nodiscard]] ReplicaId LessImpaired(const ReplicaSpec& spec, const raft::RaftNode& node) const;
  // Returns each of those voters in turn, since they may lack room to apply their logs too. Zero
  // also while a transfer is under way.
  ReplicaId NextToTry(const ReplicaSpec& spec, const raft::RaftNode& node);
  // False: nobody can take over, or another transfer is under way.
  bool TransferToBestVoter(const ReplicaSpec& spec, raft::RaftNode* node, MonotonicTime now) const;

  HostContext* const context_;
  DeadlineQueue* const deadlines_;
  const ImpairedNodes* const impaired_;
  MonotonicTime claims_until_;
  MonotonicTime next_yield_;
  std::vector<ReplicaId> tried_;  // by NextToTry
  // The callers that wait for the current transfer.
  std::shared_ptr<void> handing_over_;
  std::shared_ptr<TransferRequest> transferring_;
  PreferredLeader preferred_;
  // At the next check, the preferred leader must have this index. Unset: that check only sets it.
  std::optional<raft::LogIndex> expected_match_;
  MonotonicTime next_fitness_check_;
  // The DamageList's counts at the last check, for the node and for this group.
  uint64_t damage_seen_on_node_ = 0;
  uint64_t damage_seen_ = 0;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_LEADERSHIP_CONTROL_H_
