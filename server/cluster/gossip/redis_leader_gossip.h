#ifndef SERVER_CLUSTER_GOSSIP_REDIS_LEADER_GOSSIP_H_
#define SERVER_CLUSTER_GOSSIP_REDIS_LEADER_GOSSIP_H_

#include <cstdint>
#include <map>

#include "common/mutex.h"
#include "internal/v1/peer.pb.h"
#include "server/cluster/state/cluster_view.h"
#include "server/replication/replica_host.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Tells every node who leads the partitions of Redis keyspaces. Leaders claim them in each node
// heartbeat. A claim stands until it expires or a higher term replaces it, even at a node that has
// stepped down. So a client that follows redirects meets rising terms, and cannot go in a circle.
// It is only a hint. Membership owns it, and it is thread-safe.
class RedisLeaderGossip {
 public:
  // A heartbeat has at most this many claims, of about 8 bytes each.
  static constexpr int kClaimsMax = 4096;

  // The pointers must outlive this object.
  RedisLeaderGossip(const Clock* clock, const ReplicaHost* host, Duration lifetime)
      : clock_(clock), host_(host), lifetime_(lifetime) {}

  // Adds this node's claims to its next heartbeat.
  void Announce(const ClusterView& view, internal::v1::NodeHeartbeat* heartbeat);
  void OnHeartbeat(NodeId sender, const internal::v1::NodeHeartbeat& heartbeat);
  // Returns zero if no claim stands.
  [[nodiscard]] NodeId LeaderOf(GroupId group) const;

 private:
  struct Claim {
    NodeId node{};
    uint64_t term = 0;
    MonotonicTime expires{};
  };

  const Clock* const clock_;
  const ReplicaHost* const host_;
  const Duration lifetime_;
  mutable Mutex mutex_;
  NodeId self_ ABSL_GUARDED_BY(mutex_){};
  std::map<GroupId, Claim> claims_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_GOSSIP_REDIS_LEADER_GOSSIP_H_
