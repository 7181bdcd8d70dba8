#include "tools/kvctl/access/access_change.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <string>
#include <system_error>
#include <thread>
#include <variant>

#include "common/status_macros.h"
#include "common/tls/token.h"
#include "fmt/format.h"
#include "tools/kvctl/access/access_text.h"
#include "tools/kvctl/cli/config_file.h"
#include "tools/kvctl/output/json.h"

namespace quorate::kvctl {
namespace {

constexpr std::chrono::milliseconds kTokenReloadTime(1100);

// A token that is overwritten by mistake cannot be shown again.
absl::Status CheckTokenMayGoTo(const std::string& path, const std::string& user) {
  std::error_code error;
  if (!std::filesystem::is_directory(std::filesystem::absolute(path, error).parent_path(), error)) {
    return absl::InvalidArgumentError(
        fmt::format("--save: the directory of {} does not exist", path));
  }
  const bool is_free =
      !std::filesystem::exists(path, error) ||
      (std::filesystem::is_regular_file(path, error) && std::filesystem::is_empty(path, error));
  return is_free || UserOfToken(ReadTokenFile(path).value_or("")) == user
             ? absl::OkStatus()
             : absl::InvalidArgumentError(
                   fmt::format("--save: {} does not hold a token of {}, so it was not overwritten",
                               path, user));
}

class AccessChanger {
 public:
  AccessChanger(Context& context, const AccessFlags& flags) : context_(context), flags_(flags) {}

  absl::Status Run(const client::AccessChange& change, const std::string& absent) {
    const bool revokes = !absent.empty();
    ASSIGN_OR_RETURN(const bool narrows, MayNarrow(change));
    RETURN_IF_ERROR(Send(change));
    if (!result_.changed && revokes) {
      context_.Report(CheckLaggingNodes());
      return CommandError(kExitNotFound, "not-found", absent);
    }
    const char* const changed = !result_.changed ? "no" : flags_.dry_run ? "would be" : "yes";
    Table table({"changed"});
    table.Add({changed});
    if (result_.user) {
      table = table.WithFirst("grants", GrantsText(*result_.user)).WithFirst("user", flags_.user);
    }
    context_.Print(table, ResultJson());
    if (Lifts()) {
      context_.Remark("the rules of other patterns that match still apply: see `kvctl quota list`");
    }
    return CheckLaggingNodes((revokes || narrows) && !flags_.accepts_unreached);
  }

  // Programs may reload the token file, so it is replaced only once the new token is valid.
  absl::Status RunWithToken(const client::AccessChange& change, const std::string& token) {
    const bool saves = !flags_.save.empty() && !flags_.dry_run;
    const std::string id = client::IdOfToken(token);
    const std::string fresh = fmt::format("{}.{}", flags_.save, id);
    if (saves) {
      RETURN_IF_ERROR(CheckTokenMayGoTo(flags_.save, flags_.user));
      RETURN_IF_ERROR(AsUsage(WriteAtomically(token + "\n", fresh)));
    }
    if (const int code = context_.Report(Send(change)); code != kExitDone) {
      if (code == kExitUnknown) {
        context_.Notify(
            "token",
            fmt::format("`kvctl user list` shows whether {} has got token {}{}", flags_.user, id,
                        saves ? ", which is in " + fresh : "; drop it then"));
      } else if (saves) {
        std::remove(fresh.c_str());
      }
      return ExitWith(code);
    }
    if (!saves || !result_.behind.busy.empty()) {
      ShowToken(token, saves ? fresh : "");
      return CheckLaggingNodes();
    }
    if (std::rename(fresh.c_str(), flags_.save.c_str()) != 0) {
      const std::string why = std::generic_category().message(errno);
      ShowToken(token, fresh);
      return CommandError(
          kExitRefused, "refused",
          fmt::format("the token is valid, but could not be saved to {}: {}", flags_.save, why));
    }
    if (std::holds_alternative<client::AddToken>(change)) {
      std::this_thread::sleep_for(kTokenReloadTime);  // the next command may drop the old one
    }
    ShowToken(token, flags_.save);
    return CheckLaggingNodes();
  }

 private:
  [[nodiscard]] bool Lifts() const {
    return flags_.operations == 0U || flags_.bytes == 0U || flags_.stored == 0U ||
           flags_.audit == "none";
  }

