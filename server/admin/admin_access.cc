// NodeAdminService: users, grants and the rules of keyspaces.
#include <algorithm>
#include <chrono>
#include <utility>

#include "common/tls/user_names.h"
#include "proto/error_detail.h"
#include "server/admin/admin_service.h"
#include "server/cluster/state/access.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/service/known_fields.h"
#include "server/service/validate.h"

namespace quorate {
namespace {

constexpr Duration kEnforcedPollInterval = std::chrono::milliseconds(25);

const internal::v1::Caller& CallerIn(const CallContext& call) {
  return call.caller == nullptr ? internal::v1::Caller::default_instance() : *call.caller;
}

kv::v1::User WithTokenIds(kv::v1::User user) {
  for (std::string& hash : *user.mutable_tokens()) {
    hash.resize(kTokenIdBytes);
  }
  return user;
}

}  // namespace

bool NodeAdminService::Has(const CallContext& call, const ClusterView& view, kv::v1::Right right,
                           const std::string& keyspace) const {
  return parts_.guard->CheckAccess(&view, CallerIn(call), {.right = right, .keyspace = keyspace})
      .ok();
}

absl::Status NodeAdminService::CheckAdminOfAll(
    const CallContext& call, const google::protobuf::RepeatedPtrField<std::string>& names) const {
  const View view = context_->view->Get();
  absl::Status status;
  for (auto name = names.begin(); name != names.end() && status.ok(); ++name) {
    status = CheckKeyspaceName("names", RealName(*name));
    status.Update(parts_.guard->CheckAccess(view.get(), CallerIn(call),
                                            {.right = kv::v1::RIGHT_ADMIN, .keyspace = *name}));
  }
  return status;
}

absl::Status CheckScriptUse(const NodeAdminService::Parts& parts, const CallContext& call,
                            const kv::v1::KeyspacePolicy& policy) {
  if (policy.scripts() != kv::v1::SCRIPT_USE_ON) {
    return absl::OkStatus();
  }
  const absl::Status status =
      parts.guard->CheckAccess(parts.context->view->Newest().get(), CallerIn(call),
                               {.right = kv::v1::RIGHT_ADMIN, .keyspace = ""});
  return status.ok() ? status
                     : MakeError(ReasonOf(status), kv::v1::OUTCOME_NOT_DONE,
                                 "scripts are trusted code, so only an admin of '*' can turn them "
                                 "on: ask one, or use --scripts off");
}

kv::v1::NodesBehind NodeAdminService::NodesBehind(uint64_t access_epoch) const {
  const View view = context_->view->Get();
  kv::v1::NodesBehind behind;
  for (const internal::v1::NodeRecord& record : view->state().nodes()) {
    const NodeId node(record.node().node_id());
    const uint64_t held = node == view->self()
                              ? parts_.authorized_writes->EnforcedEpoch(view->access())
                              : parts_.liveness->Of(node).value_or(Liveness::Peer()).access_epoch;
    if (!record.node().removed() && held < access_epoch) {
      parts_.liveness->SeemsAlive(node) ? behind.add_busy(node.value())
                                        : behind.add_unreached(node.value());
    }
  }
  return behind;
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::GetAccessRequest& /*request*/,
                              Reply<kv::v1::GetAccessResponse> reply) {
  const auto view = changes_.ViewOfLeader();
  if (!view.ok()) {
    reply(view.status());
    return;
  }
  const internal::v1::ClusterState& state = (*view)->state();
  const kv::v1::Access& access = (*view)->access();
  const bool sees_all = Has(call, **view, kv::v1::RIGHT_ADMIN, "");
  kv::v1::GetAccessResponse response;
  response.set_caller(std::string(NameOfCaller(access, CallerIn(call)).value_or("")));
  kv::v1::Access& told = *response.mutable_access();
  told.set_epoch(access.epoch());
  told.set_names_required(access.names_required());
  for (const kv::v1::User& user : access.users()) {
    if (sees_all || user.name() == response.caller()) {
      *told.add_users() = WithTokenIds(user);
    }
  }
  if (sees_all) {
    *told.mutable_rules() = access.rules();
  }
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    kv::v1::KeyspaceRule rule = RuleFor(access, keyspace.name());
    if (rule.ByteSizeLong() == 0 || IsHidden(keyspace) ||
        !Has(call, **view, kv::v1::RIGHT_READ, keyspace.name())) {
      continue;
    }
    kv::v1::KeyspaceLimits& limits = *response.add_limits();
    if (const auto stored = parts_.membership->quotas().StoredBytes(keyspace.keyspace_id())) {
      limits.set_stored_bytes(*stored);
    }
    limits.set_full(rule.has_stored_bytes() &&
                    std::binary_search(state.full_keyspaces().begin(), state.full_keyspaces().end(),
                                       keyspace.keyspace_id()));
    rule.set_keyspaces(keyspace.name());
    *limits.mutable_rule() = std::move(rule);
  }
  *response.mutable_behind() = NodesBehind(access.epoch());
  reply(std::move(response));
}

