#include "server/cluster/state/authorize.h"

#include <algorithm>
#include <array>

#include "common/tls/user_names.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/state/access.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

absl::Status NoName(const std::string& why) {
  return MakeError(kv::v1::REASON_NO_NAME, kv::v1::OUTCOME_NOT_DONE, why);
}

absl::StatusOr<std::string_view> NameByToken(const kv::v1::Access& access,
                                             const internal::v1::Caller& caller) {
  if (caller.token_user().empty()) {
    return NoName("malformed token: expected `Bearer quorate.USER.SECRET`");
  }
  const kv::v1::User* const user = FindUser(access, caller.token_user());
  // Both cases get the same message, so that it does not reveal which users exist.
  if (user == nullptr || std::find(user->tokens().begin(), user->tokens().end(),
                                   caller.token_hash()) == user->tokens().end()) {
    return NoName(
        fmt::format("this token of {} is not known: it was dropped, or belongs to another cluster",
                    caller.token_user()));
  }
  return caller.token_user();
}

}  // namespace

absl::StatusOr<std::string_view> NameOfCaller(const kv::v1::Access& access,
                                              const internal::v1::Caller& caller) {
  const std::string& name = caller.certificate_name();
  if (caller.other_account() && !caller.has_token() && !access.names_required()) {
    return NoName(
        "without a token or certificate, this node serves only its own account and root: admit "
        "yours with `kvd --allow-account NAME`");
  }
  if (caller.plaintext()) {
    return NoName("authentication required: credentials are accepted only over TLS");
  }
  if (caller.has_token()) {
    return NameByToken(access, caller);
  }
  if (name.empty()) {
    return NoName("authentication required: present a client certificate or a token");
  }
  if (name == kAdminName || FindUser(access, name) != nullptr) {
    return name;
  }
  if (name == kNoCommonName || name.contains(',')) {
    return NoName(fmt::format(
        "the certificate has {}; its subject needs exactly one, the user's name",
        name == kNoCommonName ? "no common name" : "several common names, or a comma in one"));
  }
  return NoName(IsUserName(name) && name != kNodeName
                    ? fmt::format("the certificate names {0}, and there is no such user: `kvctl "
                                  "user create {0} --no-token` creates it",
                                  name)
                    : "the certificate's common name is not a valid user name");
}

absl::Status Authorize(const kv::v1::Access& access, const internal::v1::Caller& caller,
                       const Need& need) {
  const auto name = NameOfCaller(access, caller);
  if (!name.ok() || *name == kAdminName || need.right == kv::v1::RIGHT_UNSPECIFIED) {
    return name.status();
  }
  for (const kv::v1::Grant& grant : FindUser(access, *name)->grants()) {
    if (grant.right() >= need.right && PatternMatches(grant.keyspaces(), need.keyspace)) {
      return absl::OkStatus();
    }
  }
  constexpr std::array<std::string_view, 4> kRights = {"", "read", "write", "admin"};
  const std::string_view keyspace = RealName(need.keyspace);
  const bool is_name = CheckKeyspaceName("keyspace", keyspace).ok();
  return MakeError(
      kv::v1::REASON_NO_GRANT, kv::v1::OUTCOME_NOT_DONE,
      fmt::format("{0} lacks {1} on {2}; an administrator gives it with `kvctl grant "
                  "{0} {1} {2}`",
                  *name, kRights.at(static_cast<size_t>(need.right)), is_name ? keyspace : "'*'"));
}

absl::Status AuthorizeIfChecked(const kv::v1::Access& access, const internal::v1::Caller& caller,
                                const Need& need, bool requires_auth) {
  return access.names_required() || requires_auth || need.always || IsAlwaysChecked(caller)
             ? Authorize(access, caller, need)
             : absl::OkStatus();
}

}  // namespace quorate
