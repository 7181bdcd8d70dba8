#include "tools/kvctl/admin/node_statuses.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/status/status.h"
#include "common/address.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

// A node that answers nothing must not keep the others' answers from being shown.
constexpr std::chrono::seconds kStatusTimeoutMax(2);
// The resolver waits so long for a name server that is down, also if the hosts file has the name.
constexpr std::chrono::milliseconds kResolveTimeMax(2500);
// Under writes a follower is always a little behind. So it gets these pauses, a second in all, to
// reach the index that its leader had at the first look.
constexpr std::array kCatchUpPausesMs = {20, 180, 800};

client::AdminOptions OptionsWithin(Duration timeout) {
  return {.timeout = std::min<Duration>(timeout, kStatusTimeoutMax)};
}

// "-" for 0, which a node says that does not know.
std::string Bytes(uint64_t bytes) { return bytes == 0 ? "-" : BytesText(bytes); }

// In requests a second.
struct Rates {
  double requests = 0;
  double errors = 0;
};

// Returns nullopt if either sample is missing, or the node restarted between them.
std::optional<Rates> RatesOf(uint64_t node_id, const NodeStatuses& answers,
                             const NodeStatuses* before) {
  const client::NodeStatus* now = answers.StatusOf(node_id);
  const client::NodeStatus* then = before == nullptr ? nullptr : before->StatusOf(node_id);
  const double seconds =
      before == nullptr ? 0 : std::chrono::duration<double>(answers.when - before->when).count();
  if (now == nullptr || then == nullptr || now->boot != then->boot || seconds <= 0 ||
      now->requests_total == 0 || now->requests_total < then->requests_total ||
      now->failures_total < then->failures_total) {
    return std::nullopt;
  }
  return Rates{
      .requests = static_cast<double>(now->requests_total - then->requests_total) / seconds,
      .errors = static_cast<double>(now->failures_total - then->failures_total) / seconds};
}

constexpr std::string_view kStrangerWords = " answers at this address";

// `with_reason` says why a node is not ready, or which other node answers at its address.
std::string StateOf(const client::Node& node, const client::NodeStatusResult& answer, bool is_empty,
                    bool with_reason) {
  if (node.removed) {
    return "removed";
  }
  if (node.drained && is_empty) {
    return "drained";
  }
  if (!answer.ok()) {
    const std::string why(answer.status.message());
    return with_reason && why.ends_with(kStrangerWords) ? why : "no answer";
  }
  const client::NodeStatus& status = answer.node;
  if (status.ready) {
    return node.drained ? "draining" : "ready";
  }
  return with_reason && !status.not_ready_reason.empty() ? status.not_ready_reason : "not ready";
}

// A new node may have taken a lost node's address. Its reply must not count for the lost one.
void RejectWrongNode(const std::string& cluster_id, uint64_t node_id,
                     client::NodeStatusResult* answer) {
  const bool is_foreign = !answer->node.cluster_id.empty() && answer->node.cluster_id != cluster_id;
  if (!answer->ok() || (answer->node.node_id == node_id && !is_foreign)) {
    return;
  }
  answer->outcome = client::Outcome::kNotDone;
  answer->reason = client::Reason::kUnreachable;
  answer->status =
      absl::UnavailableError(fmt::format("node {}{}{}", answer->node.node_id,
                                         is_foreign ? " of another cluster" : "", kStrangerWords));
}

std::vector<uint64_t> PeersOfOtherHistory(const client::NodeStatus& status) {
  std::vector<uint64_t> peers;
  for (const client::PeerView& peer : status.peers) {
    if (peer.other_history) {
      peers.push_back(peer.node_id);
    }
  }
  return peers;
}

Json NodeJson(const client::Node& node, const client::NodeStatusResult& answer) {
  const client::NodeStatus& status = answer.node;
  return {{"id", node.id},
          {"address", node.address},
          {"peer_address", node.peer_address},
          {"http_address", node.http_address},
          {"zone", node.zone},
          {"weight", node.weight},
          {"drained", node.drained},
          {"leaders_drained", node.leaders_drained},
          {"removed", node.removed},
          {"feature_level", node.feature_level},
          {"alive", answer.ok()},
          {"ready", answer.ok() && status.ready},
          {"not_ready_reason",
           answer.ok() ? status.not_ready_reason : std::string(answer.status.message())},
          {"version", status.version},
          {"boot", status.boot},
          {"uptime_ms", status.uptime_ms},
          {"epoch", status.epoch},
          {"replicas", status.replicas},
          {"leaders", status.leaders},
          {"requests_total", status.requests_total},
          {"errors_total", status.errors_total},
          {"memory_bytes", status.memory_bytes},
          {"disk_bytes", status.disk_bytes},
          {"disk_total_bytes", status.disk_total_bytes},
          {"disk_free_bytes", status.disk_free_bytes},
          {"failures_total", status.failures_total},
          {"hints", status.hints},
          {"clock_offset_ms", status.clock_offset ? Json(status.clock_offset->count()) : Json()},
          {"line", status.line},
          {"leads_meta", status.leads_meta},
          {"other_history", PeersOfOtherHistory(status)}};
}

