#ifndef SERVER_REPLICATION_REPLICA_SPEC_H_
#define SERVER_REPLICATION_REPLICA_SPEC_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/routing_key.h"
#include "raft/types.h"

namespace quorate {

// The settings of a cache keyspace, for one partition.
struct CacheSpec {
  uint64_t share_bytes = 0;   // of the budget; 0: the keyspace is not a cache, and never will be
  bool by_frequency = false;  // LFU, not LRU
  bool only_ttl = false;
  bool is_redis = false;
  bool is_hidden = false;  // it is being filled or was dropped, so it evicts nothing

  friend bool operator==(const CacheSpec&, const CacheSpec&) = default;
};

// The configuration of one replica, derived from the cluster state.
struct ReplicaSpec {
  GroupId group;
  ReplicaId self;
  // The group's replicas and their nodes, including this one and those that a move is adding. The
  // first is the preferred leader, and campaigns at once in a new group.
  std::vector<std::pair<ReplicaId, NodeId>> members;
  // The members that were added by a move, sorted.
  std::vector<ReplicaId> joined;
  // Whether the members not in `joined` are the group's initial voters. It is false if one of those
  // has left, or this replica is not among them. A replica without a log then learns the voters
  // from the leader. A replica with a log always uses the log's.
  bool founding = true;
  // If not zero, this replica takes over the log and data of that earlier local replica, unless it
  // already has, and becomes the group's only voter (applying/take_over.h).
  ReplicaId recovered_from{};
  // If not zero, a member that is being rebuilt, and whose data must make room for that.
  ReplicaId discarded{};
  // The voters that the leader moves the group to by joint consensus, sorted.
  std::vector<ReplicaId> target_voters;
  // The voters must change, or have changed but the cluster state has not recorded it yet.
  bool moving = false;
  uint64_t keyspace_id = 0;  // 0: the meta group
  std::string keyspace;      // for messages; empty: the meta group
  uint32_t partition = 0;
  uint64_t placement_epoch = 0;
  uint32_t era = 0;
  bool lease_enabled = true;
  // Writes are acknowledged from the page caches of a majority: plain entries are not synced.
  bool buffered = false;
  // An unfinished policy change turned `buffered` off, so the log may still end in unsynced
  // entries.
  bool was_buffered = false;
  // The keyspace's routing rule. Each record stores its routing key's hash, for use by a split.
  RoutingRule routing = RoutingRule::kTag;
  // How long changes are kept: the keyspace setting `changes`, or longer for a backup or a copy.
  uint64_t changes_ms = 0;
  // A restore or a copy has filled the group, so a replica serves no read until it has all of that.
  bool needs_load = false;
  // The keyspace setting of this name.
  size_t value_bytes_max = 0;
  // An owner of a quorum partition is a single-member group, which provides its log, recovery and
  // limits (docs/decisions/0009-owners-are-groups-of-one.md). It asks the partition's
  // `other_owners` in the rollback check at start-up.
  bool owner = false;
  std::vector<std::pair<ReplicaId, NodeId>> other_owners{};
  CacheSpec cache{};
  // With regional quorums: the owners in this one's region, including itself.
  std::vector<ReplicaId> region_owners{};
  // So many of the first `members` are in better regions for a leader than this replica.
  size_t members_in_better_regions = 0;
  // The group's permanent learners, sorted. They are not `members`, even if this is one of them.
  std::vector<std::pair<ReplicaId, NodeId>> read_replicas{};

  [[nodiscard]] bool IsCache() const { return cache.share_bytes != 0; }

  // Returns the sorted voters that an empty log starts with, or none unless `founding`.
  [[nodiscard]] std::vector<ReplicaId> FirstVoters() const;

  // Returns whether `replica` is in `members`.
  [[nodiscard]] bool Names(ReplicaId replica) const;

  [[nodiscard]] bool IsReadReplica(ReplicaId replica) const;
  [[nodiscard]] std::vector<ReplicaId> ReadReplicaIds() const;

  friend bool operator==(const ReplicaSpec&, const ReplicaSpec&) = default;
};

// ReplicaMeta.loaded, once a restore has stored all its records.
inline constexpr uint64_t kAllLoaded = UINT64_MAX;

// Returns the id of an owner's single-member group. It never collides with a partition's.
[[nodiscard]] constexpr GroupId GroupOfOwner(ReplicaId owner) {
  return GroupId(uint64_t{1} << 63 | owner.value());
}

[[nodiscard]] constexpr bool IsGroupOfOwner(GroupId group) { return group.value() >> 63 != 0; }

[[nodiscard]] constexpr ReplicaId OwnerOfGroup(GroupId group) {
  return ReplicaId(group.value() & ~(uint64_t{1} << 63));
}

// Returns zero if the replica is neither a member nor a read replica.
[[nodiscard]] inline NodeId NodeOfMember(const ReplicaSpec& spec, ReplicaId replica) {
  for (const auto* const replicas : {&spec.members, &spec.read_replicas}) {
    for (const auto& [member, node] : *replicas) {
      if (member == replica) {
        return node;
      }
    }
  }
  return {};
}

}  // namespace quorate

#endif  // SERVER_REPLICATION_REPLICA_SPEC_H_
