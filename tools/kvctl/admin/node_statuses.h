// Fetches the status of every node, and formats it as a table or as JSON.
#ifndef TOOLS_KVCTL_ADMIN_NODE_STATUSES_H_
#define TOOLS_KVCTL_ADMIN_NODE_STATUSES_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "quorate/cluster.h"
#include "tools/kvctl/admin/replica_statuses.h"
#include "tools/kvctl/cli/context.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/table.h"

namespace quorate::kvctl {

struct NodeStatuses {
  client::ClusterState state;                      // with the hidden keyspaces
  std::vector<client::NodeStatusResult> statuses;  // parallel to state.nodes
  MonotonicTime when;
  // AskForHealth fills these two.
  ReplicaStatuses replicas;
  std::vector<client::ClusterTask> tasks;
  std::vector<std::string> advice{};
  client::HiddenKinds hidden{};
  // The incarnations of voters that did not reach their leader's applied index within a second.
  std::set<uint64_t> behind{};

  [[nodiscard]] std::vector<client::KeyspaceInfo> VisibleKeyspaces() const;
  // Returns null if the node did not answer.
  [[nodiscard]] const client::NodeStatus* StatusOf(uint64_t node_id) const;
};

// Returns the options for a request to all nodes, some of which may be down.
client::AdminOptions OptionsForEachNode(const Context& context);
// The same for the first request to `address`, with extra time to resolve a host name.
client::AdminOptions OptionsForStatus(Duration timeout, const std::string& address);

// Fetches the cluster state and each node's status. It fails if no node gives the state.
client::Result AskNodes(ClusterLink& link, NodeStatuses* answers);
// The same, with each node's replicas, which of them are behind, and the meta leader's tasks if it
// answers.
client::Result AskForHealth(ClusterLink& link, NodeStatuses* answers);
// Runs one of these two for a command.
absl::StatusOr<NodeStatuses> AskNodes(Context& context,
                                      client::Result (*ask)(ClusterLink&,
                                                            NodeStatuses*) = AskNodes);
std::vector<client::Node> NodesThatAnswer(const NodeStatuses& answers);

// Returns whether a newer node answers at its address, as after the loss of a disk.
bool HasSuccessor(const NodeStatuses& answers, const client::Node& node);
// Returns whether some node gets heartbeats from this one.
bool IsHeardByOthers(const NodeStatuses& answers, uint64_t node_id);

// Returns whether a command that polls should go on after such a failure.
bool IsTransient(client::Reason reason);
// Like Context::Check, but adds advice for a meta group that has no leader.
absl::Status CheckMetaCall(Context& context, client::Result result);

// Returns 0 if no leader is known.
uint64_t MetaLeader(const client::ClusterState& state);

bool Holds(const std::vector<client::ReplicaRef>& replicas, uint64_t node_id);
// How many replicas the node has, or is about to get.
size_t ReplicasAt(const client::ClusterState& state, uint64_t node_id);

// Describes what a draining node still holds: replicas, or else hints. "" means it can be stopped.
std::string LeftAt(const NodeStatuses& answers, uint64_t node_id);
// LeftAt returns this if the node cannot be asked for its hints.
inline constexpr std::string_view kSilentNode = "no replicas left; it does not answer";

// Returns the column `state` of the table, for the node at this index.
[[nodiscard]] std::string StateText(const NodeStatuses& answers, size_t index);
// Adds columns with the rates since `before`, unless that is null.
Table NodeTable(const NodeStatuses& answers, const NodeStatuses* before = nullptr);
// Fits the table into 80 columns by dropping reasons, and empty or less important columns.
Table NodeTableForTerminal(const NodeStatuses& answers, const NodeStatuses* before,
                           bool with_removed);
Json NodesJson(const NodeStatuses& answers, const NodeStatuses* before = nullptr);

// Returns "; " and what blocks the first matching task, or "" if nothing does.
std::string BlockerOf(Context& context, client::Client* client,
                      const std::function<bool(const client::ClusterTask&)>& is_meant);
[[nodiscard]] client::Result NoKeyspace(const std::string& keyspace);
absl::Status NoKeyspaceError(Context& context, const std::string& keyspace);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_NODE_STATUSES_H_