Table NodeRows(const NodeStatuses& answers, const NodeStatuses* before, bool for_terminal,
               bool with_removed) {
  std::vector<std::string> columns = {"id",   "address", "state", "leaders", "replicas",
                                      "zone", "weight",  "epoch", "uptime",  "version"};
  if (before != nullptr) {
    columns.insert(columns.end(), {for_terminal ? "req/s" : "requests_per_second",
                                   for_terminal ? "err/s" : "errors_per_second", "memory", "disk"});
  }
  Table table(columns);
  for (size_t i = 0; i < answers.statuses.size(); ++i) {
    const client::Node& node = answers.state.nodes[i];
    const client::NodeStatusResult& answer = answers.statuses[i];
    const client::NodeStatus& status = answer.node;
    if (node.removed && !with_removed) {
      continue;
    }
    const bool is_empty = node.drained && ReplicasAt(answers.state, node.id) == 0;
    std::vector<std::string> row = {fmt::to_string(node.id), node.address,
                                    StateOf(node, answer, is_empty, !for_terminal)};
    const auto add = [&](const std::string& cell) { row.push_back(answer.ok() ? cell : "-"); };
    add(fmt::to_string(status.leaders));
    add(fmt::to_string(status.replicas));
    row.insert(row.end(), {node.zone, fmt::to_string(node.weight)});
    add(fmt::to_string(status.epoch));
    add(DurationText(status.uptime_ms));
    add(status.version);
    if (before != nullptr) {
      const auto rates = RatesOf(node.id, answers, before);
      add(rates ? fmt::format("{:.1f}", rates->requests) : "-");
      add(rates ? fmt::format("{:.1f}", rates->errors) : "-");
      add(Bytes(status.memory_bytes));
      add(Bytes(status.disk_bytes));
    }
    table.Add(std::move(row), node.removed || is_empty ? Table::Mark::kNone
                              : !answer.ok()           ? Table::Mark::kBad
                              : !status.ready          ? Table::Mark::kWarning
                                                       : Table::Mark::kNone);
  }
  return table;
}

// Returns the applied index of its leader for each voter, by incarnation.
std::map<uint64_t, uint64_t> IndexesToReach(const ReplicaStatuses& replicas) {
  std::map<uint64_t, uint64_t> indexes;
  for (const auto& [node, listed] : replicas) {
    for (const client::ReplicaStatus& leader : listed.replicas) {
      if (leader.role != client::ReplicaRole::kLeader) {
        continue;
      }
      for (const uint64_t voter : leader.voters) {
        if (!std::ranges::contains(leader.awaiting_snapshot, voter)) {
          indexes[voter] = std::max(indexes[voter], leader.applied_index);
        }
      }
    }
  }
  return indexes;
}

void FindVotersBehind(ClusterLink& link, NodeStatuses* answers) {
  const std::map<uint64_t, uint64_t> indexes = IndexesToReach(answers->replicas);
  std::set<uint64_t> to_ask;  // nodes
  const auto look = [&](const ReplicaStatuses& replicas) {
    to_ask.clear();
    for (const auto& [node, listed] : replicas) {
      for (const client::ReplicaStatus& replica : listed.replicas) {
        const auto index = indexes.find(replica.incarnation);
        if (index != indexes.end() && replica.applied_index < index->second) {
          answers->behind.insert(replica.incarnation);
          to_ask.insert(node);
        } else {
          answers->behind.erase(replica.incarnation);
        }
      }
    }
  };
  look(answers->replicas);
  for (size_t i = 0; i < kCatchUpPausesMs.size() && !to_ask.empty(); ++i) {
    link.SleepUntil(link.Now() + std::chrono::milliseconds(kCatchUpPausesMs.at(i)));
    std::vector<client::Node> nodes = answers->state.nodes;
    std::erase_if(nodes, [&to_ask](const auto& node) { return !to_ask.contains(node.id); });
    look(AskReplicas(link, nodes, "", /*checksum=*/false));
  }
}

}  // namespace

