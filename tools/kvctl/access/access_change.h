// The flags and steps that the commands on users, grants and keyspace rules share.
#ifndef TOOLS_KVCTL_ACCESS_ACCESS_CHANGE_H_
#define TOOLS_KVCTL_ACCESS_ACCESS_CHANGE_H_

#include <algorithm>
#include <array>
#include <functional>
#include <optional>
#include <string>

#include "tools/kvctl/cli/command.h"

namespace quorate::kvctl {

struct AccessFlags {
  std::string user;
  std::string keyspaces;  // a pattern
  std::string right;
  std::string token_id;
  std::string save;  // where a new token goes; empty: it is printed
  bool no_token = false;
  std::optional<uint64_t> operations{};
  std::optional<uint64_t> bytes{};
  std::optional<uint64_t> stored{};
  std::string audit;
  bool accepts_unreached = false;
  bool dry_run = false;
};

void AddDryRunFlag(Command& command, AccessFlags& flags);
void AddUnreachedFlag(Command& command, AccessFlags& flags);
void AddPatternArgument(Command& command, AccessFlags& flags);

// Applies the change and prints the result. If nothing changed and `absent` is not empty, fails
// with that message: a typo must not look like a revoked permission. A change that may take access
// away also fails while a node is unreached, unless the flags accept that.
absl::Status ChangeAccess(Context& context, const AccessFlags& flags,
                          const client::AccessChange& change, const std::string& absent = "");
// Applies a change that adds `token`, then prints or saves the token.
absl::Status IssueToken(Context& context, const AccessFlags& flags,
                        const client::AccessChange& change, const std::string& token);
// Fetches the access state for `show`, and names the nodes that lack its last change.
absl::Status ShowAccess(Context& context,
                        const std::function<void(const client::AccessResult&)>& show);

template <class Enum, size_t kCount>
Enum EnumNamed(const std::array<const char*, kCount>& names, const std::string& name) {
  return static_cast<Enum>(std::find(names.begin(), names.end(), name) - names.begin());
}

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ACCESS_ACCESS_CHANGE_H_
