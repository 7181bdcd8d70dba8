#include <chrono>
#include <cstdio>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/admin/health.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/admin/policy_text.h"
#include "tools/kvctl/admin/region_outlook.h"
#include "tools/kvctl/admin/replica_statuses.h"
#include "tools/kvctl/admin/wait_loop.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/live_screen.h"

namespace quorate::kvctl {
namespace {

struct StatusFlags {
  std::optional<std::string> watch{};
  uint64_t count = 0;  // 0: unlimited
};

std::string StatusText(const Context& context, const NodeStatuses& answers,
                       const NodeStatuses* before) {
  const uint64_t leader = MetaLeader(answers.state);
  const std::vector<Finding> findings = StatusFindings(answers);
  return fmt::format(
      "cluster {}, epoch {}, meta leader {}\n{}\n{}\n{}\n{}{}{}", answers.state.cluster_id,
      answers.state.epoch, leader == 0 ? "unknown" : fmt::to_string(leader),
      HealthLine(answers, HealthOf(findings)), RoundTripsText(RoundTripsOf(answers)),
      NodeTableForTerminal(answers, before, /*with_removed=*/false).Aligned(context.colour()),
      FindingsText(findings), findings.empty() ? "" : "\n",
      KeyspaceTable(answers.VisibleKeyspaces())
          .Fitted({"lease", "durability", "ttl", "read", "partitions", "replication"})
          .Aligned(false));
}

// Runs status --watch.
class Watch {
 public:
  Watch(Context& context, std::chrono::nanoseconds interval)
      : context_(context), interval_(interval) {}

  // A `count` of 0 is unlimited.
  absl::Status Run(uint64_t count);

 private:
  void Show(const NodeStatuses& answers, const NodeStatuses& before);

  Context& context_;
  const std::chrono::nanoseconds interval_;
  LiveScreen screen_;
  bool first_ = true;
};

void Watch::Show(const NodeStatuses& answers, const NodeStatuses& before) {
  if (context_.json()) {
    Json json = {{"time", NowText()}};
    json.update(StatusJson(answers, &before));
    context_.WriteLine(json);
  } else if (context_.format() == Format::kTable) {
    const std::string text = fmt::format("{}, every {:g} s\n{}", NowText(),
                                         std::chrono::duration<double>(interval_).count(),
                                         StatusText(context_, answers, &before));
    context_.WriteRaw(screen_.Next(text));
  } else if (context_.format() == Format::kCsv) {
    context_.PrintCsv(NodeTable(answers, &before).WithFirst("time", NowText()), /*head=*/first_);
  } else {
    context_.Write(first_ ? "" : "\n");
    context_.Print(NodeTable(answers, &before), {});
  }
  std::fflush(stdout);
}

absl::Status Watch::Run(uint64_t count) {
  NodeStatuses before;
  return ShowRepeatedly(context_, interval_, count, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(NodeStatuses answers, AskNodes(context_, AskForHealth));
    Show(answers, before);
    before = std::move(answers);
    first_ = false;
    return absl::OkStatus();
  });
}

absl::Status RunStatus(Context& context, const StatusFlags& flags) {
  if (flags.watch) {
    ASSIGN_OR_RETURN(const auto interval, ParseWatchInterval(*flags.watch));
    return Watch(context, interval).Run(flags.count);
  }
  ASSIGN_OR_RETURN(const NodeStatuses answers, AskNodes(context, AskForHealth));
  if (context.format() == Format::kTable) {
    context.WriteRaw(StatusText(context, answers, nullptr));
    return absl::OkStatus();
  }
  context.Print(NodeTable(answers), StatusJson(answers, nullptr));
  std::fflush(stdout);
  for (const Finding& finding : StatusFindings(answers)) {
    context.Remark(finding.text);
  }
  return absl::OkStatus();
}

}  // namespace

void AddStatusCommand(Command& root) {
  auto& flags = root.NewFlags<StatusFlags>();
  Command& status = root.Add("status", "Show nodes and keyspaces", RunStatus, flags);
  status
      .Flag("--watch TIME", &flags.watch,
            "refresh at this interval (default 2s), with rates, until interrupted")
      .Values(0, 1);
  status.Flag("--count N", &flags.count, "with --watch: stop after N updates");
  status.examples = {{"kvctl status", "show them once"},
                     {"kvctl status --watch", "refresh every two seconds, with rates"},
                     {"kvctl status --output json | jq .nodes", "print the nodes as JSON"}};
}

}  // namespace quorate::kvctl
