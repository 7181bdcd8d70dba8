#include "tools/kvctl/access/access_text.h"

#include <charconv>
#include <utility>

#include "common/text_parsing.h"
#include "fmt/format.h"
#include "fmt/ranges.h"

namespace quorate::kvctl {

std::optional<uint64_t> ParseAmount(std::string_view text, bool is_size) {
  const auto amount = ParseSize(text);
  const bool has_unit = text.find_first_not_of("0123456789") != std::string_view::npos;
  return amount.ok() && (is_size || !has_unit) ? std::optional(*amount) : std::nullopt;
}

std::string GrantsText(const client::UserInfo& user) {
  std::string text;
  for (const client::Grant& grant : user.grants) {
    text += fmt::format("{}{} on {}", text.empty() ? "" : ", ",
                        kRightNames.at(static_cast<size_t>(grant.right)), grant.keyspaces);
  }
  return text.empty() ? "-" : text;
}

Json UserJson(const client::UserInfo& user) {
  auto grants = Json::array();
  for (const client::Grant& grant : user.grants) {
    grants.push_back({{"keyspaces", grant.keyspaces},
                      {"right", kRightNames.at(static_cast<size_t>(grant.right))}});
  }
  return {{"user", user.name}, {"grants", std::move(grants)}, {"token_ids", user.token_ids}};
}

Json RuleJson(const client::KeyspaceRule& rule) {
  Json json = {{"keyspaces", rule.keyspaces}};
  for (const auto& [name, quota] : {std::pair("operations_per_second", rule.operations_per_second),
                                    std::pair("bytes_per_second", rule.bytes_per_second),
                                    std::pair("stored_bytes", rule.stored_bytes)}) {
    if (quota) {
      json[name] = *quota;
    }
  }
  if (rule.audit) {
    json["audit"] = kAuditNames.at(static_cast<size_t>(*rule.audit));
  }
  return json;
}

std::string BehindText(const client::NodesBehind& behind) {
  std::string text;
  if (!behind.unreached.empty()) {
    text = fmt::format("node {} cannot be reached and, if it is running, still uses the old rules",
                       fmt::join(behind.unreached, ", "));
  }
  if (!behind.busy.empty()) {
    text += fmt::format("{}node {} has not received the change, or is finishing an earlier write",
                        text.empty() ? "" : "; ", fmt::join(behind.busy, ", "));
  }
  return text;
}

void AddBehind(const client::NodesBehind& behind, Json* json) {
  (*json)["unreached_nodes"] = behind.unreached;
  (*json)["busy_nodes"] = behind.busy;
}

}  // namespace quorate::kvctl
