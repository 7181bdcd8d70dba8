#ifndef SERVER_REPLICATION_RAFT_GROUPS_APPEND_BUDGET_H_
#define SERVER_REPLICATION_RAFT_GROUPS_APPEND_BUDGET_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "raft/types.h"

namespace quorate {

// Limits the unacknowledged entry bytes that all of a worker's groups send to each node. Per-group
// windows are not enough: hundreds of groups catching up would overflow the queues between two
// nodes and cause resends. A blocked group waits in a queue, and gets a slice as others are
// acknowledged.
//
// Credit is never returned explicitly. After each turn a group reports its in-flight bytes,
// replacing its last report. So no reply, rejection, timeout, leader change or removal can leak
// credit.
//
// A worker owns the budget and uses it during its turns.
class AppendBudget {
 public:
  // One group's in-flight bytes to one node.
  struct Inflight {
    NodeId node{};
    size_t bytes = 0;
    // The group had more to send, but no allowance.
    bool held_back = false;
  };

  explicit AppendBudget(size_t bytes_max) : bytes_max_(bytes_max) {}

  // Returns how many entry bytes the group may send to `node` now. Unless that is 0, a single
  // larger entry may be sent too.
  [[nodiscard]] size_t Allowance(GroupId group, NodeId node) const;
  // Replaces the group's last report, and queues the group if it was held back.
  void Report(GroupId group, const std::vector<Inflight>& inflight);
  // Dequeues the next group for a node with spare budget. The group has an allowance until its next
  // report, which must follow at once.
  std::optional<GroupId> Next();

  // Returns the bytes that all groups have in flight to `node`.
  [[nodiscard]] size_t BytesTo(NodeId node) const;

 private:
  struct Share {
    NodeId node{};
    size_t bytes = 0;
    bool held_back = false;
    uint64_t ticket = 0;  // the position in the node's queue; 0: not queued
    bool called = false;
  };
  struct Peer {
    size_t bytes = 0;  // of all shares
    std::map<uint64_t /*ticket*/, GroupId> queue;
  };

  [[nodiscard]] const Share* Find(GroupId group, NodeId node) const;

  const size_t bytes_max_;
  uint64_t last_ticket_ = 0;
  std::map<NodeId, Peer> peers_;
  // Contains only groups that are queued or have bytes in flight.
  std::map<GroupId, std::vector<Share>> shares_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_APPEND_BUDGET_H_
