// What is under way in a cluster or waits, as of one moment. Pure.
#ifndef SERVER_SERVICE_ADMIN_OPEN_TASKS_H_
#define SERVER_SERVICE_ADMIN_OPEN_TASKS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "kv/v1/admin.pb.h"
#include "server/cluster/state/cluster_view.h"
#include "server/cluster/state/node_conditions.h"
#include "server/cluster/state/reconciler.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {

// Of partitions that are held up so many become tasks, and the rest is counted: all may be, and
// would leave no room in an answer for what gets along.
inline constexpr size_t kHeldUpTasksMax = 500;

// What takes a look at all partitions to find. It holds while the state and what is held up stay
// the same, so a cluster at rest is not looked through again. Points into the view.
struct TaskSurvey {
  struct Drain {
    uint64_t replicas = 0;
    uint64_t held_up = 0;  // of them
    std::string first_why{};
  };
  struct HeldUp {
    uint64_t group_id = 0;
    BlockedPartition partition{};
  };

  std::vector<GroupPlace> moves{};   // open ones of keyspaces
  std::map<NodeId, Drain> drains{};  // drained nodes that still have replicas
  // Replicas that can be added or spread better, and wait for other moves to end.
  std::map<uint64_t /*keyspace*/, uint64_t> queued{};
  // Without those whose open move cannot end: that says it itself.
  std::vector<HeldUp> held_up{};
  uint64_t held_up_more = 0;
};

[[nodiscard]] TaskSurvey SurveyTasks(const ClusterView& view, const NodeSights& sights,
                                     const std::vector<BlockedPartition>& held_up);

// A task without its past: no times yet, and `stuck` only where something stands in its way.
struct OpenTask {
  kv::v1::Task task{};
  // With its kind and `round` it names the task from one look to the next: a group, a node or a
  // keyspace.
  uint64_t subject = 0;
  uint64_t round = 0;
  // Grows while it gets further.
  uint64_t mark = 0;
  // Made of moves, of which only those are known that are left.
  bool made_of_moves = false;
};

// The nodes that are not through with the present step of a keyspace's change.
using AwaitedNodes = std::function<std::set<NodeId>(const kv::v1::Keyspace&)>;

// `survey` is of `view`. Costs what there is of nodes, keyspaces and tasks, not of partitions.
[[nodiscard]] std::vector<OpenTask> OpenTasks(const ClusterView& view, const NodeSights& sights,
                                              const TaskSurvey& survey,
                                              const AwaitedNodes& awaited);

}  // namespace quorate

#endif  // SERVER_SERVICE_ADMIN_OPEN_TASKS_H_