void NodeAdminService::Handle(const CallContext& /*call*/,
                              const kv::v1::ExportAccessRequest& /*request*/,
                              Reply<kv::v1::Access> reply) {
  const auto view = changes_.ViewOfLeader();
  view.ok() ? reply((*view)->access()) : reply(view.status());
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::ChangeAccessRequest& request,
                              Reply<kv::v1::ChangeAccessResponse> reply) {
  if (absl::Status known = CheckAllKnown(request); !known.ok()) {
    reply(std::move(known));
    return;
  }
  const auto change = NewChange(call, request.dry_run());
  auto planned_on = std::make_shared<uint64_t>(0);
  change->plan =
      [this, caller = CallerIn(call), request, planned_on](
          const ClusterView& view) -> absl::StatusOr<std::optional<internal::v1::ClusterCommand>> {
    // Authorize against the access that the command names, so that a revoked user changes nothing.
    absl::Status status = parts_.guard->CheckAccess(&view, caller, Describe(request).need);
    const auto after = AccessAfter(view.state(), request.change());
    if (status.Update(after.status()); !status.ok()) {
      return status;
    }
    if (IsSameAccess(*after, view.access())) {
      return std::nullopt;
    }
    *planned_on = view.access().epoch();
    internal::v1::ClusterCommand command;
    command.mutable_change_access()->set_change(request.change().SerializeAsString());
    command.mutable_change_access()->set_access_epoch(*planned_on);
    return command;
  };
  change->is_visible = [planned_on](const ClusterView& view) {
    return view.access().epoch() > *planned_on;
  };
  change->done = [this, request, deadline = change->deadline, reply = std::move(reply)](
                     const absl::StatusOr<internal::v1::ClusterState>& state,
                     bool changed) mutable {
    if (!state.ok()) {
      reply(state.status());
      return;
    }
    const kv::v1::Access access = AccessOf(*state);
    kv::v1::ChangeAccessResponse response;
    response.set_changed(changed);
    if (const kv::v1::User* user = FindUser(access, UserOf(request.change()))) {
      *response.mutable_user() = WithTokenIds(*user);
    }
    // The answer may hold a new token, and still has to wait for the audit log.
    const MonotonicTime until = deadline - (deadline - context_->clock->Now()) / 10;
    AwaitEnforced(request.dry_run() ? 0 : access.epoch(), until, std::move(response),
                  std::move(reply));
  };
  changes_.Run(change);
}

void NodeAdminService::AwaitEnforced(uint64_t access_epoch, MonotonicTime deadline,
                                     kv::v1::ChangeAccessResponse response,
                                     Reply<kv::v1::ChangeAccessResponse> reply) {
  *response.mutable_behind() = NodesBehind(access_epoch);
  const MonotonicTime next_poll = context_->clock->Now() + kEnforcedPollInterval;
  if (response.behind().busy().empty() || next_poll >= deadline) {
    reply(std::move(response));
    return;
  }
  context_->control->PostAt(
      next_poll, [this, access_epoch, deadline, response = std::move(response),
                  reply = std::move(reply)]() mutable {
        AwaitEnforced(access_epoch, deadline, std::move(response), std::move(reply));
      });
}

}  // namespace quorate
