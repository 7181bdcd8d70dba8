#include "server/cluster/gossip/redis_leader_gossip.h"

#include <algorithm>

#include "proto/keyspace_settings.h"

namespace quorate {

void RedisLeaderGossip::Announce(const ClusterView& view, internal::v1::NodeHeartbeat* heartbeat) {
  for (const kv::v1::Keyspace& keyspace : view.state().keyspaces()) {
    // The partitions of a hidden keyspace are not claimed. Otherwise a node that has seen a cutover
    // could redirect clients to this one, which has not, and would send them back.
    if (!IsRedis(keyspace.policy()) || view.keyspace(keyspace.name()) != &keyspace) {
      continue;
    }
    for (const kv::v1::PartitionPlacement& partition : keyspace.partitions()) {
      const uint64_t term = host_->LedTerm(GroupId(partition.group_id()));
      if (term != 0 && heartbeat->redis_groups_size() < kClaimsMax) {
        internal::v1::QuietGroup* const claim = heartbeat->add_redis_groups();
        claim->set_group_id(partition.group_id());
        claim->set_term(term);
      }
    }
  }
  OnHeartbeat(view.self(), *heartbeat);
  const MonotonicTime now = clock_->Now();
  const MutexLock lock(&mutex_);
  self_ = view.self();
  std::erase_if(claims_, [now](const auto& each) { return each.second.expires < now; });
}

void RedisLeaderGossip::OnHeartbeat(NodeId sender, const internal::v1::NodeHeartbeat& heartbeat) {
  const MonotonicTime now = clock_->Now();
  const MutexLock lock(&mutex_);
  for (int i = 0; i < std::min(heartbeat.redis_groups_size(), kClaimsMax); ++i) {
    const internal::v1::QuietGroup& heard = heartbeat.redis_groups(i);
    Claim& claim = claims_[GroupId(heard.group_id())];
    if (heard.term() >= claim.term || claim.expires < now) {
      claim = {.node = sender, .term = heard.term(), .expires = now + lifetime_};
    }
  }
}

NodeId RedisLeaderGossip::LeaderOf(GroupId group) const {
  const uint64_t own_term = host_->LedTerm(group);
  const MonotonicTime now = clock_->Now();
  const MutexLock lock(&mutex_);
  const auto found = claims_.find(group);
  if (found == claims_.end() || found->second.expires < now) {
    return NodeId();
  }
  // A new leader must not send clients to its predecessor, which may be gone.
  return own_term > found->second.term ? self_ : found->second.node;
}

}  // namespace quorate