size_t ReplicasAt(const client::ClusterState& state, uint64_t node_id) {
  size_t count = Holds(state.meta.replicas, node_id) || Holds(state.meta.coming, node_id) ? 1 : 0;
  for (const auto& keyspace : state.keyspaces) {
    for (const auto& partition : keyspace.partitions) {
      count += Holds(partition.replicas, node_id) || Holds(partition.coming, node_id) ||
                       Holds(partition.read_replicas, node_id)
                   ? 1
                   : 0;
    }
  }
  return count;
}

std::vector<client::KeyspaceInfo> NodeStatuses::VisibleKeyspaces() const {
  std::vector<client::KeyspaceInfo> visible = state.keyspaces;
  std::erase_if(visible, [this](const auto& keyspace) { return hidden.contains(keyspace.name); });
  return visible;
}

const client::NodeStatus* NodeStatuses::StatusOf(uint64_t node_id) const {
  for (size_t i = 0; i < statuses.size(); ++i) {
    if (state.nodes[i].id == node_id && statuses[i].ok()) {
      return &statuses[i].node;
    }
  }
  return nullptr;
}

client::AdminOptions OptionsForEachNode(const Context& context) {
  return OptionsWithin(context.options().timeout);
}

client::AdminOptions OptionsForStatus(Duration timeout, const std::string& address) {
  client::AdminOptions options = OptionsWithin(timeout);
  if (!IsLoopback(address) && !IsNumericHost(HostAndPortOf(address).host)) {
    options.timeout = std::min<Duration>(options.timeout + kResolveTimeMax, timeout);
  }
  return options;
}

absl::StatusOr<NodeStatuses> AskNodes(Context& context,
                                      client::Result (*ask)(ClusterLink&, NodeStatuses*)) {
  RETURN_IF_ERROR(context.Connect().status());
  ClusterLink link = LinkOf(context);
  NodeStatuses answers;
  RETURN_IF_ERROR(context.Check(ask(link, &answers)));
  return answers;
}

client::Result AskNodes(ClusterLink& link, NodeStatuses* answers) {
  WholeState read = AskWholeState(link);
  if (!read.ok()) {
    return read;
  }
  *answers = {};
  answers->state = std::move(read.state);
  answers->hidden = std::move(read.hidden);
  const auto& nodes = answers->state.nodes;
  answers->statuses =
      link.WaitForAll<client::NodeStatusResult>(nodes.size(), [&](size_t i, auto handler) {
        if (nodes[i].removed) {
          client::NodeStatusResult answer;
          answer.outcome = client::Outcome::kNotDone;
          answer.reason = client::Reason::kUnreachable;
          answer.status = absl::UnavailableError("given up by kvctl node remove");
          handler(std::move(answer));
          return;
        }
        link.client().GetNodeStatus(nodes[i].address,
                                    OptionsForStatus(link.options().timeout, nodes[i].address),
                                    std::move(handler));
      });
  answers->when = link.Now();
  for (size_t i = 0; i < nodes.size(); ++i) {
    RejectWrongNode(answers->state.cluster_id, nodes[i].id, &answers->statuses[i]);
  }
  return read;
}

std::vector<client::Node> NodesThatAnswer(const NodeStatuses& answers) {
  std::vector<client::Node> nodes = answers.state.nodes;
  std::erase_if(nodes,
                [&answers](const auto& node) { return answers.StatusOf(node.id) == nullptr; });
  return nodes;
}

client::Result AskForHealth(ClusterLink& link, NodeStatuses* answers) {
  client::Result asked = AskNodes(link, answers);
  if (!asked.ok()) {
    return asked;
  }
  answers->replicas = AskReplicas(link, NodesThatAnswer(*answers), "", /*checksum=*/false);
  if (std::any_of(answers->statuses.begin(), answers->statuses.end(),
                  [](const auto& answer) { return answer.ok() && answer.node.leads_meta; })) {
    auto listed = link.Wait<client::ListTasksResult>([&link](auto done) {
      link.client().ListTasks(OptionsWithin(link.options().timeout), std::move(done));
    });
    answers->tasks = std::move(listed.tasks);
    answers->advice = std::move(listed.advice);
  }
  FindVotersBehind(link, answers);
  return asked;
}

bool HasSuccessor(const NodeStatuses& answers, const client::Node& node) {
  return std::ranges::any_of(answers.state.nodes, [&](const client::Node& other) {
    return other.id > node.id && other.address == node.address &&
           answers.StatusOf(other.id) != nullptr;
  });
}

bool IsHeardByOthers(const NodeStatuses& answers, uint64_t node_id) {
  return std::any_of(answers.statuses.begin(), answers.statuses.end(), [node_id](const auto& each) {
    return std::any_of(each.node.peers.begin(), each.node.peers.end(), [node_id](const auto& peer) {
      return peer.node_id == node_id && peer.alive;
    });
  });
}

