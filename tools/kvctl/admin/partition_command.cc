#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/redis_slot.h"
#include "common/routing_key.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/admin/policy_text.h"
#include "tools/kvctl/admin/replica_statuses.h"
#include "tools/kvctl/cli/byte_argument.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/record.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

struct PartitionFlags {
  std::string keyspace;
  bool checksum = false;
  uint64_t node = 0;       // only partitions with a replica there; 0: all
  std::string key;         // locate
  uint32_t partition = 0;  // describe, explain
};

// 64-bit sums as text: JSON numbers lose digits in many readers.
std::string Hex(uint64_t value) { return fmt::format("{:016x}", value); }

Json ReplicaJson(const client::ReplicaRef& ref, const ReplicaStatuses& answers,
                 const client::ReplicaStatus* status, bool checksum) {
  const auto answered = answers.find(ref.node_id);
  const bool reachable = answered != answers.end() && answered->second.ok();
  Json json = {{"node", ref.node_id},
               {"incarnation", status != nullptr ? status->incarnation : ref.incarnation},
               {"reachable", reachable}};
  const client::ReplicaStatus none;
  const client::ReplicaStatus& known = status != nullptr ? *status : none;
  json["role"] = NameOf(known.role);
  json["term"] = known.term;
  json["applied_index"] = known.applied_index;
  json["commit_index"] = known.commit_index;
  json["last_index"] = known.last_index;
  json["applied_hash"] = status != nullptr ? Json(Hex(known.applied_hash)) : Json();
  const bool summed = checksum && status != nullptr;
  json["checksum"] = summed ? Json(Hex(known.checksum)) : Json();
  json["checksum_index"] = summed ? Json(known.checksum_index) : Json();
  json["records"] = summed ? Json(known.records) : Json();
  json["log_bytes"] = known.log_bytes;
  json["fault"] = known.fault;
  json["returning"] = known.returning;
  return json;
}

// While a damaged replica is rebuilt its successor is on the same node, and the node's answer is
// about one of the two.
bool IsOfAnother(const client::ReplicaStatus& status, const client::ReplicaRef& ref,
                 const client::Partition& partition) {
  return status.incarnation != ref.incarnation &&
         std::any_of(
             partition.replicas.begin(), partition.replicas.end(),
             [&status](const auto& replica) { return replica.incarnation == status.incarnation; });
}

struct PartitionView {
  uint64_t leader = 0;  // 0: none known
  uint64_t term = 0;
  Json replicas = Json::array();
  std::string summary;  // "1:1042* 2:1042 3:-": node, applied index, * leads
};

PartitionView ViewOf(const client::Partition& partition, const ReplicaStatuses& answers,
                     bool checksum) {
  PartitionView view;
  std::vector<client::ReplicaRef> all = partition.replicas;
  all.insert(all.end(), partition.read_replicas.begin(), partition.read_replicas.end());
  for (const auto& ref : all) {
    const auto* status = StatusOf(answers, ref.node_id, partition.group_id);
    if (status != nullptr && IsOfAnother(*status, ref, partition)) {
      status = nullptr;
    }
    const bool leads = status != nullptr && status->role == client::ReplicaRole::kLeader;
    if (leads && status->term >= view.term) {
      view.leader = ref.node_id;
      view.term = status->term;
    }
    view.replicas.push_back(ReplicaJson(ref, answers, status, checksum));
    view.summary += fmt::format("{}{}:{}{}", view.summary.empty() ? "" : " ", ref.node_id,
                                status == nullptr ? "-" : fmt::to_string(status->applied_index),
                                leads ? "*" : "");
    if (status != nullptr && checksum) {
      view.summary += fmt::format("/{}", Hex(status->checksum).substr(0, 8));
    }
    if (HasReplica(partition.read_replicas, ref)) {
      view.summary += "(read)";
      view.replicas.back()["read_replica"] = true;
    }
    if (status != nullptr && status->returning) {
      view.summary += "(returning)";
    }
    if (status != nullptr && status->fault.empty() &&
        status->role == client::ReplicaRole::kUnspecified) {
      view.summary += "(held)";
    }
    if (status != nullptr && !status->fault.empty()) {
      view.summary += fmt::format("({})", status->fault);
    }
  }
  return view;
}

