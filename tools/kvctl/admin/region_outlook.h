// Says what the clients of each region pay for a keyspace, and what the loss of a region costs.
#ifndef TOOLS_KVCTL_ADMIN_REGION_OUTLOOK_H_
#define TOOLS_KVCTL_ADMIN_REGION_OUTLOOK_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "quorate/cluster.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/output/json.h"

namespace quorate::kvctl {

// Returns the region of each node that is not removed.
[[nodiscard]] std::map<uint64_t, std::string> RegionsOfNodes(const client::ClusterState& state);

// Returns the partition once for each region of the policy, with only the replicas there.
[[nodiscard]] std::vector<client::Partition> SplitByRegion(const client::Partition& partition,
                                                           const client::Policy& policy,
                                                           const client::ClusterState& state);

// The lowest round trip that nodes have measured between two regions, whose names are in order.
using RegionRoundTrips = std::map<std::pair<std::string, std::string>, int64_t /*ms*/>;
[[nodiscard]] RegionRoundTrips RoundTripsOf(const NodeStatuses& answers);
// Returns a line for `kvctl status`, or "" if all nodes are near each other.
[[nodiscard]] std::string RoundTripsText(const RegionRoundTrips& round_trips);
[[nodiscard]] Json RoundTripsJson(const RegionRoundTrips& round_trips);

// Returns an entry for each region of the cluster, or none if the policy names no regions. The
// times count only round trips between regions, and are null where one is not measured.
[[nodiscard]] Json RegionOutlooks(const client::Policy& policy, const NodeStatuses& answers);
// Says in a sentence what one entry does.
[[nodiscard]] std::string OutlookText(const Json& outlook);

// Asks the nodes for their round trips, and returns RegionOutlooks.
[[nodiscard]] Json AskRegionOutlooks(Context& context, const client::Policy& policy);
// Adds them to the output of `keyspace alter`.
void AddRegionOutlooks(Context& context, const std::string& keyspace, const client::Policy& policy,
                       Table* table, Json* json);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_REGION_OUTLOOK_H_
