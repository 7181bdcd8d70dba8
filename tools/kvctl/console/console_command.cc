#include <chrono>
#include <csignal>
#include <cstdio>
#include <string>

#include "common/status_macros.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/console/console_calls.h"
#include "tools/kvctl/process/signals.h"

namespace quorate::kvctl {
namespace {

struct ConsoleFlags {
  uint32_t port = 0;
};

absl::Status RunConsole(Context& context, const ConsoleFlags& flags) {
  ASSIGN_OR_RETURN(client::Client* const client, context.Connect(Use::kOwnWaits));
  // Wrong endpoints or credentials are easier to mend here than from the page.
  RETURN_IF_ERROR(context.Check(client->GetClusterState(context.admin_options())));
  if (!CatchSignals({SIGINT, SIGTERM, SIGHUP})) {
    return CommandError(kExitRefused, "refused", "no file descriptors are left");
  }
  const auto server =
      ConsoleServer::Start(static_cast<uint16_t>(flags.port), ConsoleCallsOf(&context));
  if (!server.ok()) {
    return CommandError(kExitRefused, "refused", std::string(server.status().message()));
  }
  context.json() ? context.WriteLine({{"url", (*server)->url()}})
                 : context.Write((*server)->url() + "\n");
  std::fflush(stdout);
  context.Warn("whoever opens this URL acts with your rights; Ctrl-C ends it");
  while (!NextSignal(std::chrono::hours(1))) {
  }
  return absl::OkStatus();
}

}  // namespace

void AddConsoleCommand(Command& root) {
  auto& flags = root.NewFlags<ConsoleFlags>();
  Command& console =
      root.Add("console", "Serve a web console on this machine until Ctrl-C", RunConsole, flags);
  console.Flag("--port PORT", &flags.port, "listen on this port of 127.0.0.1; default: a free one")
      .Range(1, 65535);
  console.examples = {{"kvctl console", "print the URL to open in a browser"},
                      {"kvctl console --port 7480", "for ssh -L 7480:127.0.0.1:7480"}};
}

}  // namespace quorate::kvctl
