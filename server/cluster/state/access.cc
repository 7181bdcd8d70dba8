#include "server/cluster/state/access.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "common/tls/user_names.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "proto/error_detail.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

using kv::v1::Access;
using kv::v1::AccessChange;
using kv::v1::KeyspaceRule;
using kv::v1::User;

const std::string& SortKeyOf(const User& user) { return user.name(); }
const std::string& SortKeyOf(const KeyspaceRule& rule) { return rule.keyspaces(); }
const std::string& SortKeyOf(const kv::v1::Grant& grant) { return grant.keyspaces(); }

// Returns the key's index in a sorted list, or its insertion point.
template <class List>
int PlaceIn(const List& list, std::string_view key) {
  const auto before = [key](const auto& each) { return SortKeyOf(each) < key; };
  return static_cast<int>(std::partition_point(list.begin(), list.end(), before) - list.begin());
}

template <class List>
bool IsAt(const List& list, int place, std::string_view key) {
  return place < list.size() && SortKeyOf(list.Get(place)) == key;
}

template <class List>
void EraseFromSorted(List* list, std::string_view key) {
  if (const int place = PlaceIn(*list, key); IsAt(*list, place, key)) {
    list->DeleteSubrange(place, 1);
  }
}

// Replaces any item with the same key.
template <class List, class Item>
void PutIntoSorted(List* list, Item item) {
  EraseFromSorted(list, SortKeyOf(item));
  const int place = PlaceIn(*list, SortKeyOf(item));
  *list->Add() = std::move(item);
  std::rotate(list->pointer_begin() + place, list->pointer_end() - 1, list->pointer_end());
}

absl::Status CheckPattern(std::string pattern) {
  if (pattern.ends_with('*')) {
    pattern.back() = '_';
  }
  return CheckKeyspaceName("keyspaces", pattern).ok()
             ? absl::OkStatus()
             : InvalidField("keyspaces", kKeyspacePatternRule);
}

absl::Status CheckUserName(std::string_view name) {
  if (name == kAdminName || name == kNodeName) {
    return InvalidField("user",
                        fmt::format("the name {} is reserved for a built-in certificate", name));
  }
  return IsUserName(name) ? absl::OkStatus() : InvalidField("user", kUserNameRule);
}

absl::Status AddToken(const std::string& hash, User* user) {
  if (hash.size() != kTokenHashBytes) {
    return InvalidField("hash",
                        fmt::format("must be {} bytes, not {}", kTokenHashBytes, hash.size()));
  }
  if (std::find(user->tokens().begin(), user->tokens().end(), hash) != user->tokens().end()) {
    return absl::OkStatus();
  }
  if (user->tokens_size() >= kTokensOfUserMax) {
    return InvalidField("user", fmt::format("{} has {} tokens, the maximum: drop one first",
                                            user->name(), kTokensOfUserMax));
  }
  user->add_tokens(hash);
  return absl::OkStatus();
}

absl::Status DropToken(const std::string& id, User* user) {
  if (id.size() < kTokenIdBytes) {
    return InvalidField("hash", fmt::format("must be {} bytes at least", kTokenIdBytes));
  }
  auto& tokens = *user->mutable_tokens();
  tokens.erase(std::remove_if(tokens.begin(), tokens.end(),
                              [&id](const std::string& hash) { return hash.starts_with(id); }),
               tokens.end());
  return absl::OkStatus();
}

absl::Status SetGrant(const kv::v1::Grant& asked, User* user) {
  RETURN_IF_ERROR(CheckPattern(asked.keyspaces()));
  // Not by Right_IsValid, whose answer would change with the version that applies this.
  if (asked.right() < kv::v1::RIGHT_UNSPECIFIED || asked.right() > kv::v1::RIGHT_ADMIN) {
    return InvalidField("right", "must be read, write or admin");
  }
  EraseFromSorted(user->mutable_grants(), asked.keyspaces());
  if (asked.right() == kv::v1::RIGHT_UNSPECIFIED) {
    return absl::OkStatus();
  }
  if (user->grants_size() >= kGrantsOfUserMax) {
    return InvalidField("user", fmt::format("{} has {} grants, the maximum: use patterns",
                                            user->name(), kGrantsOfUserMax));
  }
  PutIntoSorted(user->mutable_grants(), asked);
  return absl::OkStatus();
}

