// health.
#include <chrono>
#include <thread>

#include "fmt/format.h"
#include "nlohmann/json.hpp"
#include "tools/kvctl/admin/health.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/duration.h"
#include "tools/kvctl/output/wait_notice.h"

namespace quorate::kvctl {
namespace {

constexpr std::chrono::milliseconds kHealthLookInterval{300};

int PrintHealth(Context& context, const NodeAnswers& answers,
                const std::vector<Finding>& findings) {
  const Health health = HealthOf(findings);
  if (context.format() == Format::kTable || context.format() == Format::kPlain) {
    context.Write(HealthLine(answers, health) + "\n" + FindingsText(findings));
  } else {
    Table table({"health"});
    table.Add({std::string(NameOf(health))});
    context.Print(table, HealthJson(findings));
  }
  return health == Health::kHealthy    ? kExitDone
         : health == Health::kDegraded ? kExitDegraded
                                       : kExitCannotServe;
}

}  // namespace

int RunHealth(Context& context, const HealthFlags& flags) {
  const auto patience = flags.wait ? ParseDuration(*flags.wait) : std::chrono::nanoseconds(0);
  if (!patience) {
    return context.FailUsage(
        "health", fmt::format("--wait: '{}' is not a time such as 30s or 5m", *flags.wait));
  }
  client::Client* client = context.Connect("health", Use::kOwnWaits);
  if (client == nullptr) {
    return kExitUsage;
  }
  const auto end = std::chrono::steady_clock::now() + *patience;
  WaitNotice notice(context, "health");
  while (true) {
    auto state = client->GetClusterState(context.admin_options());
    std::string lacks(state.status.message());
    if (state.ok()) {
      NodeAnswers answers = AskNodesOf(context, client, std::move(state.state));
      AskForHealth(context, &answers);
      const std::vector<Finding> findings = FindingsOf(answers);
      if (HealthOf(findings) == Health::kHealthy || std::chrono::steady_clock::now() >= end) {
        return PrintHealth(context, answers, findings);
      }
      lacks = findings.front().text;
    } else if (state.reason == client::Reason::kNotAuthorised ||
               std::chrono::steady_clock::now() >= end) {
      return context.Fail("health", state);
    }
    notice.Tell([&lacks] { return lacks; });
    std::this_thread::sleep_for(kHealthLookInterval);
  }
}

}  // namespace quorate::kvctl