bool IsTransient(client::Reason reason) {
  return reason == client::Reason::kUnreachable || reason == client::Reason::kDeadline ||
         reason == client::Reason::kCannotServe || reason == client::Reason::kOverloaded;
}

absl::Status CheckMetaCall(Context& context, client::Result result) {
  if (result.reason == client::Reason::kCannotServe) {
    result.status = absl::Status(
        result.status.code(),
        fmt::format(
            "{}; where the meta group has lost its majority for good, see kvctl cluster recover",
            std::string(result.status.message())));
  }
  return context.Check(result);
}

uint64_t MetaLeader(const client::ClusterState& state) {
  const auto leader = state.leaders.find(0);
  return leader == state.leaders.end() ? 0 : leader->second;
}

std::string StateText(const NodeStatuses& answers, size_t index) {
  const client::Node& node = answers.state.nodes[index];
  return StateOf(node, answers.statuses[index],
                 node.drained && ReplicasAt(answers.state, node.id) == 0, /*with_reason=*/false);
}

Table NodeTable(const NodeStatuses& answers, const NodeStatuses* before) {
  return NodeRows(answers, before, /*for_terminal=*/false, /*with_removed=*/true);
}

Table NodeTableForTerminal(const NodeStatuses& answers, const NodeStatuses* before,
                           bool with_removed) {
  Table table = NodeRows(answers, before, /*for_terminal=*/true, with_removed).Without("epoch");
  const auto& nodes = answers.state.nodes;
  if (std::all_of(nodes.begin(), nodes.end(), [](const auto& node) { return node.zone.empty(); })) {
    table = table.Without("zone");
  }
  if (std::all_of(nodes.begin(), nodes.end(), [](const auto& node) { return node.weight == 1; })) {
    table = table.Without("weight");
  }
  return table.Fitted({"version", "uptime", "weight", "zone", "disk", "memory", "replicas"});
}

Json NodesJson(const NodeStatuses& answers, const NodeStatuses* before) {
  Json nodes = Json::array();
  for (size_t i = 0; i < answers.statuses.size(); ++i) {
    const client::Node& node = answers.state.nodes[i];
    Json json = NodeJson(node, answers.statuses[i]);
    if (before != nullptr) {
      const auto rates = RatesOf(node.id, answers, before);
      json["requests_per_second"] = rates ? Json(rates->requests) : Json();
      json["errors_per_second"] = rates ? Json(rates->errors) : Json();
    }
    nodes.push_back(std::move(json));
  }
  return nodes;
}

bool Holds(const std::vector<client::ReplicaRef>& replicas, uint64_t node_id) {
  return std::any_of(replicas.begin(), replicas.end(),
                     [node_id](const auto& replica) { return replica.node_id == node_id; });
}

std::string LeftAt(const NodeStatuses& answers, uint64_t node_id) {
  const client::NodeStatus* status = answers.StatusOf(node_id);
  // The node may know of a replica that this state does not have yet.
  const size_t replicas = std::max<size_t>(ReplicasAt(answers.state, node_id),
                                           status == nullptr ? 0 : status->replicas);
  if (replicas > 0) {
    return fmt::format("{} replicas left", replicas);
  }
  if (status == nullptr) {
    return std::string(kSilentNode);
  }
  if (status->hints_uncounted) {
    return "no replicas left; it still counts the hints that it holds for other nodes";
  }
  return status->hints == 0
             ? ""
             : fmt::format("{} writes left to hand over to other nodes", status->hints);
}

std::string BlockerOf(Context& context, client::Client* client,
                      const std::function<bool(const client::ClusterTask&)>& is_meant) {
  const auto listed = client->ListTasks(OptionsForEachNode(context));
  if (listed.reason == client::Reason::kCannotServe) {
    return "; " + std::string(listed.status.message());
  }
  const auto task = std::find_if(listed.tasks.begin(), listed.tasks.end(), is_meant);
  return task == listed.tasks.end() || task->waits_for.empty() ? ""
                                                               : "; " + Printable(task->waits_for);
}

client::Result NoKeyspace(const std::string& keyspace) {
  client::Result result;
  result.outcome = client::Outcome::kNotDone;
  result.reason = client::Reason::kKeyspaceNotFound;
  result.status = absl::NotFoundError(fmt::format("no keyspace is named {}", keyspace));
  return result;
}

absl::Status NoKeyspaceError(Context& context, const std::string& keyspace) {
  return context.Check(NoKeyspace(keyspace));
}

}  // namespace quorate::kvctl
