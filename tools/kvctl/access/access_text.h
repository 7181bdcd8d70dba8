// Pure functions that parse and format users, keyspace rules and lagging nodes.
#ifndef TOOLS_KVCTL_ACCESS_ACCESS_TEXT_H_
#define TOOLS_KVCTL_ACCESS_ACCESS_TEXT_H_

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "quorate/access.h"
#include "tools/kvctl/output/json.h"

namespace quorate::kvctl {

// In the order of client::Right and client::Audit.
inline constexpr std::array<const char*, 4> kRightNames = {"none", "read", "write", "admin"};
inline constexpr std::array<const char*, 3> kAuditNames = {"none", "writes", "all"};

// Parses "1500", or for a size also "500KB" or "20GiB". Returns nullopt if invalid or too large.
[[nodiscard]] std::optional<uint64_t> ParseAmount(std::string_view text, bool is_size);

// "write on shop-*, read on stock"; "-" for none.
[[nodiscard]] std::string GrantsText(const client::UserInfo& user);
[[nodiscard]] Json UserJson(const client::UserInfo& user);
[[nodiscard]] Json RuleJson(const client::KeyspaceRule& rule);

// Describes the nodes that lack the last change. Returns "" if there are none.
[[nodiscard]] std::string BehindText(const client::NodesBehind& behind);
void AddBehind(const client::NodesBehind& behind, Json* json);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ACCESS_ACCESS_TEXT_H_
