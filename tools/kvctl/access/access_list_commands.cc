// whoami, user list, quota list.
#include <functional>
#include <string>
#include <utility>

#include "common/tls/user_names.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "nlohmann/json.hpp"
#include "tools/kvctl/access/access_text.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

int ShowAccess(Context& context, std::string_view command,
               const std::function<void(const client::AccessResult&)>& show) {
  client::Client* client = context.Connect(command);
  if (client == nullptr) {
    return kExitUsage;
  }
  const auto access = client->GetAccess(context.admin_options());
  if (!access.ok()) {
    return context.Fail(command, access);
  }
  show(access);
  if (const std::string behind = BehindText(access.behind); !behind.empty()) {
    context.Remark("the last change does not hold everywhere: " + behind);
  }
  return kExitDone;
}

void AddRuleRow(const char* kind, const client::KeyspaceRule& rule, const std::string& holds,
                bool for_people, Table* table, Table::Mark mark = Table::Mark::kNone) {
  const auto cell = [](std::optional<uint64_t> quota, bool as_size) {
    return !quota ? "-" : as_size ? BytesText(*quota) : fmt::to_string(*quota);
  };
  table->Add({kind, rule.keyspaces, cell(rule.operations_per_second, false),
              cell(rule.bytes_per_second, for_people), cell(rule.stored_bytes, for_people), holds,
              rule.audit ? kAuditNames.at(static_cast<size_t>(*rule.audit)) : "-"},
             mark);
}

}  // namespace

int RunWhoAmI(Context& context) {
  return ShowAccess(context, "whoami", [&context](const client::AccessResult& access) {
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
    nlohmann::ordered_json json = UserJson(own);
    json["names_required"] = access.names_required;
    AddBehind(access.behind, &json);
    context.Print(table, json);
  });
}

int RunUserList(Context& context) {
  return ShowAccess(context, "user list", [&context](const client::AccessResult& access) {
    Table table({"user", "grants", "tokens"});
    auto users = nlohmann::ordered_json::array();
    for (const client::UserInfo& user : access.users) {
      table.Add(
          {user.name, GrantsText(user),
           user.token_ids.empty() ? "-" : fmt::format("{}", fmt::join(user.token_ids, ", "))});
      users.push_back(UserJson(user));
    }
    nlohmann::ordered_json json = {{"names_required", access.names_required},
                                   {"users", std::move(users)}};
    AddBehind(access.behind, &json);
    context.Print(table, json, "users");
    if (!access.names_required) {
      context.Remark(
          "until `kvctl names require`, nodes on loopback or with --insecure serve anybody");
    }
  });
}

int RunQuotaList(Context& context) {
  return ShowAccess(context, "quota list", [&context](const client::AccessResult& access) {
    const bool for_people = context.format() == Format::kTable;
    Table table({"kind", "keyspaces", "operations/s", "bytes/s", "stored", "holds", "audit"});
    auto rules = nlohmann::ordered_json::array();
    auto keyspaces = nlohmann::ordered_json::array();
    for (const client::KeyspaceRule& rule : access.rules) {
      AddRuleRow("rule", rule, "-", for_people, &table);
      rules.push_back(RuleJson(rule));
    }
    for (const client::KeyspaceLimits& limits : access.limits) {
      nlohmann::ordered_json json = RuleJson(limits.rule);
      std::string holds = "-";
      if (limits.stored_bytes) {
        json["holds_bytes"] = *limits.stored_bytes;
        holds = for_people ? BytesText(*limits.stored_bytes) : fmt::to_string(*limits.stored_bytes);
      }
      json["full"] = limits.full;
      AddRuleRow(limits.full ? "full" : "keyspace", limits.rule, holds, for_people, &table,
                 limits.full ? Table::Mark::kBad : Table::Mark::kNone);
      keyspaces.push_back(std::move(json));
    }
    context.Print(table, {{"rules", std::move(rules)}, {"keyspaces", std::move(keyspaces)}},
                  "keyspaces");
  });
}

}  // namespace quorate::kvctl
