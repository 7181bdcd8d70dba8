#include "tools/kvctl/access/access_change.h"
#include "tools/kvctl/access/access_text.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/output/json.h"

namespace quorate::kvctl {
namespace {

absl::Status RunAuthEnable(Context& context, const AccessFlags& flags) {
  return ChangeAccess(context, flags, client::RequireNames{true});
}

absl::Status RunAuthDisable(Context& context, const AccessFlags& flags) {
  return ChangeAccess(context, flags, client::RequireNames{false});
}

absl::Status RunAuthStatus(Context& context) {
  return ShowAccess(context, [&context](const client::AccessResult& access) {
    Table table({"authentication"});
    table.Add({access.names_required ? "enabled" : "disabled"});
    Json json = {{"enabled", access.names_required}};
    AddBehind(access.behind, &json);
    context.Print(table, json);
  });
}

}  // namespace

void AddAuthCommand(Command& root) {
  auto& flags = root.NewFlags<AccessFlags>();
  Command& auth = root.Add("auth", "Turn authentication on or off");
  Command& enable =
      auth.Add("enable", "Require authentication; all nodes must run with --tls require",
               RunAuthEnable, flags);
  enable.examples = {{"kvctl auth enable", "run it with admin's certificate"}};

  Command& disable =
      auth.Add("disable", "Let anybody read and write all data", RunAuthDisable, flags);
  disable.examples = {{"kvctl auth disable", "users and grants are kept"}};

  Command& status = auth.Add("status", "Show whether authentication is on", RunAuthStatus);
  status.examples = {{"kvctl auth status", "print enabled or disabled"}};

  Command& names = root.Add("names", "Another name for auth");
  names.hidden = true;
  Command& require = names.Add("require", "Same as auth enable", RunAuthEnable, flags);
  require.examples = {{"kvctl names require", "run it with admin's certificate"}};

  Command& waive = names.Add("waive", "Same as auth disable", RunAuthDisable, flags);
  waive.examples = {{"kvctl names waive", "users and grants are kept"}};
  for (Command* command : {&enable, &disable, &require, &waive}) {
    AddDryRunFlag(*command, flags);
  }
  AddUnreachedFlag(enable, flags);
  AddUnreachedFlag(require, flags);
}

}  // namespace quorate::kvctl
