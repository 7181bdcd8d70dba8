// kvctl keyspace drop, undrop and purge.
#include <unistd.h>

#include <string>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/admin/meta_call.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/admin/replica_statuses.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

struct DropFlags {
  std::string name;
  bool dry_run = false;
  bool yes = false;
  bool accept_loss = false;
};

absl::Status RunKeyspaceDrop(Context& context, client::Client* client, const DropFlags& flags) {
  const bool asks = !flags.yes && !flags.dry_run;
  // Do not prompt for a keyspace that does not exist.
  if (asks && isatty(STDIN_FILENO) != 0) {
    const auto state = client->GetClusterState(context.admin_options());
    if (!state.ok() || FindKeyspace(state.state, flags.name) == nullptr) {
      return state.ok() ? NoKeyspaceError(context, flags.name) : context.Check(state);
    }
  }
  if (asks && !Confirm("This removes the keyspace and all its data. Type its name", flags.name)) {
    return UsageError("not confirmed; nothing was dropped (--yes skips the confirmation)");
  }
  kv::v1::DropKeyspaceRequest request;
  request.set_name(flags.name);
  request.set_keep(true);
  const auto result = CallMetaLeader(client, request, context.admin_options(flags.dry_run));
  RETURN_IF_ERROR(context.Check(result));
  const uint64_t keep_ms = result.response.keep_ms();
  context.PrintRow({"keyspace", "dropped"},
                   {{"name", flags.name, "keyspace"},
                    {"dropped", !flags.dry_run, "dropped", flags.dry_run ? "no (dry run)" : "yes"},
                    {"keep_ms", keep_ms}});
  context.Remark(
      keep_ms == 0
          ? "Its data is not kept; `kvctl cluster set --keep-dropped` allows undoing later drops."
          : fmt::format("Its data stays for {0}, and takes disk space. `kvctl keyspace undrop "
                        "{1}` brings it back, and `kvctl keyspace purge {1}` deletes it for good.",
                        DurationText(keep_ms), flags.name));
  return absl::OkStatus();
}

absl::Status RunKeyspaceUndrop(Context& context, client::Client* client, const DropFlags& flags) {
  kv::v1::UndropKeyspaceRequest request;
  request.set_name(flags.name);
  const auto result = CallMetaLeader(client, request, context.admin_options(flags.dry_run));
  RETURN_IF_ERROR(context.Check(result));
  context.PrintRow({"keyspace", "undropped"}, {{"name", flags.name, "keyspace"},
                                               {"undropped", !flags.dry_run, "undropped",
                                                flags.dry_run ? "no (dry run)" : "yes"}});
  return absl::OkStatus();
}

absl::Status RunKeyspacePurge(Context& context, client::Client* client, const DropFlags& flags) {
  kv::v1::PurgeKeyspaceRequest request;
  request.set_name(flags.name);
  request.set_accept_loss(flags.accept_loss);
  const auto result = CallMetaLeader(client, request, context.admin_options(flags.dry_run));
  RETURN_IF_ERROR(context.Check(result));
  const bool found = !result.response.keyspace_ids().empty();
  context.PrintRow({"keyspace", "purged"}, {{"name", flags.name, "keyspace"},
                                            {"found", found},
                                            {"purged", found && !flags.dry_run, "purged",
                                             !found          ? "no (nothing hidden has this name)"
                                             : flags.dry_run ? "no (dry run)"
                                                             : "yes"}});
  if (found && !flags.dry_run) {
    context.Remark(
        "Each running node begins within a minute to rewrite the files that hold its data, and "
        "logs file_eraser/erased when it is done. Open transactions (see `kvctl tasks`), a full "
        "disk, a running backup or an earlier purge can delay that. Backups keep the data, and "
        "docs/operating/limits.md lists the traces that stay longer.");
  }
  return absl::OkStatus();
}

}  // namespace

void AddKeyspaceDropCommands(Command& keyspace) {
  auto& flags = keyspace.NewFlags<DropFlags>();
  Command& drop = keyspace.Add("drop", "Delete a keyspace; its data may be kept for a while",
                               RunKeyspaceDrop, flags);
  drop.Argument("NAME", &flags.name).CompleteAs("KEYSPACE");
  drop.Flag("--yes", &flags.yes, "skip the confirmation");
  drop.Flag("--dry-run", &flags.dry_run, "only show what would be dropped");
  drop.examples = {{"kvctl keyspace drop orders", "ask for confirmation first"},
                   {"kvctl keyspace drop orders --yes", "do not ask; for scripts"}};

  Command& undrop = keyspace.Add("undrop", "Bring back a dropped keyspace that is still kept",
                                 RunKeyspaceUndrop, flags);
  undrop.Argument("NAME", &flags.name, "or its NAME~ID");
  undrop.Flag("--dry-run", &flags.dry_run, "only show whether it can be done");
  undrop.examples = {{"kvctl keyspace undrop orders", "undo the last drop of that name"}};

  Command& purge =
      keyspace.Add("purge", "Delete a dropped keyspace or an unfinished restore for good",
                   RunKeyspacePurge, flags);
  purge.Argument("NAME", &flags.name, "NAME for all of that name, or NAME~ID for one");
  purge.Flag("--accept-loss", &flags.accept_loss,
             "do not wait for its transactions, which may stay half applied in other keyspaces");
  purge.Flag("--dry-run", &flags.dry_run, "only show whether anything is left");
  purge.examples = {{"kvctl keyspace purge orders", "free the space; this cannot be undone"},
                    {"kvctl keyspace purge orders --accept-loss", "if `kvctl tasks` advises it"}};
}

}  // namespace quorate::kvctl
