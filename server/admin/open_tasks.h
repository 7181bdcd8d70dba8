// Pure functions that list the cluster's running and waiting tasks.
#ifndef SERVER_ADMIN_OPEN_TASKS_H_
#define SERVER_ADMIN_OPEN_TASKS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "kv/v1/admin.pb.h"
#include "server/cluster/planning/node_conditions.h"
#include "server/cluster/planning/reconciler.h"
#include "server/cluster/state/cluster_view.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {

// At most this many blocked partitions are listed as tasks, and the rest are only counted. They
// could otherwise crowd the running tasks out of a response.
inline constexpr size_t kBlockedTasksMax = 500;

// The result of a pass over all partitions. It stays valid until the state changes or the
// reconciler plans again, so an idle cluster is not scanned again. It points into the view.
struct TaskSurvey {
  struct Drain {
    uint64_t replicas = 0;
    uint64_t blocked = 0;  // included in `replicas`
    std::string first_why{};
    // The kept keyspaces that cannot leave, or else those that take space where it is short.
    std::vector<const kv::v1::Keyspace*> dropped{};
  };
  struct Blocked {
    uint64_t group_id = 0;
    BlockedPartition partition{};
    std::vector<uint64_t> without_room{};  // the nodes whose replicas have no room for a snapshot
  };

  std::vector<GroupPlace> moves{};   // unfinished moves, except the meta group's
  std::map<NodeId, Drain> drains{};  // drained and replaced nodes that still have replicas
  // Replicas that can be added or spread better, and wait for other moves to end.
  std::map<uint64_t /*keyspace*/, uint64_t> queued{};
  // The partitions whose read replicas are yet to be added, filled or dropped.
  std::map<uint64_t /*keyspace*/, std::set<uint32_t>> read_replicas{};
  // Excludes partitions with a blocked move, because the move's own task reports that.
  std::vector<Blocked> blocked{};
  uint64_t blocked_unlisted = 0;
  // Unavailable nodes that will be replaced unless they return, with their replica counts.
  std::map<NodeId, uint64_t> to_replace{};
  std::set<NodeId> irreplaceable{};  // of these, those whose replicas no other node can take
  bool too_many_unavailable = false;
  bool awaits_upgrade = false;  // no replica moves until every node runs 0.4.0 or later
  // What balancing has left to do. Both are 0 if it is off, or other moves come first.
  uint64_t balance_moves = 0;
  uint64_t balance_leaders = 0;
  std::string why_not_balancing{};
};

[[nodiscard]] TaskSurvey SurveyTasks(const ClusterView& view, const NodeObservations& observed,
                                     const std::vector<BlockedPartition>& blocked,
                                     bool awaits_upgrade);

// A task without history: it has no times yet, and is `stuck` only if something blocks it.
struct OpenTask {
  kv::v1::Task task{};
  // A group, node or keyspace id. With the kind and `round`, it identifies the task across polls.
  uint64_t subject = 0;
  uint64_t round = 0;
  // Increases whenever the task makes progress.
  uint64_t mark = 0;
  // True if the task consists of moves. Only the remaining ones are known.
  bool made_of_moves = false;
  // True until its moves may begin. What is left may shrink meanwhile, but that shows no pace.
  bool waits_to_begin = false;
};

// Returns the nodes that have not finished the current step of a keyspace's policy change.
using AwaitedNodes = std::function<std::set<NodeId>(const kv::v1::Keyspace&)>;

// `survey` must come from `view`. The cost grows with nodes, keyspaces and tasks, not partitions.
[[nodiscard]] std::vector<OpenTask> OpenTasks(const ClusterView& view,
                                              const NodeObservations& observed,
                                              const TaskSurvey& survey,
                                              const AwaitedNodes& awaited);

}  // namespace quorate

#endif  // SERVER_ADMIN_OPEN_TASKS_H_
