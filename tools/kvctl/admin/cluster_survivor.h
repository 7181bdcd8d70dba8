// Whether the meta group has lost its majority, and from which node the cluster then goes on. Pure.
#ifndef TOOLS_KVCTL_ADMIN_CLUSTER_SURVIVOR_H_
#define TOOLS_KVCTL_ADMIN_CLUSTER_SURVIVOR_H_

#include <cstdint>
#include <string>
#include <vector>

#include "tools/kvctl/admin/node_statuses.h"

namespace quorate::kvctl {

// That the cluster state cannot be changed, and what helps. Empty: a node says that it leads the
// meta group, or a majority of the voters answers.
[[nodiscard]] std::string WhyNoMetaMajority(const NodeAnswers& answers);

// For status: the same, and the nodes whose cluster state others do not take.
[[nodiscard]] std::vector<std::string> ClusterStateNotes(const NodeAnswers& answers);

struct Survivor {
  uint64_t node_id = 0;  // 0: there is none, and the rest says why
  ExitCode code = kExitDone;
  std::string reason{};
  std::string why_not{};
};

// `wished`: the node that was named; 0: that of the newest state, among equals one that is ready,
// and then the first.
[[nodiscard]] Survivor ChooseSurvivor(const NodeAnswers& answers, uint64_t wished);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_CLUSTER_SURVIVOR_H_
