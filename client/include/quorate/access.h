// Users, grants, quotas and audit rules, for Client::GetAccess and Client::ChangeAccess.
//
// A pattern is a keyspace name, or a name prefix followed by "*". A lone "*" also covers the
// cluster itself. All types are plain values, usable on any thread.
#ifndef QUORATE_ACCESS_H_
#define QUORATE_ACCESS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "quorate/result.h"

namespace quorate::client {

// Each right includes the ones above it.
enum class Right : uint8_t {
  kNone,
  kRead,
  kWrite,
  kAdmin,  // create, alter, repair, drop; on "*" also nodes, placement, users and rules
};

struct Grant {
  std::string keyspaces;  // a pattern
  Right right = Right::kNone;
};

struct UserInfo {
  std::string name;
  std::vector<Grant> grants{};
  std::vector<std::string> token_ids{};  // oldest first
};

// Which requests for keys go to the audit log.
enum class Audit : uint8_t { kNone, kWrites, kAll };

// Applies to each keyspace that matches the pattern. For each quota, the longest pattern that sets
// it wins; for `audit`, the highest level. In a change, unset keeps a value and 0 removes it.
struct KeyspaceRule {
  std::string keyspaces;
  // Rate limits, enforced by each node that clients call. Calls over a limit wait, and fail with
  // kOverloaded at their timeout.
  std::optional<uint64_t> operations_per_second{};
  std::optional<uint64_t> bytes_per_second{};
  // Limits one copy's keys and values. Over it, puts and increments fail at once with kRefused.
  std::optional<uint64_t> stored_bytes{};
  std::optional<Audit> audit{};
};

// Generates a secret that authenticates `user` (Credentials::token_file). Nodes store only its hash
// and cannot show it again, so save it before CreateUser or AddToken activates it.
[[nodiscard]] std::string NewToken(std::string_view user);
// Returns 8 hexadecimal digits, which are not secret.
[[nodiscard]] std::string IdOfToken(std::string_view token);

struct CreateUser {
  std::string name;
  std::string token{};  // from NewToken(name); empty if the user has only certificates
};
// Dropping a user also makes nodes reject the user's certificates.
struct DropUser {
  std::string name;
};
struct AddToken {
  std::string token;  // the token identifies its user
};
struct DropToken {
  std::string user;
  std::string token_id;
};
// Replaces the user's grant for the same pattern. Right::kNone revokes it.
struct SetGrant {
  std::string user;
  Grant grant;
};
// Turns authentication on (`kvctl auth enable`) or off. On needs --tls require on all nodes.
struct RequireNames {
  bool required = true;
};
// Every change except a KeyspaceRule needs admin on "*", even while authentication is off.
using AccessChange =
    std::variant<CreateUser, DropUser, AddToken, DropToken, SetGrant, RequireNames, KeyspaceRule>;

// The nodes that do not enforce the latest change yet.
struct NodesBehind {
  // Nodes not heard from recently. If they are running, they use the rules that they last saw.
  std::vector<uint64_t> unreached{};
  // Live nodes that have not received the change, or are finishing a write that it forbids.
  std::vector<uint64_t> busy{};
};

struct ChangeAccessResult : Result {
  bool changed = false;
  // The affected user after the change; unset if no such user exists.
  std::optional<UserInfo> user{};
  // `busy` is empty unless the time-out came first.
  NodesBehind behind{};
};

struct KeyspaceLimits {
  // The combined effect of all matching rules. `rule.keyspaces` is the keyspace's name.
  KeyspaceRule rule;
  // The last measured size; unset if there is no storage quota or no measurement yet.
  std::optional<uint64_t> stored_bytes{};
  bool full = false;
};

// With authentication on, a caller without admin on "*" sees no rules, no other users, and only
// the limits of keyspaces that it may read.
struct AccessResult : Result {
  std::string caller;  // this client's authenticated user; empty if anonymous
  bool names_required = false;
  std::vector<UserInfo> users{};
  std::vector<KeyspaceRule> rules{};
  std::vector<KeyspaceLimits> limits{};
  NodesBehind behind{};
};

}  // namespace quorate::client

#endif  // QUORATE_ACCESS_H_
