#include <algorithm>
#include <chrono>
#include <cstdio>
#include <optional>
#include <string>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "tools/kvctl/admin/wait_loop.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/measure/reports.h"
#include "tools/kvctl/output/entry_printer.h"
#include "tools/kvctl/output/live_screen.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

constexpr size_t kTopKeyWidth = 32;

struct TopFlags {
  std::string name;
  uint32_t limit = 5;  // three lists fit on a terminal of 24 lines
  std::optional<std::string> watch{};
  uint64_t count = 0;  // 0: unlimited
};

std::string PerSecond(const Json& rate) {
  return fmt::format("{:.{}f}", rate.get<double>(), rate > 0 && rate < 10 ? 1 : 0);
}

std::string KeyOfRow(const Context& context, const Json& row) {
  const std::string key =
      row.contains("key")
          ? row["key"].get<std::string>()
          : Decode(row["key_b64"].get<std::string>(), Encoding::kBase64).value_or("");
  return BytesCell(context, key) + (row["truncated"] ? "…" : "");
}

std::vector<std::string> RefusalsIn(const Json& load) {
  std::vector<std::string> lines;
  for (const Json& row : load["keyspaces"]) {
    if (row["shed_per_second"] > 0) {
      lines.push_back(fmt::format(
          "{} sends more than the nodes can serve: {} requests a second are refused (kvctl health)",
          row["keyspace"].get<std::string>(), PerSecond(row["shed_per_second"])));
    }
  }
  return lines;
}

std::string TopText(const Context& context, const Json& load, size_t limit) {
  Table keyspaces(
      {"keyspace", "reads/s", "writes/s", "share", "failed/s", "read p99", "write p99"});
  std::vector<std::string> withheld;
  for (size_t i = 0; i < std::min(limit, load["keyspaces"].size()); ++i) {
    const Json& row = load["keyspaces"][i];
    const auto p99 = [](const Json& times) {
      return times.is_null() ? "-" : TimeText(times["p99"]);
    };
    keyspaces.Add({row["keyspace"], PerSecond(row["reads_per_second"]),
                   PerSecond(row["writes_per_second"]), PercentText(row["share"]),
                   PerSecond(row["failures_per_second"]), p99(row["read_ms"]),
                   p99(row["write_ms"])});
    if (row["keys_withheld"]) {
      withheld.push_back(row["keyspace"]);
    }
  }
  std::string text =
      load["keyspaces"].empty() ? "no requests in the last seconds\n" : keyspaces.Aligned();
  for (const std::string& line : RefusalsIn(load)) {
    text += Wrapped(line);
  }
  for (const std::string list : {"partitions", "keys"}) {
    Table table(
        {"keyspace", list == "keys" ? "key" : "partition", "reads/s", "writes/s", "of keyspace"});
    for (const Json& row : load[list]) {
      table.Add(
          {row["keyspace"],
           list == "keys" ? Cut(KeyOfRow(context, row), kTopKeyWidth) : row["partition"].dump(),
           PerSecond(row["reads_per_second"]), PerSecond(row["writes_per_second"]),
           PercentText(row["share"])});
    }
    text += load[list].empty() ? "" : "\n" + table.Aligned();
  }
  return text + (withheld.empty()
                     ? ""
                     : Wrapped(fmt::format("keys are left out where you may not read: {}",
                                           fmt::join(withheld, ", "))));
}

// For programs, all three lists are one table.
Table TopTable(const Context& context, const Json& load) {
  Table table(
      {"list", "keyspace", "partition", "key", "reads_per_second", "writes_per_second", "share"});
  for (const std::string list : {"keyspaces", "partitions", "keys"}) {
    for (const Json& row : load[list]) {
      table.Add({list, row["keyspace"], list == "keyspaces" ? "" : row["partition"].dump(),
                 list == "keys" ? KeyOfRow(context, row) : "", row["reads_per_second"].dump(),
                 row["writes_per_second"].dump(), row["share"].dump()});
    }
  }
  return table;
}

absl::Status ShowTop(Context& context, client::Client* client, const TopFlags& flags,
                     LiveScreen* screen) {
  const auto state = client->GetClusterState(context.admin_options());
  RETURN_IF_ERROR(context.Check(state));
  kv::v1::GetLoadRequest request;
  const bool has_flag = flags.name.empty() && context.options().typed_flags.contains("--keyspace");
  request.set_keyspace(has_flag ? context.options().keyspace : flags.name);
  const LoadResult result = AskLoad(context, client, state.state.nodes, request);
  RETURN_IF_ERROR(context.Check(result));
  Json load = {{"time", NowText()}};
  load.update(LoadJson(result, flags.limit, context.base64()));
  if (context.format() == Format::kTable) {
    const std::string text = TopText(context, load, flags.limit);
    context.WriteRaw(
        screen == nullptr ? text : screen->Next(NowText() + ", over the last 5 to 10 s\n" + text));
  } else if (screen != nullptr && context.json()) {
    context.WriteLine(load);
  } else {
    context.Print(TopTable(context, load), load);
    for (const std::string& line : context.json() ? std::vector<std::string>() : RefusalsIn(load)) {
      context.Remark(line);
    }
  }
  if (!result.silent.empty()) {
    context.Remark(
        fmt::format("the load of node {} is missing: no answer", fmt::join(result.silent, ", ")));
  }
  std::fflush(stdout);
  return absl::OkStatus();
}

absl::Status RunTop(Context& context, client::Client* client, const TopFlags& flags) {
  if (!flags.watch && !context.brief() && flags.count == 0) {
    return ShowTop(context, client, flags, /*screen=*/nullptr);
  }
  ASSIGN_OR_RETURN(const auto interval, ParseWatchInterval(flags.watch.value_or("")));
  LiveScreen screen;
  return ShowRepeatedly(context, interval, flags.count,
                        [&] { return ShowTop(context, client, flags, &screen); });
}

}  // namespace

void AddTopCommand(Command& root) {
  auto& flags = root.NewFlags<TopFlags>();
  Command& top = root.Add("top", "Show the busiest keyspaces, partitions and keys", RunTop, flags);
  top.Argument("[NAME]", &flags.name, "a keyspace; default: all").CompleteAs("KEYSPACE");
  top.Flag("--limit N", &flags.limit, "rows of each list")
      .Range(1, 10'000)
      .Default("5")
      .NoEnvironment();
  top.Flag("--watch TIME", &flags.watch,
           "refresh at this interval (default 2s); a terminal always does")
      .Values(0, 1);
  top.Flag("--count N", &flags.count, "stop after N updates");
  top.examples = {{"kvctl top", "refresh until interrupted"},
                  {"kvctl top orders --output json | jq '.keys[0]'", "print the busiest key"}};
}

}  // namespace quorate::kvctl
