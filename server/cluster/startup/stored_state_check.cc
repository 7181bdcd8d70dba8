#include "server/cluster/startup/stored_state_check.h"

#include "fmt/format.h"
#include "server/cluster/state/access.h"
#include "server/cluster/state/cluster_state.h"

namespace quorate {

absl::Status CheckMatchesStoredState(const internal::v1::ClusterState& stored,
                                     const kv::v1::Node& node, const std::string& data_dir) {
  if (stored.format() > kClusterStateFormat) {
    return absl::FailedPreconditionError(
        fmt::format("the cluster state stored in {} has format {}, this version knows {}: start a "
                    "newer version",
                    data_dir, stored.format(), kClusterStateFormat));
  }
  if (const uint32_t level = FeatureLevelIn(stored); level > node.feature_level()) {
    return absl::FailedPreconditionError(fmt::format(
        "all nodes of the cluster of {} know feature level {}, this version knows {}: start a "
        "newer version",
        data_dir, level, node.feature_level()));
  }
  const absl::Status tls = CheckTlsOfNode(AccessOf(stored), node.requires_tls());
  return tls.ok() ? tls : absl::FailedPreconditionError(tls.message());
}

}  // namespace quorate
