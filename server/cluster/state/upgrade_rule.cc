#include "server/cluster/state/upgrade_rule.h"

#include <vector>

#include "fmt/format.h"
#include "fmt/ranges.h"
#include "proto/error_detail.h"
#include "proto/feature_level.h"

namespace quorate {

absl::Status AwaitsUpgrade(const internal::v1::ClusterState& state, uint32_t level) {
  std::vector<uint64_t> behind;
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    if (!record.node().removed() && record.node().feature_level() < level) {
      behind.push_back(record.node().node_id());
    }
  }
  return MakeError(
      kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE,
      fmt::format(
          "the cluster serves nothing until all its nodes run {} or later, and it waits for "
          "node {}: stop every older node and start it with this version, or remove a lost "
          "one with `kvctl node remove`",
          kOldestRelease, fmt::join(behind, ", node ")));
}

bool HelpsUpgrade(const internal::v1::ClusterCommand& command) {
  return command.has_upsert_node() || command.set_node_state().removed() ||
         command.has_recover_partition();
}

std::string OlderPeerRefusal() {
  return fmt::format(
      "a node of a release before {0} cannot work beside this cluster's newer nodes: stop all "
      "older "
      "nodes and start them with the new version, or upgrade the whole cluster to {0} first",
      kOldestRelease);
}

}  // namespace quorate
