// Users, their grants, and the quotas and audit of keyspaces: Client::GetAccess and ChangeAccess.
//
// A pattern is the name of a keyspace, or a beginning of names and "*". "*" alone stands for the
// cluster too. Plain values; any thread.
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

// Each includes those before it.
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

// For each keyspace that the pattern matches. Of each quota that of the longest pattern which has
// one holds, of `audit` the highest. In a change what is unset stays as it is, and 0 takes it away.
struct KeyspaceRule {
  std::string keyspaces;
  // At each node that clients ask. Beyond them calls wait, and end as kOverloaded at their
  // time-out.
  std::optional<uint64_t> operations_per_second{};
  std::optional<uint64_t> bytes_per_second{};
  // Keys and values of one copy. Beyond it puts and increments end as kRefused at once.
  std::optional<uint64_t> stored_bytes{};
  std::optional<Audit> audit{};
};

// A secret that proves a user's name (Credentials::token_file). Nodes keep its hash alone, so it
// cannot be shown again: store it before CreateUser or AddToken makes it count.
[[nodiscard]] std::string NewToken(std::string_view user);
// 8 hexadecimal digits; no secret.
[[nodiscard]] std::string IdOfToken(std::string_view token);

struct CreateUser {
  std::string name;
  std::string token{};  // NewToken(name); empty: it comes with certificates alone
};
// Its certificates are refused from then on, too.
struct DropUser {
  std::string name;
};
struct AddToken {
  std::string token;  // says whose it is
};
struct DropToken {
  std::string user;
  std::string token_id;
};
// In the place of the user's grant with that pattern; Right::kNone revokes that.
struct SetGrant {
  std::string user;
  Grant grant;
};
// True is refused until all nodes run with --tls require.
struct RequireNames {
  bool required = true;
};
// All but a rule need a caller with admin on "*" even while names are not required.
using AccessChange =
    std::variant<CreateUser, DropUser, AddToken, DropToken, SetGrant, RequireNames, KeyspaceRule>;

// The nodes at which the newest change does not hold yet.
struct NodesBehind {
  // Not heard lately. If they run, they go by what they knew.
  std::vector<uint64_t> unreached{};
  // Alive. They have not learnt of it, or are still at a write that they would refuse now.
  std::vector<uint64_t> busy{};
};

struct ChangeAccessResult : Result {
  bool changed = false;
  // Whom it is about, as it is now; unset: there is no such user.
  std::optional<UserInfo> user{};
  // `busy` is empty unless the time-out came first.
  NodesBehind behind{};
};

struct KeyspaceLimits {
  // What all rules say together, under the keyspace's name.
  KeyspaceRule rule;
  // As last counted; unset: it has no quota for that, or is not counted yet.
  std::optional<uint64_t> stored_bytes{};
  bool full = false;
};

// Who has not admin on "*" is told no rules, no other user, and the limits of what it may read.
struct AccessResult : Result {
  std::string caller;  // the name that this client has proven; empty: none
  bool names_required = false;
  std::vector<UserInfo> users{};
  std::vector<KeyspaceRule> rules{};
  std::vector<KeyspaceLimits> limits{};
  NodesBehind behind{};
};

}  // namespace quorate::client

#endif  // QUORATE_ACCESS_H_
