#include <algorithm>
#include <cstdio>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "tools/kvctl/admin/replica_statuses.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/fan_out.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/entry_printer.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/record.h"

namespace quorate::kvctl {
namespace {

struct ConflictsFlags {
  std::string keyspace;
};

absl::Status ListSiblings(Context& context, client::Client* client, const std::string& name) {
  const client::Keyspace keyspace = client->keyspace(name);
  const bool base64 = context.base64();
  client::ScanOptions options;
  options.timeout = context.options().timeout;
  Table table({"key", "values"});
  Json rows = Json::array();
  do {
    client::ScanPage page = keyspace.Scan({}, options);
    RETURN_IF_ERROR(context.Check(page));
    for (client::ScanEntry& entry : page.entries) {
      if (entry.siblings.empty()) {
        continue;
      }
      entry.siblings.insert(entry.siblings.begin(), std::move(entry.value));
      table.Add({BytesCell(context, entry.key), fmt::to_string(entry.siblings.size())});
      Json& row = rows.emplace_back(Json::object());
      SetBytes(row, "key", entry.key, base64);
      row["values"] = Json::array();
      for (const std::string& value : entry.siblings) {
        SetBytes(row["values"].emplace_back(Json::object()), "value", value, base64);
      }
    }
    options.page_token = std::move(page.next_page_token);
  } while (!options.page_token.empty());
  context.Print(table, {{"conflicts", std::move(rows)}}, "conflicts");
  return absl::OkStatus();
}

// By key and version: several owners see the same.
using LostValues = std::map<std::pair<std::string, client::Version>, client::LostValue>;

Json PrintableLost(const Context& context, const LostValues& all, Table* table) {
  const bool base64 = context.base64();
  Json rows = Json::array();
  for (const auto& [name, lost] : all) {
    table->Add({BytesCell(context, lost.key),
                lost.deleted ? "(removed)" : BytesCell(context, lost.value),
                fmt::format("{} s ago", lost.age.count() / 1000), lost.kept_version.ToHex()});
    Json& row = rows.emplace_back(Json::object());
    SetBytes(row, "key", lost.key, base64);
    SetBytes(row, "value", lost.value, base64);
    row["deleted"] = lost.deleted;
    row["version"] = lost.version.ToHex();
    row["kept_version"] = lost.kept_version.ToHex();
    row["age_ms"] = lost.age.count();
  }
  return rows;
}

absl::Status RunConflicts(Context& context, client::Client* client, const ConflictsFlags& flags) {
  auto state = client->GetClusterState(context.admin_options());
  RETURN_IF_ERROR(context.Check(state));
  const client::KeyspaceInfo* const keyspace = FindKeyspace(state.state, flags.keyspace);
  if (keyspace != nullptr && keyspace->policy.conflict == client::Conflict::kSiblings) {
    return ListSiblings(context, client, flags.keyspace);
  }
  std::erase_if(state.state.nodes, [](const client::Node& node) { return node.removed; });
  const auto& nodes = state.state.nodes;
  const auto answers =
      FanOut<client::ListConflictsResult>(nodes.size(), [&](size_t i, auto handler) {
        client->ListConflictsAsync(nodes[i].address, flags.keyspace, context.admin_options(),
                                   std::move(handler));
      });
  LostValues all;
  uint64_t dropped = 0;
  std::vector<uint64_t> silent;
  for (size_t i = 0; i < answers.size(); ++i) {
    const client::ListConflictsResult& answer = answers[i];
    if (!answer.ok()) {
      silent.push_back(nodes[i].id);
      if (silent.size() == nodes.size()) {
        return context.Check(answer);
      }
      continue;
    }
    dropped += answer.dropped;
    for (const client::LostValue& lost : answer.lost) {
      all.emplace(std::pair(lost.key, lost.version), lost);
    }
  }
  Table table({"key", "lost value", "seen", "kept version"});
  Json rows = PrintableLost(context, all, &table);
  if (!silent.empty() && !context.json()) {
    fmt::print(stderr, "conflicts seen by nodes {} are missing: they do not answer\n",
               fmt::join(silent, ", "));
  }
  context.Print(table, {{"conflicts", std::move(rows)}, {"dropped", dropped}, {"silent", silent}},
                "conflicts");
  return absl::OkStatus();
}

}  // namespace

void AddConflictsCommand(Command& root) {
  auto& flags = root.NewFlags<ConflictsFlags>();
  Command& conflicts =
      root.Add("conflicts", "List concurrent writes to the same key", RunConflicts, flags);
  conflicts.Argument("KEYSPACE", &flags.keyspace, "a quorum keyspace");
  conflicts.examples = {{"kvctl conflicts carts --output json", "show lost or unmerged values"}};
}

}  // namespace quorate::kvctl
