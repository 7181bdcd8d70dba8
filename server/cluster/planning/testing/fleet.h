// A cluster without nodes: its state, and as much of nodes and groups as decides what becomes of
// it.
//
// When a move of replicas can end is played as it is, in the large:
//
//   Raft groups, and the meta group   Their log says who votes, not the cluster state. The leader
//       makes newcomers learners, and once these are there and have caught up they take over in one
//       joint change (next_membership.h, raft/membership_rules.h). That takes a majority of those
//       who vote and one of those who will, and somebody whole to copy from. The joint change is
//       one step here: no node is lost in the middle of it. The cluster state may hear of it later,
//       and until then a move can be cancelled.
//   quorum partitions   The new owner fetches what it lacks from N-W+1 former owners whose data can
//       be read, and max(N-W, N-R)+1 of them refuse who goes by the old placement; one that is
//       quarantined can do that, too. Nobody waits for a node that was removed, and one that takes
//       its old place again has nothing to fetch (owner_stream.h).
//
// A node deletes replicas that the state places there no more, and a damaged Raft replica as soon
// as it is to be rebuilt (replica_specs.cc).
#ifndef SERVER_CLUSTER_PLANNING_TESTING_FLEET_H_
#define SERVER_CLUSTER_PLANNING_TESTING_FLEET_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"
#include "server/cluster/planning/reconciler.h"
#include "server/cluster/planning/testing/fleet_disks.h"

namespace quorate::fakes {

enum class NodeLife : uint8_t {
  kUp,
  kSilent,  // for seconds, as when it restarts
  kGone,    // for longer than anybody waits
  kFailed,  // it is heard, but a store has failed: its replicas take no part
};

// Which groups get on with their moves.
enum class GroupsGo : uint8_t {
  kAll,
  kEven,  // those with even numbers
  kOdd,
  kUntold,  // all, but the cluster state does not hear of it
  kNone,
};

// One group's part of the state.
struct FleetGroup {
  const kv::v1::Keyspace* keyspace = nullptr;  // null: the meta group
  kv::v1::PartitionPlacement placement{};
};

// The meta group always has a majority: what would take it away does not happen. One thread.
class Fleet {
 public:
  // ---- What happens to it. False: that makes no sense now, and nothing has changed.

  // The first one founds the cluster. Ids count from 1.
  bool Join(const std::string& zone, uint32_t weight);
  // Placed as for a client, on the live nodes.
  bool Create(const kv::v1::KeyspacePolicy& policy);
  bool SetLife(NodeId node_id, NodeLife life);
  bool Drain(NodeId node_id, bool drained);
  // Of one that is not up.
  bool Remove(NodeId node_id);
  // The replica, counted from 0 over all that the node has, cannot read some value any more; or is
  // silent: takes no part in its group.
  bool Damage(NodeId node_id, size_t which, bool silent);
  // A person cancels an open move, counted from 0.
  bool CancelMove(size_t which);
  // A person lets a Raft partition that has no majority go on from one of its replicas.
  bool Recover(uint64_t group_id);
  // See FleetDisks. Both are measured at once.
  bool SetVolume(NodeId node_id, int64_t total, int64_t others);
  void SetData(uint64_t keyspace_id, int64_t bytes);

  // ---- What it does.

  [[nodiscard]] absl::Status Apply(const internal::v1::ClusterCommand& command);
  // Each group takes one step on its way, if it can. False: none did.
  bool GroupsGoOn(GroupsGo go);
  // Nodes that are up have looked at what they hold.
  void NodesReport();
  void MeasureDisks() { disks_.Measure(state_); }

  // ---- How it is.

  [[nodiscard]] const internal::v1::ClusterState& state() const { return state_; }
  [[nodiscard]] const FleetDisks& disks() const { return disks_; }
  [[nodiscard]] NodeObservations Sights() const;
  [[nodiscard]] bool IsUp(NodeId node_id) const;
  // The meta group first. Pointers live until the state changes.
  [[nodiscard]] std::vector<FleetGroup> Groups() const;
  [[nodiscard]] FleetGroup GroupOf(uint64_t group_id) const;
  // A Raft group serves; a quorum partition: a newcomer could fetch all that was acknowledged.
  [[nodiscard]] bool IsServing(const FleetGroup& group) const;
  // And there is somebody whole to copy, so that with newcomers who are there its moves end.
  [[nodiscard]] bool CanChange(const FleetGroup& group) const;
  // Its open move would end, if no node changed.
  [[nodiscard]] bool CanEnd(const FleetGroup& group) const;
  // It can be rebuilt: the others go on meanwhile, and somebody whole is among them.
  [[nodiscard]] bool CanDoWithout(const FleetGroup& group, const kv::v1::ReplicaRef& replica) const;
  // There, and nothing wrong with it.
  [[nodiscard]] bool IsWhole(const kv::v1::ReplicaRef& replica) const;
  [[nodiscard]] static bool IsOfRaft(const FleetGroup& group);

 private:
  struct Node {
    NodeLife life = NodeLife::kUp;
    bool reported = true;
  };
  // Incarnations.
  using Voters = std::set<uint64_t>;

  [[nodiscard]] bool TakesPart(const kv::v1::ReplicaRef& replica) const;
  [[nodiscard]] std::vector<kv::v1::ReplicaRef> There(const FleetGroup& group) const;
  [[nodiscard]] bool HaveMajority(const FleetGroup& group, const Voters& voters) const;
  [[nodiscard]] bool CanBeFetched(const FleetGroup& group) const;
  [[nodiscard]] bool MetaServes() const { return IsServing(GroupOf(0)); }
  void Finish(const FleetGroup& group);

  internal::v1::ClusterState state_;
  std::map<NodeId, Node> nodes_;
  std::map<uint64_t /*group*/, Voters> voters_;  // of Raft groups, by their logs
  std::map<uint64_t /*incarnation*/, bool /*silent*/> damaged_;
  FleetDisks disks_;
};

}  // namespace quorate::fakes

#endif  // SERVER_CLUSTER_PLANNING_TESTING_FLEET_H_
