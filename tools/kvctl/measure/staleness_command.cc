// `kvctl staleness` and `kvctl tune`, which show the same samples.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <fstream>
#include <string>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "common/text_parsing.h"
#include "fmt/format.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/measure/reports.h"
#include "tools/kvctl/measure/tuning_plot.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

constexpr uint32_t kSamplesAskedMax = 40'000;
constexpr int kCurveWidth = 40;

struct StalenessFlags {
  std::string keyspace;
  double window_ms = 300'000;
  TuningGoals goals;
  std::string plot;
};

Option::Parse MillisecondsInto(double* target, double least, double most, const char* range) {
  return [=](const std::string& text) {
    *target = text == "0" ? 0 : ParseMilliseconds(text).value_or(-1);
    return *target >= least && *target <= most ? ""
                                               : fmt::format("'{}' is not a time {}", text, range);
  };
}

SamplesResult FetchSamples(Context& context, client::Client* client, const StalenessFlags& flags) {
  return AskSamples(context, client, flags.keyspace,
                    std::chrono::milliseconds(static_cast<int64_t>(flags.window_ms)),
                    kSamplesAskedMax);
}

std::string SummaryLine(const Json& report) {
  return Wrapped(fmt::format("{}: {}", report["keyspace"].get<std::string>(),
                             report["summary"].get<std::string>()));
}

// A number for programs; empty for null.
std::string NumberCell(const Json& number) { return number.is_null() ? "" : number.dump(); }

std::string CurveText(const Json& report) {
  if (report["basis"] == NameOf(Basis::kGuaranteed)) {
    return "\nA read sees every write that was acknowledged before it (guaranteed).\n";
  }
  Table table({"after", "at least", "estimate", "at most", ""});
  for (const Json& point : report["curve"]) {
    std::string bar;
    for (int i = 0; i < kCurveWidth; ++i) {
      const double at = (i + 0.5) / kCurveWidth;
      bar += at < point["lower"]      ? "█"
             : at < point["estimate"] ? "▓"
             : at < point["upper"]    ? "░"
                                      : "";
    }
    table.Add({TimeText(point["after_ms"]), PercentText(point["lower"]),
               PercentText(point["estimate"]), PercentText(point["upper"]), bar});
    if (point["lower"] == 1) {
      break;
    }
  }
  return fmt::format(
      "\nChance that a read sees a write, by the time since its acknowledgement ({}):\n{}"
      "These samples cannot show fewer stale reads than {}.\n",
      report["basis"].get<std::string>(), table.Aligned(), PercentText(report["resolution"]));
}

std::string ReplicasText(const Json& report, bool has_log) {
  Table table({"node", "samples", "p50", "p99", "max", "lag p50", "lag p99", "lag max"});
  for (const Json& replica : report["replicas"]) {
    std::vector<std::string> row = {replica["node"].is_null() ? "all" : replica["node"].dump(),
                                    replica["samples"].dump()};
    for (const char* const which : {"p50", "p99", "max"}) {
      row.push_back(TimeText(replica["delay_ms"][which]));
    }
    for (const char* const which : {"p50", "p99", "max"}) {
      const Json& lag = replica["lag_entries"];
      row.push_back(lag.is_null() ? "-" : fmt::format("{:.0f}", lag[which].get<double>()));
    }
    table.Add(std::move(row));
  }
  return fmt::format(
      "\nTime from the acknowledgement until a replica shows a write{} (measured):\n{}",
      has_log ? ",\nand its lag in entries" : "",
      (has_log ? table : table.Without("lag p50").Without("lag p99").Without("lag max")).Aligned());
}

std::string RegionsText(const Json& report) {
  Table table({"region", "at once", "p50", "p99", "basis"});
  for (const Json& each : report["regions"]) {
    if (!each["curve"].empty()) {
      table.Add({each["region"], PercentText(each["curve"][0]["estimate"]),
                 TimeText(each["wait_ms"]["p50"]), TimeText(each["wait_ms"]["p99"]),
                 each["basis"]});
    }
  }
  return "\nBy the reader's region: the chance to see a write at once, and the wait for it:\n" +
         table.Aligned();
}

