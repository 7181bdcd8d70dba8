#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/admin/health.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/admin/policy_text.h"
#include "tools/kvctl/admin/wait_loop.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/duration.h"

namespace quorate::kvctl {
namespace {

struct HealthFlags {
  std::optional<std::string> wait{};
};

absl::Status PrintHealth(Context& context, const NodeStatuses& answers,
                         const std::vector<Finding>& findings) {
  const Health health = HealthOf(findings);
  if (context.format() == Format::kTable || context.format() == Format::kPlain) {
    context.Write(HealthLine(answers, health) + "\n" + FindingsText(findings));
  } else {
    Table table({"health"});
    table.Add({std::string(NameOf(health))});
    context.Print(table, HealthJson(findings));
  }
  return ExitWith(health == Health::kHealthy    ? kExitDone
                  : health == Health::kDegraded ? kExitDegraded
                                                : kExitCannotServe);
}

absl::Status RunHealth(Context& context, const HealthFlags& flags) {
  const auto wait_max = flags.wait ? ParseDuration(*flags.wait) : std::chrono::nanoseconds(0);
  if (!wait_max) {
    return UsageError(fmt::format("--wait: '{}' is not a time such as 30s or 5m", *flags.wait));
  }
  RETURN_IF_ERROR(context.Connect(Use::kOwnWaits).status());
  ClusterLink link = LinkOf(context);
  const auto end = std::chrono::steady_clock::now() + *wait_max;
  const auto look = [&] {
    NodeStatuses answers;
    const client::Result state = AskForHealth(link, &answers);
    std::string lacks(state.status.message());
    if (state.ok()) {
      const std::vector<Finding> findings = FindingsOf(answers);
      if (HealthOf(findings) == Health::kHealthy || std::chrono::steady_clock::now() >= end) {
        return WaitState::Ended(PrintHealth(context, answers, findings));
      }
      lacks = findings.front().text;
    } else if (state.reason == client::Reason::kNotAuthorised ||
               std::chrono::steady_clock::now() >= end) {
      return WaitState::Ended(context.Check(state));
    }
    // Any other failure may pass in time, even that no cluster was created yet.
    return WaitState::Pending([lacks] { return lacks; });
  };
  return WaitUntilEnded(context, look(), look);
}

}  // namespace

void AddHealthCommand(Command& root) {
  auto& flags = root.NewFlags<HealthFlags>();
  Command& health =
      root.Add("health", "Check cluster health; exit with 0, 11 or 8", RunHealth, flags);
  health.Flag("--wait TIME", &flags.wait, "wait at most this long for the cluster to be healthy")
      .NoEnvironment();
  health.examples = {{"kvctl health", "0: healthy, 11: degraded, 8: some keys are not served"},
                     {"kvctl health --wait 5m", "wait before restarting the next node"}};
}

}  // namespace quorate::kvctl
