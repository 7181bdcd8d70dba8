#include <string>
#include <utility>

#include "common/tls/user_names.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "tools/kvctl/access/access_change.h"
#include "tools/kvctl/access/access_text.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/output/json.h"

namespace quorate::kvctl {
namespace {

absl::Status RunWhoAmI(Context& context) {
  return ShowAccess(context, [&context](const client::AccessResult& access) {
    client::UserInfo own{.name = access.caller};
    if (own.name == kAdminName) {
      own.grants = {{.keyspaces = "*", .right = client::Right::kAdmin}};
    }
    for (const client::UserInfo& user : access.users) {
      own = user.name == access.caller ? user : own;
    }
    Table table({"user", "grants", "names"});
    table.Add({own.name.empty() ? "-" : own.name, GrantsText(own),
               access.names_required ? "required" : "waived"});
    Json json = UserJson(own);
    json["names_required"] = access.names_required;
    AddBehind(access.behind, &json);
    context.Print(table, json);
  });
}

absl::Status RunUserList(Context& context) {
  return ShowAccess(context, [&context](const client::AccessResult& access) {
    Table table({"user", "grants", "tokens"});
    auto users = Json::array();
    for (const client::UserInfo& user : access.users) {
      table.Add(
          {user.name, GrantsText(user),
           user.token_ids.empty() ? "-" : fmt::format("{}", fmt::join(user.token_ids, ", "))});
      users.push_back(UserJson(user));
    }
    Json json = {{"names_required", access.names_required}, {"users", std::move(users)}};
    AddBehind(access.behind, &json);
    context.Print(table, json, "users");
    if (!access.names_required) {
      context.Remark(
          "until `kvctl auth enable`, nodes on loopback or with --insecure also serve callers "
          "without a token or certificate");
    }
  });
}

absl::Status RunUserCreate(Context& context, const AccessFlags& flags) {
  const client::CreateUser user{.name = flags.user,
                                .token = flags.no_token ? "" : client::NewToken(flags.user)};
  return flags.no_token ? ChangeAccess(context, flags, user)
                        : IssueToken(context, flags, user, user.token);
}

absl::Status RunUserDrop(Context& context, const AccessFlags& flags) {
  return ChangeAccess(context, flags, client::DropUser{flags.user},
                      "there is no user " + flags.user);
}

absl::Status RunTokenCreate(Context& context, const AccessFlags& flags) {
  const std::string token = client::NewToken(flags.user);
  return IssueToken(context, flags, client::AddToken{token}, token);
}

absl::Status RunTokenDrop(Context& context, const AccessFlags& flags) {
  return ChangeAccess(context, flags,
                      client::DropToken{.user = flags.user, .token_id = flags.token_id},
                      fmt::format("{} has no token {}", flags.user, flags.token_id));
}

absl::Status RunGrant(Context& context, const AccessFlags& flags) {
  const client::Grant grant{.keyspaces = flags.keyspaces,
                            .right = EnumNamed<client::Right>(kRightNames, flags.right)};
  return ChangeAccess(context, flags, client::SetGrant{flags.user, grant});
}

absl::Status RunRevoke(Context& context, const AccessFlags& flags) {
  return ChangeAccess(
      context, flags, client::SetGrant{flags.user, {.keyspaces = flags.keyspaces}},
      fmt::format("{} has no grant on exactly {}; `kvctl user list` shows its grants", flags.user,
                  flags.keyspaces));
}

void AddUserArgument(Command& command, AccessFlags& flags) {
  AddDryRunFlag(command, flags);
  command.Argument("USER", &flags.user);
}

void AddSaveFlag(Command& command, AccessFlags& flags) {
  command
      .Flag("--save FILE", &flags.save,
            "write the token to this private file instead of printing it")
      .NoEnvironment();
}

void AddTokenCommand(Command& root, AccessFlags& flags) {
  Command& token = root.Add("token", "Manage users' access tokens");
  Command& create =
      token.Add("create", "Create another token and show it once", RunTokenCreate, flags);
  AddUserArgument(create, flags);
  AddSaveFlag(create, flags);
  create.examples = {{"kvctl token create shop --save shop.token",
                      "programs that read the file switch to the new token"}};

  Command& drop = token.Add("drop", "Revoke a token", RunTokenDrop, flags);
  AddUserArgument(drop, flags);
  AddUnreachedFlag(drop, flags);
  drop.Argument("ID", &flags.token_id, "as `kvctl user list` shows it");
  drop.examples = {{"kvctl token drop shop 1f3a09c4", "revoke the old token once it is unused"}};
}

}  // namespace

void AddUserCommand(Command& root) {
  auto& flags = root.NewFlags<AccessFlags>();
  Command& whoami = root.Add("whoami", "Show your identity and grants", RunWhoAmI);
  whoami.examples = {{"kvctl --token-file shop.token whoami", "show the token's user and grants"}};

  Command& user = root.Add("user", "Manage users");
  Command& list = user.Add("list", "List users with their grants and tokens", RunUserList);
  list.examples = {{"kvctl user list", "also names nodes that lack the last change"}};

  Command& create =
      user.Add("create", "Create a user and show its token once", RunUserCreate, flags);
  AddUserArgument(create, flags);
  AddSaveFlag(create, flags);
  create.Flag("--no-token", &flags.no_token, "the user authenticates only by certificate")
      .NoEnvironment()
      .Excludes({"--save"});
  create.examples = {
      {"kvctl user create shop --save shop.token", "create a user for a program, without grants"},
      {"kvctl user create anna --no-token", "for the certificates of `kvctl cert user anna`"}};

  Command& drop =
      user.Add("drop", "Delete a user; its certificates stop working too", RunUserDrop, flags);
  AddUserArgument(drop, flags);
  AddUnreachedFlag(drop, flags);
  drop.examples = {{"kvctl user drop anna", "returns once all nodes refuse her"}};
  AddTokenCommand(root, flags);

  Command& grant = root.Add("grant", "Set a user's permission on keyspaces", RunGrant, flags);
  AddUserArgument(grant, flags);
  grant.Argument("RIGHT", &flags.right, "read, write or admin; each includes those before")
      .OneOf({kRightNames.begin() + 1, kRightNames.end()});
  AddPatternArgument(grant, flags);
  AddUnreachedFlag(grant, flags);
  grant.examples = {{"kvctl grant shop write orders", "one keyspace"},
                    {"kvctl grant anna admin 'team-a-*'", "she may create and drop these"},
                    {"kvctl grant ops admin '*'", "the whole cluster"}};

  Command& revoke =
      root.Add("revoke", "Remove a grant, and wait until that takes effect", RunRevoke, flags);
  AddUserArgument(revoke, flags);
  AddPatternArgument(revoke, flags);
  AddUnreachedFlag(revoke, flags);
  revoke.examples = {{"kvctl revoke shop orders", "other matching grants still apply"}};
}

}  // namespace quorate::kvctl
