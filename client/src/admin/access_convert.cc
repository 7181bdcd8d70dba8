#include "client/src/admin/access_convert.h"

#include <algorithm>
#include <utility>

#include "common/encoding.h"
#include "common/tls/token.h"
#include "common/tls/user_names.h"
#include "fmt/format.h"
#include "proto/error_detail.h"

namespace quorate::client {
namespace {

std::string IdOfTokenHash(std::string_view hash) { return ToHex(hash.substr(0, kTokenIdBytes)); }

// The client validates this too, because invalid UTF-8 could not be sent.
absl::Status SetUser(std::string_view name, std::string* wire) {
  *wire = name;
  return IsUserName(name) ? absl::OkStatus() : InvalidField("user", kUserNameRule);
}

// Refuses only what could not be sent. The node that applies the change checks the whole rule.
absl::Status SetPattern(const std::string& pattern, std::string* wire) {
  *wire = pattern;
  return std::all_of(pattern.begin(), pattern.end(), [](char c) { return c > ' ' && c <= '~'; })
             ? absl::OkStatus()
             : InvalidField("keyspaces", kKeyspacePatternRule);
}

absl::Status SetToken(const std::string& token, std::string_view user, kv::v1::UserToken* wire) {
  if (user.empty() || UserOfToken(token) != user) {
    return InvalidField("token", "was not created by NewToken for this user");
  }
  wire->set_user(std::string(user));
  wire->set_hash(HashOfToken(token));
  return absl::OkStatus();
}

absl::Status PutChange(const CreateUser& change, kv::v1::AccessChange* wire) {
  kv::v1::UserToken* const first = wire->mutable_create_user();
  absl::Status status = SetUser(change.name, first->mutable_user());
  return !status.ok() || change.token.empty() ? status : SetToken(change.token, change.name, first);
}

absl::Status PutChange(const DropUser& change, kv::v1::AccessChange* wire) {
  return SetUser(change.name, wire->mutable_drop_user());
}

absl::Status PutChange(const AddToken& change, kv::v1::AccessChange* wire) {
  return SetToken(change.token, UserOfToken(change.token), wire->mutable_add_token());
}

absl::Status PutChange(const DropToken& change, kv::v1::AccessChange* wire) {
  const std::string id = FromHex(change.token_id).value_or("");
  if (id.size() != kTokenIdBytes) {
    return InvalidField("token_id", "must be 8 hexadecimal digits, as in the list of users");
  }
  wire->mutable_drop_token()->set_hash(id);
  return SetUser(change.user, wire->mutable_drop_token()->mutable_user());
}

absl::Status PutChange(const SetGrant& change, kv::v1::AccessChange* wire) {
  kv::v1::Grant* const grant = wire->mutable_set_grant()->mutable_grant();
  grant->set_right(static_cast<kv::v1::Right>(change.grant.right));
  absl::Status status = SetUser(change.user, wire->mutable_set_grant()->mutable_user());
  status.Update(SetPattern(change.grant.keyspaces, grant->mutable_keyspaces()));
  return status;
}

absl::Status PutChange(const RequireNames& change, kv::v1::AccessChange* wire) {
  wire->set_require_names(change.required);
  return absl::OkStatus();
}

absl::Status PutChange(const KeyspaceRule& change, kv::v1::AccessChange* wire) {
  kv::v1::KeyspaceRule* const rule = wire->mutable_set_rule();
  if (change.operations_per_second) {
    rule->set_operations_per_second(*change.operations_per_second);
  }
  if (change.bytes_per_second) {
    rule->set_bytes_per_second(*change.bytes_per_second);
  }
  if (change.stored_bytes) {
    rule->set_stored_bytes(*change.stored_bytes);
  }
  if (change.audit) {
    rule->set_audit(static_cast<kv::v1::Audit>(*change.audit));
  }
  return SetPattern(change.keyspaces, rule->mutable_keyspaces());
}

// Rights and levels of later versions include the highest that this one knows.
UserInfo UserInfoOf(const kv::v1::User& wire) {
  UserInfo user{.name = wire.name()};
  for (const kv::v1::Grant& grant : wire.grants()) {
    user.grants.push_back({.keyspaces = grant.keyspaces(),
                           .right = static_cast<Right>(
                               std::clamp(grant.right(), kv::v1::Right_MIN, kv::v1::Right_MAX))});
  }
  for (const std::string& hash : wire.tokens()) {
    user.token_ids.push_back(IdOfTokenHash(hash));
  }
  return user;
}

KeyspaceRule KeyspaceRuleOf(const kv::v1::KeyspaceRule& wire) {
  const auto unless_zero = [](uint64_t quota) {
    return quota == 0 ? std::nullopt : std::optional(quota);
  };
  KeyspaceRule rule{.keyspaces = wire.keyspaces(),
                    .operations_per_second = unless_zero(wire.operations_per_second()),
                    .bytes_per_second = unless_zero(wire.bytes_per_second()),
                    .stored_bytes = unless_zero(wire.stored_bytes())};
  if (wire.has_audit()) {
    rule.audit = static_cast<Audit>(std::clamp(wire.audit(), kv::v1::Audit_MIN, kv::v1::Audit_MAX));
  }
  return rule;
}

NodesBehind NodesBehindOf(const kv::v1::NodesBehind& wire) {
  return {.unreached = {wire.unreached().begin(), wire.unreached().end()},
          .busy = {wire.busy().begin(), wire.busy().end()}};
}

}  // namespace

std::string NewToken(std::string_view user) { return GenerateToken(user); }

std::string IdOfToken(std::string_view token) { return IdOfTokenHash(HashOfToken(token)); }

absl::StatusOr<kv::v1::AccessChange> WireChangeOf(const AccessChange& change) {
  kv::v1::AccessChange wire;
  const absl::Status status =
      std::visit([&wire](const auto& one) { return PutChange(one, &wire); }, change);
  return status.ok() ? absl::StatusOr<kv::v1::AccessChange>(std::move(wire)) : status;
}

void FillAccess(const kv::v1::GetAccessResponse& response, AccessResult* result) {
  result->caller = response.caller();
  result->names_required = response.access().names_required();
  for (const kv::v1::User& user : response.access().users()) {
    result->users.push_back(UserInfoOf(user));
  }
  for (const kv::v1::KeyspaceRule& rule : response.access().rules()) {
    result->rules.push_back(KeyspaceRuleOf(rule));
  }
  for (const kv::v1::KeyspaceLimits& limits : response.limits()) {
    result->limits.push_back({.rule = KeyspaceRuleOf(limits.rule()),
                              .stored_bytes = limits.has_stored_bytes()
                                                  ? std::optional(limits.stored_bytes())
                                                  : std::nullopt,
                              .full = limits.full()});
  }
  result->behind = NodesBehindOf(response.behind());
}

void FillAccess(const kv::v1::ChangeAccessResponse& response, ChangeAccessResult* result) {
  result->changed = response.changed();
  if (response.has_user()) {
    result->user = UserInfoOf(response.user());
  }
  result->behind = NodesBehindOf(response.behind());
}

}  // namespace quorate::client
