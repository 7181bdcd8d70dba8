#ifndef SERVER_CLUSTER_PLANNING_NODE_TIMERS_H_
#define SERVER_CLUSTER_PLANNING_NODE_TIMERS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <tuple>

#include "common/clock.h"
#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"
#include "server/cluster/planning/node_conditions.h"

namespace quorate {

// Returns whether a third of the nodes or more are unavailable, except for one of three. The cause
// is then more likely the network than the machines, so no node is replaced. Drained nodes do not
// count, nor do unavailable ones that `holders` (ReplicaCounts) lacks.
[[nodiscard]] bool TooManyAreUnavailable(const internal::v1::ClusterState& state,
                                         const NodeObservations& observed,
                                         const std::map<NodeId, uint64_t>& holders);

// Adds to the meta leader's observations what depends on time: which nodes are replaced, which came
// or went lately, and which disks shed. It stores nothing and reads no clock. Each leadership of
// the meta group starts with a new object, so a new leader counts from zero. Not thread-safe.
class NodeTimers {
 public:
  // Balancing waits this long after a node came or went, or `replace_after` if that is shorter.
  static constexpr Duration kSteadyAfter = std::chrono::minutes(1);
  // A disk gets the space of a departed replica back only after a compaction. Until then it looks
  // as full as before, and would shed more than it needs to.
  static constexpr Duration kShedInterval = std::chrono::minutes(1);

  // `observed` must cover all nodes of `state`.
  void AddTo(const internal::v1::ClusterState& state, MonotonicTime now,
             NodeObservations* observed);
  // Records that a move is finishing.
  void RecordDepartures(const kv::v1::PartitionPlacement& move, MonotonicTime now);

 private:
  struct Timers {
    // Whether it is available, and its boot counter. A drained node has neither.
    std::optional<std::tuple<bool, uint64_t>> presence;
    MonotonicTime steady_since;
    std::optional<MonotonicTime> unavailable_since;
    MonotonicTime sheds_from;
  };

  void MarkReplaced(const internal::v1::ClusterState& state, MonotonicTime now,
                    NodeObservations* observed);

  std::map<NodeId, Timers> timers_;
  MonotonicTime last_call_;
  // ReplicaCounts of the state with this epoch.
  uint64_t holders_epoch_ = 0;
  std::map<NodeId, uint64_t> holders_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_PLANNING_NODE_TIMERS_H_
