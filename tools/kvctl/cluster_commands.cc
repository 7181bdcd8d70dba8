// init, version, node list, node settings.
#include <algorithm>

#include "fmt/format.h"
#include "nlohmann/json.hpp"
#include "tools/kvctl/ask_all.h"
#include "tools/kvctl/commands.h"
#include "tools/kvctl/encoding.h"
#include "tools/kvctl/node_answers.h"

namespace quorate::kvctl {

int RunInit(Context& context, const InitFlags& flags) {
  client::Client* client = context.Connect("init");
  if (client == nullptr) {
    return kExitUsage;
  }
  // Only ever one node: an init without an answer that is carried to another one could make two
  // clusters.
  const std::string address = FirstAddress(context.options());
  const auto result = client->Init(address, flags.force, context.admin_options());
  if (!result.ok()) {
    return context.Fail("init", result);
  }
  Table table({"cluster", "node", "created"});
  table.Add({result.cluster_id, fmt::to_string(result.node_id), result.created ? "yes" : "no"});
  context.Print(table, {{"cluster_id", result.cluster_id},
                        {"node_id", result.node_id},
                        {"created", result.created}});
  return kExitDone;
}

int RunNodeList(Context& context) {
  NodeAnswers answers;
  int code = kExitDone;
  if (!AskNodes(context, "node list", &answers, &code)) {
    return code;
  }
  context.Print(context.format() == Format::kTable
                    ? NodeTableForTerminal(answers, nullptr, /*with_removed=*/true)
                    : NodeTable(answers),
                {{"nodes", NodesJson(answers)}}, "nodes");
  return kExitDone;
}

namespace {

int PrintSettings(Context& context, const client::NodeStatus& node, const std::string& part) {
  Table table({"setting", "value", "from"});
  auto all = nlohmann::ordered_json::array();
  for (const client::NodeSetting& setting : node.settings) {
    if (setting.name.find(part) == std::string::npos) {
      continue;
    }
    const std::string from = setting.source.empty() ? "default" : setting.source;
    table.Add({Printable(setting.name), Printable(setting.value), Printable(from)});
    all.push_back({{"setting", setting.name}, {"value", setting.value}, {"from", from}});
  }
  if (all.empty()) {
    return context.FailAs("node settings", kExitNotFound, "not-found",
                          fmt::format("no setting has '{}' in its name", Printable(part)));
  }
  context.Print(table, {{"node", node.node_id}, {"settings", std::move(all)}}, "settings");
  return kExitDone;
}

}  // namespace

int RunNodeSettings(Context& context, const NodeSettingsFlags& flags) {
  const uint64_t node_id = flags.node;
  constexpr char kSettings[] = "node settings";
  client::Client* client = context.Connect(kSettings);
  if (client == nullptr) {
    return kExitUsage;
  }
  std::string address = FirstAddress(context.options());
  if (node_id != 0) {
    const auto state = client->GetClusterState(context.admin_options());
    const auto& nodes = state.state.nodes;
    const auto node = std::find_if(nodes.begin(), nodes.end(),
                                   [node_id](const auto& each) { return each.id == node_id; });
    if (node == nodes.end()) {
      return state.ok() ? context.FailAs(kSettings, kExitNotFound, "not-found",
                                         fmt::format("there is no node {}", node_id))
                        : context.Fail(kSettings, state);
    }
    address = node->address;
  }
  const auto answer = AskAll<client::NodeStatusResult>(1, [&](size_t, auto handler) {
    client->NodeSettingsAsync(address, context.admin_options(), std::move(handler));
  })[0];
  if (!answer.ok()) {
    return context.Fail(kSettings, answer);
  }
  if (node_id != 0 && answer.node.node_id != node_id) {
    return context.FailAs(kSettings, kExitUnreachable, "unreachable",
                          fmt::format("node {} answers at its address", answer.node.node_id));
  }
  if (answer.node.settings.empty()) {
    return context.FailAs(kSettings, kExitRefused, "not-available-yet",
                          "the node runs an earlier version, which does not report them");
  }
  return PrintSettings(context, answer.node, flags.part);
}

int RunVersion(Context& context) {
  Table table({"version"});
  table.Add({QUORATE_VERSION});
  if (context.format() == Format::kTable || context.format() == Format::kPlain) {
    context.Write("kvctl " QUORATE_VERSION "\n");
  } else {
    context.Print(table, {{"version", QUORATE_VERSION}});
  }
  return kExitDone;
}

}  // namespace quorate::kvctl