absl::Status CreateUser(const kv::v1::UserToken& first, Access* access) {
  if (const User* const there = FindUser(*access, first.user())) {
    const auto& tokens = there->tokens();
    const bool is_repeat =
        first.hash().empty() ? tokens.empty() : std::ranges::contains(tokens, first.hash());
    return is_repeat ? absl::OkStatus()
                     : InvalidField("user", fmt::format("{} exists already", first.user()));
  }
  User user;
  user.set_name(first.user());
  absl::Status status = first.hash().empty() ? absl::OkStatus() : AddToken(first.hash(), &user);
  PutIntoSorted(access->mutable_users(), std::move(user));
  return status;
}

absl::Status ChangeUser(const AccessChange& change, Access* access) {
  const std::string_view name = UserOf(change);
  RETURN_IF_ERROR(CheckUserName(name));
  if (change.has_create_user()) {
    return CreateUser(change.create_user(), access);
  }
  if (change.change_case() == AccessChange::kDropUser) {
    EraseFromSorted(access->mutable_users(), name);
    return absl::OkStatus();
  }
  if (FindUser(*access, name) == nullptr) {
    return InvalidField("user", fmt::format("there is no user {}", name));
  }
  User* const user = access->mutable_users(PlaceIn(access->users(), name));
  if (change.has_set_grant()) {
    return SetGrant(change.set_grant().grant(), user);
  }
  return change.has_add_token() ? AddToken(change.add_token().hash(), user)
                                : DropToken(change.drop_token().hash(), user);
}

absl::Status SetRule(const KeyspaceRule& asked, Access* access) {
  RETURN_IF_ERROR(CheckPattern(asked.keyspaces()));
  if (asked.audit() < kv::v1::AUDIT_UNSPECIFIED || asked.audit() > kv::v1::AUDIT_ALL) {
    return InvalidField("audit", "must be none, writes or all");
  }
  const int place = PlaceIn(access->rules(), asked.keyspaces());
  KeyspaceRule merged =
      IsAt(access->rules(), place, asked.keyspaces()) ? access->rules(place) : KeyspaceRule();
  merged.MergeFrom(asked);
  KeyspaceRule rule;
  if (merged.operations_per_second() != 0) {
    rule.set_operations_per_second(merged.operations_per_second());
  }
  if (merged.bytes_per_second() != 0) {
    rule.set_bytes_per_second(merged.bytes_per_second());
  }
  if (merged.stored_bytes() != 0) {
    rule.set_stored_bytes(merged.stored_bytes());
  }
  if (merged.audit() != kv::v1::AUDIT_UNSPECIFIED) {
    rule.set_audit(merged.audit());
  }
  EraseFromSorted(access->mutable_rules(), asked.keyspaces());
  if (rule.ByteSizeLong() != 0) {
    rule.set_keyspaces(asked.keyspaces());
    PutIntoSorted(access->mutable_rules(), std::move(rule));
  }
  return absl::OkStatus();
}

absl::Status CheckAllRequireTls(const internal::v1::ClusterState& state) {
  std::vector<uint64_t> without;
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    if (!record.node().removed() && !record.node().requires_tls()) {
      without.push_back(record.node().node_id());
    }
  }
  return without.empty()
             ? absl::OkStatus()
             : InvalidField("require_names",
                            fmt::format("all nodes must run with --tls require, and node {} does "
                                        "not; if it is permanently lost, use `kvctl node remove`",
                                        fmt::join(without, ", ")));
}

}  // namespace

Access AccessOf(const internal::v1::ClusterState& state) {
  Access access;
  if (!access.ParseFromString(state.access())) {
    access.Clear();
    access.set_names_required(true);
  }
  return access;
}

bool PatternMatches(std::string_view pattern, std::string_view keyspace) {
  return pattern.ends_with('*') ? keyspace.starts_with(pattern.substr(0, pattern.size() - 1))
                                : RealName(keyspace) == pattern;
}

const User* FindUser(const Access& access, std::string_view name) {
  const int place = PlaceIn(access.users(), name);
  return IsAt(access.users(), place, name) ? &access.users(place) : nullptr;
}

std::string_view UserOf(const AccessChange& change) {
  switch (change.change_case()) {
    case AccessChange::kCreateUser:
      return change.create_user().user();
    case AccessChange::kAddToken:
      return change.add_token().user();
    case AccessChange::kDropToken:
      return change.drop_token().user();
    case AccessChange::kSetGrant:
      return change.set_grant().user();
    default:
      return change.drop_user();
  }
}

