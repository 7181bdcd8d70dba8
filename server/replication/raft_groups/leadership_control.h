// Who leads a group where that is no matter of elections.
#ifndef SERVER_REPLICATION_RAFT_GROUPS_LEADERSHIP_CONTROL_H_
#define SERVER_REPLICATION_RAFT_GROUPS_LEADERSHIP_CONTROL_H_

#include <cstdint>
#include <memory>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "raft/raft_node.h"
#include "server/replication/applying/deadline_queue.h"
#include "server/replication/applying/request.h"
#include "server/replication/host_context.h"
#include "server/replication/raft_groups/preferred_leader.h"
#include "server/replication/replica_spec.h"

namespace quorate {

// Elections find a leader, not the wanted one. So a new group's first member claims the office, and
// a leader leaves it before its node stops, when somebody asks for another one, when its own data
// is damaged, and when the first member can lead again. It knows who waits for that.
//
// Owned by Group, and is handed its node and its spec; same thread.
class LeadershipControl {
 public:
  LeadershipControl(HostContext* context, DeadlineQueue* deadlines)
      : context_(context),
        deadlines_(deadlines),
        return_(context->options.leadership_return_delay) {}

  // ---- Taking it.
  // Campaigns at once; ClaimAgain does so again and again for a while where nobody leads, since the
  // others may still be making their replicas.
  void Claim(raft::RaftNode* node, MonotonicTime now);
  void ClaimAgain(raft::RaftNode* node, MonotonicTime now);

  // ---- Leaving it. None has an effect where this replica does not lead.
  // At once, whoever comes next. `why` is for people.
  void Leave(const ReplicaSpec& spec, std::string_view why, raft::RaftNode* node,
             MonotonicTime now);
  // It was left.
  void TellLeft(const ReplicaSpec& spec, std::string_view why);
  // To the voter that can take over soonest. `under_way` is held until that leads, or will not.
  void HandOver(std::shared_ptr<void> under_way, raft::RaftNode* node, MonotonicTime now);
  // To the node that is asked for. Answers when another leads, or the transfer has failed.
  void Transfer(std::shared_ptr<TransferRequest> request, const ReplicaSpec& spec,
                raft::RaftNode* node, MonotonicTime now);
  // Where damage was met here since the last look: another has what this replica cannot read, and
  // can send it to one that is rebuilt. Each time once, so that replicas that are damaged in
  // different places do not hand leadership around for nothing.
  void YieldIfDamaged(const ReplicaSpec& spec, raft::RaftNode* node, MonotonicTime now);
  // To the first member: it leads where the planner wants it, which spreads leaders over nodes.
  // `before` is called while this one still takes proposals.
  void Return(const ReplicaSpec& spec, raft::RaftNode* node, MonotonicTime now,
              absl::FunctionRef<void()> before);

  [[nodiscard]] bool IsHandingOver() const { return handing_over_ != nullptr; }
  // Tells who waits for a transfer, if that is over.
  void Check(const raft::RaftNode& node);
  // The members may be others now.
  void OnNewSpec() { return_.Restart(); }
  void Stop(const Refusal& refusal);

 private:
  HostContext* const context_;
  DeadlineQueue* const deadlines_;
  MonotonicTime claims_until_;
  // Wait for the transfer under way, which they have begun.
  std::shared_ptr<void> handing_over_;
  std::shared_ptr<TransferRequest> transferring_;
  PreferredLeader return_;
  // How often damage had been met at the last look: on the node, and in the group.
  uint64_t damage_seen_on_node_ = 0;
  uint64_t damage_seen_ = 0;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_LEADERSHIP_CONTROL_H_
