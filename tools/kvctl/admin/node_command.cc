// init, version, node list, node settings.
#include <algorithm>

#include "absl/strings/numbers.h"
#include "fmt/format.h"
#include "nlohmann/json.hpp"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/fan_out.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/text_format.h"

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

// For a person: a size with its unit, a list or a long path over several lines.
std::vector<std::string> LinesOf(const client::NodeSetting& setting) {
  constexpr size_t kLineMax = 23;
  if (uint64_t bytes = 0; setting.name.find("bytes") != std::string::npos &&
                          absl::SimpleAtoi(setting.value, &bytes) && bytes >= 1024) {
    std::string size = BytesText(bytes);
    std::erase(size, ' ');  // as the node writes round ones
    return {size};
  }
  std::vector<std::string> lines;
  std::string_view rest = setting.value;
  while (rest.size() > kLineMax) {
    const size_t end = std::min(rest.find_last_of(",/", kLineMax - 1), rest.size() - 1) + 1;
    lines.emplace_back(rest.substr(0, end));
    rest.remove_prefix(end);
  }
  if (lines.empty() || !rest.empty()) {
    lines.emplace_back(rest);
  }
  return lines;
}

int PrintSettings(Context& context, const client::NodeStatus& node, const std::string& part) {
  Table table({"setting", "value", "from"});
  auto all = nlohmann::ordered_json::array();
  for (const client::NodeSetting& setting : node.settings) {
    if (setting.name.find(part) == std::string::npos) {
      continue;
    }
    const std::string from = setting.source.empty() ? "default" : setting.source;
    const std::vector<std::string> lines =
        context.brief() ? LinesOf(setting) : std::vector{setting.value};
    table.Add({Printable(setting.name), Printable(lines[0]), Printable(from)});
    for (size_t i = 1; i < lines.size(); ++i) {
      table.Add({"", Printable(lines[i]), ""});
    }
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
  constexpr char kSettings[] = "node settings";
  uint64_t number = 0;
  const bool names_node = absl::SimpleAtoi(flags.node, &number);
  const uint64_t node_id = names_node ? number : 0;
  if (!names_node && (!flags.part.empty() || flags.node.find(':') != std::string::npos)) {
    return context.FailUsage(kSettings, "NODE is an id from kvctl node list");
  }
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
  auto answer = AskAll<client::NodeStatusResult>(1, [&](size_t, auto handler) {
    client->NodeSettingsAsync(address, context.admin_options(), std::move(handler));
  })[0];
  if (!answer.ok()) {
    answer.status =
        absl::Status(answer.status.code(),
                     fmt::format("node {}: {}", address, std::string(answer.status.message())));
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
  return PrintSettings(context, answer.node, names_node ? flags.part : flags.node);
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