absl::Status RunStaleness(Context& context, client::Client* client, const StalenessFlags& flags) {
  const SamplesResult result = FetchSamples(context, client, flags);
  RETURN_IF_ERROR(context.Check(result));
  const Json report = StalenessJson(result.samples);
  if (context.format() == Format::kTable) {
    const bool has_log = result.samples.keyspace.policy.replication != client::Replication::kQuorum;
    context.Write(
        SummaryLine(report) + (report["curve"].empty() ? "" : CurveText(report)) +
        (report["curve"].empty() || !report.contains("regions") ? "" : RegionsText(report)) +
        (report["replicas"].empty() ? "" : ReplicasText(report, has_log)));
    return absl::OkStatus();
  }
  Table table({"after_ms", "lower", "estimate", "upper", "basis"});
  for (const Json& point : report["curve"]) {
    table.Add({NumberCell(point["after_ms"]), NumberCell(point["lower"]),
               NumberCell(point["estimate"]), NumberCell(point["upper"]), report["basis"]});
  }
  context.Print(table, report);
  std::fflush(stdout);
  context.Remark(report["summary"].get<std::string>());
  return absl::OkStatus();
}

Table TuningTable(const Json& report) {
  Table table({"flags", "read_p50_ms", "read_p99_ms", "read_basis", "write_p50_ms", "write_p99_ms",
               "write_basis", "stale", "stale_below", "stale_basis", "meets_goals", "chosen"});
  for (const Json& each : report["settings"]) {
    std::vector<std::string> row = {each["flags"]};
    for (const char* const kind : {"read", "write"}) {
      row.insert(row.end(), {NumberCell(each[kind]["p50_ms"]), NumberCell(each[kind]["p99_ms"]),
                             each[kind]["basis"].get<std::string>()});
    }
    row.insert(row.end(), {NumberCell(each["stale"]["probability"]), each["stale"]["below"].dump(),
                           each["stale"]["basis"].get<std::string>(), each["meets_goals"].dump(),
                           each["chosen"].dump()});
    table.Add(std::move(row));
  }
  return table;
}

std::vector<std::string> TuningRow(const char* sign, const std::string& name, const Json& figures) {
  const auto millis = [](const Json& time) {
    return time.is_null() ? "fails"
                          : fmt::format("{:.{}f}", time.get<double>(),
                                        time < 1    ? 2
                                        : time < 10 ? 1
                                                    : 0);
  };
  std::vector<std::string> row = {sign, name};
  for (const Json& latency : {figures["read"], figures["write"]}) {
    row.push_back(latency["basis"] == NameOf(Basis::kNoData)
                      ? "-"
                      : fmt::format("{}{}/{}",
                                    latency["basis"] == NameOf(Basis::kPredicted) ? "~" : "",
                                    millis(latency["p50_ms"]), millis(latency["p99_ms"])));
  }
  row.push_back(StaleText(figures["stale"]));
  return row;
}

std::string TuningText(const Json& report) {
  Table table({"", "setting", "read ms", "write ms", "stale"});
  std::string lost;
  bool has_heading = false;
  for (const Json& each : report["settings"]) {
    std::string flags = each["flags"];
    if (const size_t at = flags.find(" --durability"); at != std::string::npos) {
      if (!std::exchange(has_heading, true)) {
        table.Add({"", fmt::format("with{}:", flags.substr(at)), "", "", ""});
      }
      flags.resize(at);
    }
    table.Add(TuningRow(each["chosen"]        ? ">"
                        : each["meets_goals"] ? "+"
                                              : "",
                        flags + (each["present"] ? " (present)" : ""), each));
    for (const Json& there : each.value("regions", Json::array())) {
      table.Add(TuningRow("", "  in " + there["region"].get<std::string>(), there));
    }
    for (const Json& text : each["chosen"] ? each["lost"] : Json::array()) {
      lost += Wrapped("lost: " + text.get<std::string>());
    }
  }
  const Json& goals = report["goals"];
  return Wrapped(fmt::format(
             "Goals: at most {} of reads are stale {} a write{}.",
             PercentText(goals["stale_probability"]),
             goals["after_ms"] == 0 ? "right after" : TimeText(goals["after_ms"]) + " after",
             goals["p99_ms"].is_null() ? "" : ", and p99 is below " + TimeText(goals["p99_ms"]))) +
         "\n" + table.Aligned() +
         Wrapped(
             "Times are p50/p99, and \"fails\" means that too few replicas answered. ~ is "
             "predicted, \"never\" is guaranteed, and the rest is measured. + meets the goals, and "
             "> is advised.") +
         "\n" + Wrapped(report["advice"].get<std::string>()) +
         (report["command"].is_null() ? "" : "  " + report["command"].get<std::string>() + "\n") +
         lost;
}