// Returns what an unfinished move does to the replica.
std::string_view PlaceOf(const client::Partition& partition, const client::ReplicaRef& replica) {
  if (partition.coming.empty() || HasReplica(partition.read_replicas, replica) ||
      (HasReplica(partition.replicas, replica) && HasReplica(partition.coming, replica))) {
    return "stays";
  }
  return HasReplica(partition.coming, replica) ? "comes" : "leaves";
}

// Uses the leader's configuration. `leader` may be null.
std::string_view VoteOf(const client::ReplicaStatus* leader, uint64_t incarnation) {
  const auto in = [incarnation](const std::vector<uint64_t>& ids) {
    return std::ranges::contains(ids, incarnation);
  };
  if (leader == nullptr || leader->voters.empty()) {
    return "unknown";
  }
  if (in(leader->voters)) {
    return "voter";
  }
  if (in(leader->voters_outgoing)) {
    return "outgoing";
  }
  return in(leader->learners) ? "learner" : "none";
}

absl::Status RunPartitionList(Context& context, client::Client* /*client*/,
                              const PartitionFlags& flags) {
  const auto state = AskWholeState(context);
  RETURN_IF_ERROR(context.Check(state));
  const client::KeyspaceInfo* keyspace = FindKeyspace(state.state, flags.keyspace);
  if (keyspace == nullptr) {
    return NoKeyspaceError(context, flags.keyspace);
  }
  ClusterLink link = LinkOf(context);
  const ReplicaStatuses answers =
      AskReplicas(link, state.state.nodes, flags.keyspace, flags.checksum);
  for (const auto& [node, answer] : answers) {
    if (answer.reason == client::Reason::kNotAuthorised) {  // it would look like an outage
      return context.Check(answer);
    }
  }
  const std::string replicas_column =
      flags.checksum ? "replicas (node:applied/checksum)" : "replicas (node:applied)";
  RowList rows({"partition", "group", "leader", "term", replicas_column});
  for (const auto& partition : keyspace->partitions) {
    if (flags.node != 0 && !Holds(partition.replicas, flags.node) &&
        !Holds(partition.read_replicas, flags.node)) {
      continue;
    }
    PartitionView view = ViewOf(partition, answers, flags.checksum);
    rows.Add({{"partition", partition.partition},
              {"group", partition.group_id},
              {"leader_node", view.leader, "leader",
               view.leader == 0 ? "none" : fmt::to_string(view.leader)},
              {"replicas", std::move(view.replicas), replicas_column, view.summary},
              TableOnly("term", fmt::to_string(view.term))});
  }
  context.Print(rows.table(), {{"keyspace", flags.keyspace}, {"partitions", rows.json()}},
                "partitions");
  return absl::OkStatus();
}

