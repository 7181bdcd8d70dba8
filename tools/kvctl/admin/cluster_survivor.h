// Detects a lost meta group majority, and chooses the node to recover from.
#ifndef TOOLS_KVCTL_ADMIN_CLUSTER_SURVIVOR_H_
#define TOOLS_KVCTL_ADMIN_CLUSTER_SURVIVOR_H_

#include <cstdint>
#include <string>
#include <vector>

#include "tools/kvctl/admin/node_statuses.h"

namespace quorate::kvctl {

// Explains why the cluster state cannot be changed, and what to do. Returns "" if a node claims to
// lead the meta group or a majority of its voters answers.
[[nodiscard]] std::string WhyNoMetaMajority(const NodeStatuses& answers);
// Returns why the group must not be recovered yet, or "". A running node with a failed store does
// not vote, but may hold writes that no other node has.
std::string WhyAFailedStoreComesFirst(const NodeStatuses& answers, const client::Partition& group);

// Returns that explanation, and a note on nodes whose cluster state has diverged.
[[nodiscard]] std::vector<std::string> ClusterStateNotes(const NodeStatuses& answers);

struct Survivor {
  uint64_t node_id = 0;  // 0: there is none, and the rest says why
  ExitCode code = kExitDone;
  std::string reason{};
  std::string why_not{};
};

// Chooses node `requested`, or if that is 0 the node with the newest state. Ties go to a ready
// node, then to the first.
[[nodiscard]] Survivor ChooseSurvivor(const NodeStatuses& answers, uint64_t requested);

// Makes the survivor, which must have answered, the meta group's only voter.
client::RecoverClusterResult RecoverClusterAt(ClusterLink& link, const NodeStatuses& answers,
                                              uint64_t survivor, bool dry_run);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_CLUSTER_SURVIVOR_H_
