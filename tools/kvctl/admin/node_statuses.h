// What every node of a cluster says of itself; as a table and as JSON.
#ifndef TOOLS_KVCTL_ADMIN_NODE_STATUSES_H_
#define TOOLS_KVCTL_ADMIN_NODE_STATUSES_H_

#include <chrono>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "nlohmann/json_fwd.hpp"
#include "quorate/cluster.h"
#include "tools/kvctl/admin/replica_statuses.h"
#include "tools/kvctl/cli/context.h"
#include "tools/kvctl/output/table.h"

namespace quorate::kvctl {

struct NodeAnswers {
  client::ClusterState state;
  std::vector<client::NodeStatusResult> statuses;  // as state.nodes
  std::chrono::steady_clock::time_point when;
  // After AskForHealth.
  ReplicaAnswers replicas;
  std::vector<client::ClusterTask> tasks;

  // Null: it did not answer.
  [[nodiscard]] const client::NodeStatus* StatusOf(uint64_t node_id) const;
};

// For a question to all nodes, of which some may be silent.
client::AdminOptions OptionsForEachNode(const Context& context);
// The same for the first request to `address`, with extra time to resolve a host name.
client::AdminOptions OptionsForStatus(const Context& context, const std::string& address);

// The cluster's state and each node's own word. False: reported, the exit code is in *code.
bool AskNodes(Context& context, NodeAnswers* answers, int* code);
NodeAnswers AskNodesOf(const Context& context, client::Client* client, client::ClusterState state);
// After one of those: the replicas of each node, and the meta leader's tasks if it answers.
void AskForHealth(Context& context, NodeAnswers* answers);
std::vector<client::Node> NodesThatAnswer(const NodeAnswers& answers);

// Context::Fail for a call that the leader of the meta group answers: says what helps where there
// is none.
int FailAtMetaLeader(Context& context, client::Result result);

// The node that leads the meta group, 0: none known.
uint64_t MetaLeader(const client::ClusterState& state);

bool Holds(const std::vector<client::ReplicaRef>& replicas, uint64_t node_id);
// How many replicas the node has, or is about to get.
size_t ReplicasAt(const client::ClusterState& state, uint64_t node_id);

// What a node that is drained still has, replicas and then writes that it keeps for others; empty:
// nothing, it may go.
std::string LeftAt(const NodeAnswers& answers, uint64_t node_id);
// In the place of what it keeps for others.
inline constexpr std::string_view kSilentNode = "no replicas left; it does not answer";

// `before`: earlier answers to take rates from; null: without columns of rates.
Table NodeTable(const NodeAnswers& answers, const NodeAnswers* before = nullptr);
// Within 80 columns: without reasons, and without columns that say nothing or find no room.
Table NodeTableForTerminal(const NodeAnswers& answers, const NodeAnswers* before,
                           bool with_removed);
nlohmann::ordered_json NodesJson(const NodeAnswers& answers, const NodeAnswers* before = nullptr);

// Returns "; " and what blocks the first matching task, or "" if nothing does.
std::string HindranceOf(Context& context, client::Client* client,
                        const std::function<bool(const client::ClusterTask&)>& is_meant);
int FailNoKeyspace(Context& context, const std::string& keyspace);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_NODE_STATUSES_H_
