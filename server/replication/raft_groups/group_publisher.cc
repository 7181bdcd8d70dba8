#include "server/replication/raft_groups/group_publisher.h"

#include <algorithm>
#include <utility>

#include "server/replication/raft_groups/raft_codec.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

// Fills in whom the replica asks to confirm a read, if it can do that without its worker.
void AddQuorum(const ReplicaSpec& spec, const raft::RaftNode& node, NodeId self_node,
               Standing* standing) {
  const raft::Configuration& configuration = node.configuration();
  const size_t needed = configuration.voters.size() / 2;
  // A cache's leader must see the reads, to know what to evict.
  const bool follows = node.role() == raft::Role::kFollower && needed == 1 && !spec.IsCache();
  if (!(standing->leads || follows) || spec.group.IsZero() || !configuration.outgoing.empty() ||
      !std::ranges::contains(configuration.voters, spec.self)) {
    return;
  }
  for (const ReplicaId voter : configuration.voters) {
    const NodeId voters_node = NodeOfMember(spec, voter);
    if (voters_node != self_node && !voters_node.IsZero() &&
        (standing->leads || voter == node.leader())) {
      standing->asked.emplace_back(voter, voters_node);
    }
  }
  // Each node prefers the next higher one, which spreads the questions.
  std::ranges::sort(standing->asked, {}, [self_node](const auto& each) {
    return std::pair(each.second < self_node, each.second);
  });
  if (standing->asked.size() >= needed) {
    standing->needed = needed;
  }
}

}  // namespace

void GroupPublisher::PublishRole(raft::Role role, raft::Term term) {
  slot_->stats.role.store(RoleOf(role), std::memory_order_relaxed);
  slot_->led_term = role == raft::Role::kLeader ? term.value() : 0;
  // A candidate of one voter is leader before anybody sees it, so elections are known by their
  // term.
  const bool elects = role == raft::Role::kCandidate || role == raft::Role::kLeader;
  if (role == raft::Role::kPreCandidate) {
    context_->metrics.prevotes_started.Add();
  } else if (elects && std::exchange(counted_term_, term) != term) {
    context_->metrics.elections_started.Add();
  }
}

void GroupPublisher::PublishLeader(NodeId node, raft::Term term) {
  if (slot_->leader_node.exchange(node, std::memory_order_relaxed) == node) {
    return;
  }
  LogDebug("replica/leader", {{"group", slot_->group.value()},
                              {"term", term.value()},
                              {"leader", node.value()},
                              {"self", self_node_.value()}});
  context_->metrics.leader_changes.Add();
}

void GroupPublisher::PublishLease(const ReplicaSpec& spec,
                                  const std::optional<raft::Lease>& lease) {
  if (lease) {
    slot_->lease.Publish(spec.self, spec.placement_epoch, lease->expires);
  } else {
    slot_->lease.Withdraw();
  }
}

void GroupPublisher::PublishForReads(const ReplicaSpec& spec, const raft::RaftNode& node,
                                     Fitness fitness, MonotonicTime now) {
  slot_->misses_stop.store(fitness.misses_stop, std::memory_order_release);  // before reads begin
  const bool serves = fitness.is_in_service && !fitness.holds_reads;
  PublishLease(spec, serves ? node.CurrentLease(now) : std::nullopt);
  if (!fitness.is_in_service) {
    slot_->standing = standing_ = nullptr;
    return;
  }
  Standing standing{.replica = spec.self,
                    .term = node.term(),
                    .leads = node.HasAppliedOwnTerm() && !fitness.holds_reads,
                    .uses_lease = spec.lease_enabled};
  if (standing.leads || !fitness.is_impaired) {
    AddQuorum(spec, node, self_node_, &standing);
  }
  if (standing_ == nullptr || *standing_ != standing) {
    slot_->standing = standing_ = std::make_shared<const Standing>(std::move(standing));
  }
}

void GroupPublisher::PublishQuarantined() {
  slot_->stats.quarantined.store(true, std::memory_order_relaxed);
}

void GroupPublisher::PublishStats(const raft::RaftStatus& raft, const Held& held) {
  const auto behind = [](raft::LogIndex ahead, raft::LogIndex index) {
    return ahead > index ? ahead.value() - index.value() : 0;
  };
  uint64_t follower_lag = 0;
  for (const raft::FollowerProgress& follower : raft.followers) {
    follower_lag = std::max(follower_lag, behind(raft.last_index, follower.match));
  }
  GroupStats& stats = slot_->stats;
  if (stats.returning.exchange(raft.returning) != raft.returning) {
    raft.returning ? ++context_->starting : --context_->starting;
  }
  stats.term.store(raft.hard_state.term.value(), std::memory_order_relaxed);
  stats.apply_lag.store(behind(raft.commit, raft.applied), std::memory_order_relaxed);
  stats.commit_lag.store(behind(raft.last_index, raft.commit), std::memory_order_relaxed);
  stats.follower_lag.store(follower_lag, std::memory_order_relaxed);
  stats.log_bytes.store(held.log_bytes, std::memory_order_relaxed);
  stats.open_writes.store(held.open_writes, std::memory_order_relaxed);
  stats.open_reads.store(held.open_reads, std::memory_order_relaxed);
}

void GroupPublisher::List(raft::Term term, NodeId leader_node, std::vector<NodeId> member_nodes) {
  Unlist();
  listed_ = Listed{.group = {slot_->group, term.value()},
                   .leader_node = leader_node,
                   .member_nodes = std::move(member_nodes)};
  for (const NodeId node : listed_->member_nodes) {
    context_->led_quietly.Add(node, listed_->group);
  }
  if (!leader_node.IsZero()) {
    context_->followed_quietly.Add(leader_node, listed_->group);
  }
}

void GroupPublisher::Unlist() {
  if (!listed_) {
    return;
  }
  for (const NodeId node : listed_->member_nodes) {
    context_->led_quietly.Remove(node, listed_->group);
  }
  context_->followed_quietly.Remove(listed_->leader_node, listed_->group);
  listed_.reset();
}

void GroupPublisher::PublishQuiet(bool quiet) {
  slot_->stats.quiet.store(quiet, std::memory_order_relaxed);
}

void GroupPublisher::Withdraw() {
  Unlist();
  PublishQuiet(false);
  slot_->lease.Withdraw();
  slot_->standing = standing_ = nullptr;
  slot_->leader_node.store(NodeId(), std::memory_order_relaxed);
  slot_->led_term = 0;
  slot_->stats.role.store(kv::v1::REPLICA_ROLE_UNSPECIFIED, std::memory_order_relaxed);
  slot_->stats.quarantined.store(false, std::memory_order_relaxed);
  if (slot_->stats.returning.exchange(false)) {
    --context_->starting;
  }
}

}  // namespace quorate