KeyspaceRule RuleFor(const Access& access, std::string_view keyspace) {
  KeyspaceRule all;
  const auto take = [&all](const KeyspaceRule& rule) {
    const kv::v1::Audit before = all.audit();
    all.MergeFrom(rule);
    if (before > all.audit()) {
      all.set_audit(before);
    }
  };
  // "*" sorts before all that a name may have, so of the patterns that match the longer ones come
  // later. Only the name itself does not come last.
  const KeyspaceRule* own = nullptr;
  for (const KeyspaceRule& rule : access.rules()) {
    if (rule.keyspaces() == RealName(keyspace)) {
      own = &rule;
    } else if (PatternMatches(rule.keyspaces(), keyspace)) {
      take(rule);
    }
  }
  if (own != nullptr) {
    take(*own);
  }
  all.clear_keyspaces();
  return all;
}

absl::StatusOr<Access> AccessAfter(const internal::v1::ClusterState& state,
                                   const AccessChange& change) {
  Access access = AccessOf(state);
  absl::Status status;
  switch (change.change_case()) {
    case AccessChange::CHANGE_NOT_SET:
      return InvalidField("change", "is missing");
    case AccessChange::kRequireNames:
      access.set_names_required(change.require_names());
      status = change.require_names() ? CheckAllRequireTls(state) : absl::OkStatus();
      break;
    case AccessChange::kSetRule:
      status = SetRule(change.set_rule(), &access);
      break;
    default:
      status = ChangeUser(change, &access);
  }
  // A change that revokes a right is never rejected for its size.
  const size_t bytes = access.ByteSizeLong();
  if (bytes > kAccessBytesMax && bytes > state.access().size() && !change.require_names()) {
    status.Update(InvalidField("change", fmt::format("users, grants and rules would take {} bytes, "
                                                     "at most {} are kept: drop some",
                                                     bytes, kAccessBytesMax)));
  }
  return status.ok() ? absl::StatusOr<Access>(std::move(access)) : status;
}

bool IsSameAccess(const Access& a, const Access& b) {
  return a.SerializeAsString() == b.SerializeAsString();
}

absl::Status ApplyChangeAccess(internal::v1::ClusterState* state,
                               const internal::v1::ChangeAccess& change) {
  const Access before = AccessOf(*state);
  if (change.access_epoch() != before.epoch()) {
    return absl::AbortedError(fmt::format("planned on access of epoch {}, it is at {}: plan again",
                                          change.access_epoch(), before.epoch()));
  }
  AccessChange decoded;
  if (!decoded.ParseFromString(change.change())) {
    return InvalidField("change", "is malformed");
  }
  auto after = AccessAfter(*state, decoded);
  if (!after.ok() || IsSameAccess(*after, before)) {
    return after.status();
  }
  state->set_epoch(state->epoch() + 1);
  after->set_epoch(state->epoch());
  // A new quota clears the full mark, even if the keyspace can never be counted completely.
  for (const kv::v1::Keyspace& keyspace : state->keyspaces()) {
    auto& full = *state->mutable_full_keyspaces();
    const auto found = std::find(full.begin(), full.end(), keyspace.keyspace_id());
    if (found != full.end() && RuleFor(*after, keyspace.name()).stored_bytes() !=
                                   RuleFor(before, keyspace.name()).stored_bytes()) {
      full.erase(found);
    }
  }
  state->set_access(after->SerializeAsString());
  return absl::OkStatus();
}

void ApplySetFullKeyspaces(internal::v1::ClusterState* state,
                           const internal::v1::SetFullKeyspaces& full) {
  if (!std::equal(full.keyspace_ids().begin(), full.keyspace_ids().end(),
                  state->full_keyspaces().begin(), state->full_keyspaces().end())) {
    *state->mutable_full_keyspaces() = full.keyspace_ids();
    state->set_epoch(state->epoch() + 1);
  }
}

absl::Status CheckTlsOfNode(const Access& access, bool requires_tls) {
  return !access.names_required() || requires_tls
             ? absl::OkStatus()
             : InvalidField("tls",
                            "the cluster requires authentication, so every node must run with "
                            "--tls require");
}

}  // namespace quorate