  // Whether a change that removes nothing may take access away all the same. A grant that the user
  // has already counts, since it may repeat one that lowered the right and has not reached a node.
  absl::StatusOr<bool> MayNarrow(const client::AccessChange& change) {
    if (const auto* const names = std::get_if<client::RequireNames>(&change)) {
      return names->required;
    }
    const auto* const set = std::get_if<client::SetGrant>(&change);
    if (set == nullptr || set->grant.right == client::Right::kNone ||
        set->grant.right == client::Right::kAdmin) {
      return false;
    }
    ASSIGN_OR_RETURN(client::Client* const client, context_.Connect());
    const auto before = client->GetAccess(context_.admin_options());
    RETURN_IF_ERROR(context_.Check(before));
    const auto user = std::ranges::find(before.users, set->user, &client::UserInfo::name);
    return user != before.users.end() && std::ranges::any_of(user->grants, [set](const auto& held) {
             return held.keyspaces == set->grant.keyspaces && held.right >= set->grant.right;
           });
  }

  absl::Status Send(const client::AccessChange& change) {
    ASSIGN_OR_RETURN(client::Client* const client, context_.Connect());
    result_ = client->ChangeAccess(change, context_.admin_options(flags_.dry_run));
    return context_.Check(result_);
  }

  [[nodiscard]] Json ResultJson() const {
    auto json = result_.user ? UserJson(*result_.user) : Json::object();
    json["changed"] = result_.changed;
    json["dry_run"] = flags_.dry_run;
    AddBehind(result_.behind, &json);
    return json;
  }

  // Alone on standard output, so that `> FILE` makes a token file.
  void ShowToken(const std::string& token, const std::string& file) {
    Json json = ResultJson();
    const std::string id = client::IdOfToken(token);
    if (!flags_.dry_run) {
      json["token_id"] = id;
      json[file.empty() ? "token" : "token_file"] = file.empty() ? token : file;
    }
    if (context_.json()) {
      context_.Print(Table({}), json);
    } else if (flags_.dry_run) {
      context_.Remark(fmt::format("{} would get a token", flags_.user));
    } else {
      context_.Write(file.empty() ? token + "\n" : "");
      context_.Notify("token", fmt::format("token {} of {} {}", id, flags_.user,
                                           file.empty() ? "is shown this once" : "is in " + file));
    }
  }

  absl::Status CheckLaggingNodes(bool needs_all = false) {
    const std::string behind = BehindText(result_.behind);
    const bool is_busy = !result_.behind.busy.empty();
    if (is_busy || (needs_all && !behind.empty())) {
      return CommandError(
          {.code = kExitUnknown,
           .reason = "not-everywhere",
           .outcome = "unknown",
           .message = fmt::format(
               "the change is committed, but not yet enforced everywhere: {}; `kvctl user "
               "list` shows which nodes lag{}",
               behind, is_busy ? "" : ". Next time, --accept-unreached makes this a warning")});
    }
    if (!behind.empty()) {
      context_.Notify("unreached", behind);
    }
    return absl::OkStatus();
  }

  Context& context_;
  const AccessFlags& flags_;
  client::ChangeAccessResult result_;
};

}  // namespace

absl::Status ShowAccess(Context& context,
                        const std::function<void(const client::AccessResult&)>& show) {
  ASSIGN_OR_RETURN(client::Client* const client, context.Connect());
  const auto access = client->GetAccess(context.admin_options());
  RETURN_IF_ERROR(context.Check(access));
  show(access);
  if (const std::string behind = BehindText(access.behind); !behind.empty()) {
    context.Remark("the last change is not yet enforced everywhere: " + behind);
  }
  return absl::OkStatus();
}

absl::Status ChangeAccess(Context& context, const AccessFlags& flags,
                          const client::AccessChange& change, const std::string& absent) {
  return AccessChanger(context, flags).Run(change, absent);
}

absl::Status IssueToken(Context& context, const AccessFlags& flags,
                        const client::AccessChange& change, const std::string& token) {
  return AccessChanger(context, flags).RunWithToken(change, token);
}

void AddDryRunFlag(Command& command, AccessFlags& flags) {
  command.Flag("--dry-run", &flags.dry_run, "only check the change");
}

void AddUnreachedFlag(Command& command, AccessFlags& flags) {
  command
      .Flag("--accept-unreached", &flags.accepts_unreached,
            "succeed even if a node cannot be reached")
      .NoEnvironment();
}

void AddPatternArgument(Command& command, AccessFlags& flags) {
  command.Argument("KEYSPACES", &flags.keyspaces, "a name, 'prefix*', or '*' for all");
}

}  // namespace quorate::kvctl
