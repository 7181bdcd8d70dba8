// What a replica must know to exist.
#ifndef SERVER_REPLICATION_REPLICA_SPEC_H_
#define SERVER_REPLICATION_REPLICA_SPEC_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/routing_key.h"
#include "raft/types.h"

namespace quorate {

// Comes from the cluster state.
struct ReplicaSpec {
  GroupId group;
  ReplicaId self;
  // The group's replicas with their nodes, self included, those to come while a move is under way
  // too. The first one is where leadership is wanted: it campaigns at once in a group without
  // history.
  std::vector<std::pair<ReplicaId, NodeId>> members;
  // Those of `members` that came by a move, sorted.
  std::vector<ReplicaId> joined;
  // The other members are the group's first voters. False: one of those is gone, or this replica is
  // not one; without a log it then knows no voters until the leader tells. A replica with a log
  // goes by that.
  bool founding = true;
  // Takes over the log and the data of this replica of its node, which was of the group as it was,
  // and is the group's only voter; zero: does not. Nothing to do where that is done already.
  ReplicaId recovered_from{};
  // What the group's leader makes of its voters, by joint consensus; sorted. Looked at while
  // moving.
  std::vector<ReplicaId> target_voters;
  // The voters shall change, or have changed and the cluster state does not say so yet.
  bool moving = false;
  uint64_t keyspace_id = 0;  // 0: the meta group
  std::string keyspace;      // name, for people; empty: the meta group
  uint32_t partition = 0;
  uint64_t placement_epoch = 0;
  uint32_t era = 0;
  bool lease_enabled = true;
  // Writes are acknowledged from the page caches of a majority: plain entries are not synced.
  bool buffered = false;
  // It was so until a change of the policy that is still open: its log may end in such entries.
  bool was_buffered = false;
  // The keyspace's rule: each record carries its routing key's hash, which a split goes by.
  RoutingRule routing = RoutingRule::kTag;
  // The keyspace's knob `changes`; 0: off.
  uint64_t changes_ms = 0;
  // An owner of a partition of a quorum keyspace: its group has no other member, and gives it log,
  // recovery and bounds (docs/decisions/0009-owners-are-groups-of-one.md). These are the
  // partition's other owners with their nodes, whom it asks at its start what they remember of it.
  bool owner = false;
  std::vector<std::pair<ReplicaId, NodeId>> other_owners{};

  // Voters of the configuration that a log without history begins with, sorted; none: not founding.
  [[nodiscard]] std::vector<ReplicaId> FirstVoters() const;

  // Among the members.
  [[nodiscard]] bool Names(ReplicaId replica) const;

  friend bool operator==(const ReplicaSpec&, const ReplicaSpec&) = default;
};

// The group of one that an owner is; no partition has its number.
[[nodiscard]] constexpr GroupId GroupOfOwner(ReplicaId owner) {
  return GroupId(uint64_t{1} << 63 | owner.value());
}

[[nodiscard]] constexpr bool IsGroupOfOwner(GroupId group) { return group.value() >> 63 != 0; }

[[nodiscard]] constexpr ReplicaId OwnerOfGroup(GroupId group) {
  return ReplicaId(group.value() & ~(uint64_t{1} << 63));
}

}  // namespace quorate

#endif  // SERVER_REPLICATION_REPLICA_SPEC_H_