absl::Status RunPartitionDescribe(Context& context, client::Client* /*client*/,
                                  const PartitionFlags& flags) {
  const auto state = AskWholeState(context);
  RETURN_IF_ERROR(context.Check(state));
  const client::KeyspaceInfo* keyspace = FindKeyspace(state.state, flags.keyspace);
  if (keyspace == nullptr) {
    return NoKeyspaceError(context, flags.keyspace);
  }
  if (flags.partition >= keyspace->partitions.size()) {
    return UsageError(fmt::format("PARTITION: {} has partitions 0 to {}", flags.keyspace,
                                  keyspace->partitions.size() - 1));
  }
  const client::Partition& partition = keyspace->partitions[flags.partition];
  client::Partition both = partition;
  both.replicas = AllReplicas(partition);
  ClusterLink link = LinkOf(context);
  const ReplicaStatuses answers =
      AskReplicas(link, state.state.nodes, flags.keyspace, flags.checksum);
  PartitionView view = ViewOf(both, answers, flags.checksum);
  const client::ReplicaStatus* leader = StatusOf(answers, view.leader, partition.group_id);
  Table table({"node", "incarnation", "place", "vote", "role", "applied"});
  both.replicas.insert(both.replicas.end(), both.read_replicas.begin(), both.read_replicas.end());
  for (size_t i = 0; i < both.replicas.size(); ++i) {
    const client::ReplicaRef& replica = both.replicas[i];
    Json& json = view.replicas[i];
    json["place"] = PlaceOf(partition, replica);
    json["vote"] = json["role"] == "owner"         ? "none"
                   : json["returning"].get<bool>() ? "returning"
                                                   : VoteOf(leader, replica.incarnation);
    table.Add({fmt::to_string(replica.node_id), fmt::to_string(replica.incarnation),
               json["place"].get<std::string>(), json["vote"].get<std::string>(),
               json["role"].get<std::string>(), json["applied_index"].dump()});
  }
  context.Print(table,
                {{"keyspace", flags.keyspace},
                 {"partition", partition.partition},
                 {"group", partition.group_id},
                 {"epoch", partition.epoch},
                 {"moving", !partition.coming.empty()},
                 {"pinned", partition.pinned},
                 {"leader_node", view.leader},
                 {"term", view.term},
                 {"replicas", std::move(view.replicas)}},
                "replicas");
  return absl::OkStatus();
}

absl::Status RunLocate(Context& context, client::Client* client, const PartitionFlags& flags) {
  const auto key = ReadByteArgument(flags.key, context.options().encoding);
  if (!key.ok()) {
    return UsageError("KEY: " + std::string(key.status().message()));
  }
  const auto state = client->GetClusterState(context.admin_options());
  RETURN_IF_ERROR(context.Check(state));
  const client::KeyspaceInfo* keyspace = FindKeyspace(state.state, flags.keyspace);
  if (keyspace == nullptr || keyspace->partitions.empty()) {
    return NoKeyspaceError(context, flags.keyspace);
  }
  const RoutingRule rule =
      keyspace->policy.routing == client::Routing::kWhole ? RoutingRule::kWhole : RoutingRule::kTag;
  const std::string routing_key(RoutingKey(*key, rule));
  const bool has_slots = keyspace->policy.routing == client::Routing::kRedisCluster;
  const uint64_t slot = RedisSlotOf(*key);
  const uint64_t hash = has_slots ? slot << (64 - kRedisSlotBits) : RoutingHash(routing_key);
  const uint32_t number = PartitionOfHash(hash, static_cast<uint32_t>(keyspace->partitions.size()));
  const client::Partition& partition = keyspace->partitions[number];
  const auto leader = state.state.leaders.find(partition.group_id);
  const uint64_t leader_node = leader == state.state.leaders.end() ? 0 : leader->second;
  std::string nodes;
  Json node_ids = Json::array();
  for (const auto& replica : partition.replicas) {
    nodes += fmt::format("{}{}", nodes.empty() ? "" : " ", replica.node_id);
    node_ids.push_back(replica.node_id);
  }
  Table table(
      {"partition", "group", "leader", "replicas", "routing_key", has_slots ? "slot" : "hash"});
  table.Add({fmt::to_string(number), fmt::to_string(partition.group_id),
             leader_node == 0 ? "unknown" : fmt::to_string(leader_node), nodes,
             Printable(routing_key), has_slots ? fmt::to_string(slot) : Hex(hash)});
  Json json = {{"keyspace", flags.keyspace}};
  SetBytes(json, "routing_key", routing_key, context.base64());
  json["hash"] = Hex(hash);
  if (has_slots) {
    json["slot"] = slot;
  }
  json["partition"] = number;
  json["group"] = partition.group_id;
  json["leader_node"] = leader_node;
  json["nodes"] = std::move(node_ids);
  context.Print(table, json);
  return absl::OkStatus();
}

