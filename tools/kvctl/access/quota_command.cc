#include <optional>
#include <string>
#include <utility>

#include "fmt/format.h"
#include "tools/kvctl/access/access_change.h"
#include "tools/kvctl/access/access_text.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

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

absl::Status RunQuotaList(Context& context) {
  return ShowAccess(context, [&context](const client::AccessResult& access) {
    const bool for_people = context.format() == Format::kTable;
    Table table({"kind", "keyspaces", "operations/s", "bytes/s", "stored", "holds", "audit"});
    auto rules = Json::array();
    auto keyspaces = Json::array();
    for (const client::KeyspaceRule& rule : access.rules) {
      AddRuleRow("rule", rule, "-", for_people, &table);
      rules.push_back(RuleJson(rule));
    }
    for (const client::KeyspaceLimits& limits : access.limits) {
      Json json = RuleJson(limits.rule);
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

absl::Status RunQuotaSet(Context& context, const AccessFlags& flags) {
  if (!flags.operations && !flags.bytes && !flags.stored) {
    return UsageError("give at least one of --operations, --bytes and --stored");
  }
  return ChangeAccess(context, flags,
                      client::KeyspaceRule{.keyspaces = flags.keyspaces,
                                           .operations_per_second = flags.operations,
                                           .bytes_per_second = flags.bytes,
                                           .stored_bytes = flags.stored});
}

absl::Status RunAudit(Context& context, const AccessFlags& flags) {
  return ChangeAccess(
      context, flags,
      client::KeyspaceRule{.keyspaces = flags.keyspaces,
                           .audit = EnumNamed<client::Audit>(kAuditNames, flags.audit)});
}

Option::Parse AmountInto(std::optional<uint64_t>* amount, bool is_size) {
  return [amount, is_size](const std::string& text) {
    *amount = ParseAmount(text, is_size);
    return *amount   ? ""
           : is_size ? "must be a size such as 500KB or 20GiB"
                     : "must be a whole number";
  };
}

}  // namespace

void AddQuotaCommand(Command& root) {
  auto& flags = root.NewFlags<AccessFlags>();
  Command& quota = root.Add("quota", "Limit the traffic and size of keyspaces");
  Command& list =
      quota.Add("list", "List rules and each keyspace's effective limits", RunQuotaList);
  list.examples = {{"kvctl quota list", "includes the bytes stored"}};

  Command& set = quota.Add("set", "Limit each matching keyspace; 0 removes this pattern's limit",
                           RunQuotaSet, flags);
  AddDryRunFlag(set, flags);
  AddPatternArgument(set, flags);
  set.Flag("--operations N", AmountInto(&flags.operations, false), "operations per second and node")
      .NoEnvironment();
  set.Flag("--bytes SIZE", AmountInto(&flags.bytes, true),
           "request and response bytes per second and node")
      .NoEnvironment();
  set.Flag("--stored SIZE", AmountInto(&flags.stored, true),
           "size of keys and values, before replication")
      .NoEnvironment();
  set.examples = {
      {"kvctl quota set 'team-a-*' --operations 5000 --stored 20GiB", "limit each of them"},
      {"kvctl quota set 'team-a-*' --stored 0", "remove that limit"}};

  Command& audit =
      root.Add("audit", "Choose which data requests go to the audit log", RunAudit, flags);
  AddDryRunFlag(audit, flags);
  AddPatternArgument(audit, flags);
  audit.Argument("WHICH", &flags.audit, "none, writes or all")
      .OneOf({kAuditNames.begin(), kAuditNames.end()});
  audit.examples = {{"kvctl audit orders writes", "log who wrote which key, but never values"}};
}

}  // namespace quorate::kvctl