absl::Status RunTune(Context& context, client::Client* client, const StalenessFlags& flags) {
  const TuningGoals& goals = flags.goals;
  if (!(goals.stale_probability >= 0 && goals.stale_probability <= 1)) {
    return UsageError("--stale-probability: a number from 0 to 1, such as 0.001");
  }
  const SamplesResult result = FetchSamples(context, client, flags);
  RETURN_IF_ERROR(context.Check(result));
  const Json report = TuningJson(result.samples, goals, Tune(result.samples, goals));
  if (context.format() == Format::kTable) {
    context.Write(SummaryLine(report) + (result.samples.writes.empty() ? "" : TuningText(report)));
  } else {
    context.Print(TuningTable(report), report, "settings");
    std::fflush(stdout);
    context.Remark(fmt::format(
        "{}. {} {}", report["summary"].get<std::string>(), report["advice"].get<std::string>(),
        report["command"].is_null() ? "" : report["command"].get<std::string>()));
  }
  if (!flags.plot.empty() && !(std::ofstream(flags.plot) << TuningPlot(report) << std::flush)) {
    return CommandError(kExitRefused, "refused", fmt::format("{} cannot be written", flags.plot));
  }
  const bool has_choice = std::ranges::any_of(
      report["settings"], [](const Json& each) { return each["chosen"] == true; });
  return ExitWith(has_choice ? kExitDone : kExitRefused);
}

}  // namespace

void AddStalenessCommands(Command& root) {
  auto& flags = root.NewFlags<StalenessFlags>();
  Command& staleness =
      root.Add("staleness", "Show how soon reads see a write, as measured", RunStaleness, flags);
  Command& tune =
      root.Add("tune", "Compare the latency and staleness of all settings", RunTune, flags);
  for (Command* const command : {&staleness, &tune}) {
    command->Argument("KEYSPACE", &flags.keyspace);
    command
        ->Flag("--window TIME", MillisecondsInto(&flags.window_ms, 1000, 600'000, "from 1s to 10m"),
               "use the samples of this much time, up to 10m")
        .Default("5m");
  }
  staleness.examples = {{"kvctl staleness carts", "draw the chance that a read sees a write"},
                        {"kvctl staleness carts --window 10s", "look only at the last seconds"}};
  tune.Flag("--p99 TIME", MillisecondsInto(&flags.goals.p99_ms, 0.001, kNever, "such as 5ms"),
            "goal: the p99 latency of reads and of writes");
  tune.Flag("--stale-probability P", &flags.goals.stale_probability,
            "goal: the highest chance that a read misses a write")
      .Default("0.001");
  tune.Flag("--after TIME", MillisecondsInto(&flags.goals.after_ms, 0, kNever, "such as 10ms"),
            "that read begins this long after the write is acknowledged")
      .Default("0ms")
      .NoEnvironment();
  tune.Flag("--plot FILE", &flags.plot, "also draw the comparison as an SVG image").NotEmpty();
  tune.examples = {{"kvctl tune carts --p99 5ms", "print the alter command that meets the goals"},
                   {"kvctl tune carts --stale-probability 0.01 --after 50ms --plot carts.svg",
                    "accept some stale reads, and draw all settings"}};
}

}  // namespace quorate::kvctl