constexpr size_t kZoneWidth = 56;

std::string ExplanationText(const client::ExplainPartitionResult& result) {
  Table table({"node", "replica", "zone"});
  std::string reasons;
  for (const client::NodeExplanation& node : result.nodes) {
    table.Add({fmt::to_string(node.node_id), node.role, Cut(Printable(node.zone), kZoneWidth)});
    reasons += Wrapped(fmt::format("node {}: {}", node.node_id, Printable(node.why)));
  }
  return fmt::format(
      "{}\n{}\n{}{}", table.Aligned(), reasons, Wrapped("next: " + Printable(result.outlook)),
      Wrapped("Among nodes whose disks have room the planner chooses by zones, then by bounds, "
              "then the least full node, and in a new keyspace last by the order of the ring."));
}

absl::Status RunPartitionExplain(Context& context, client::Client* client,
                                 const PartitionFlags& flags) {
  const auto result =
      client->ExplainPartition(flags.keyspace, flags.partition, context.admin_options());
  RETURN_IF_ERROR(CheckMetaCall(context, result));
  if (context.format() == Format::kTable) {
    context.Write(ExplanationText(result));
    return absl::OkStatus();
  }
  RowList rows({"node", "replica", "zone", "why"});
  for (const client::NodeExplanation& node : result.nodes) {
    rows.Add({{"node", node.node_id},
              {"zone", node.zone},
              {"role", node.role, "replica"},
              {"why", node.why}});
  }
  context.Print(rows.table(),
                {{"keyspace", flags.keyspace},
                 {"partition", result.partition.partition},
                 {"group", result.partition.group_id},
                 {"epoch", result.partition.epoch},
                 {"nodes", rows.json()},
                 {"outlook", result.outlook}},
                "nodes");
  context.Remark("next: " + Printable(result.outlook));
  return absl::OkStatus();
}

}  // namespace

void AddPartitionCommand(Command& root) {
  auto& flags = root.NewFlags<PartitionFlags>();
  Command& partition = root.Add("partition", "Inspect, move and recover partitions");
  Command& list =
      partition.Add("list", "List partitions with leader and replicas", RunPartitionList, flags);
  list.Argument("KEYSPACE", &flags.keyspace);
  list.Flag("--checksum", &flags.checksum, "read and checksum all data of each replica");
  list.Flag("--node NODE", &flags.node, "only partitions with a replica on this node");
  list.examples = {{"kvctl partition list orders", "show each replica's progress"},
                   {"kvctl partition list orders --checksum", "compare the replicas' data"}};

  Command& describe =
      partition.Add("describe", "Show one partition's replicas", RunPartitionDescribe, flags);
  describe.Argument("KEYSPACE", &flags.keyspace);
  describe.Argument("PARTITION", &flags.partition);
  describe.examples = {{"kvctl partition describe orders 3", "includes votes and any move"}};

  Command& explain =
      partition.Add("explain", "Explain a partition's placement", RunPartitionExplain, flags);
  explain.Argument("KEYSPACE", &flags.keyspace);
  explain.Argument("PARTITION", &flags.partition);
  explain.examples = {
      {"kvctl partition explain orders 3", "show why each node has a replica or not"}};
  AddPartitionMoveCommands(partition);
  AddPartitionUnpinCommand(partition);
  AddPartitionRecoverCommand(partition);

  Command& locate =
      root.Add("locate", "Show the partition and nodes that hold a key", RunLocate, flags);
  locate.Argument("KEYSPACE", &flags.keyspace);
  locate.Argument("KEY", &flags.key);
  locate.examples = {{"kvctl locate orders 'cart{anna}'", "find the partition of the tag anna"}};
}

}  // namespace quorate::kvctl
