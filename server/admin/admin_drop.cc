// The admin API: dropping, undropping and purging keyspaces.
#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/admin/admin_service.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/service/routing.h"
#include "server/service/validate.h"
#include "server/transactions/keyspace_eraser.h"

namespace quorate {
namespace {

using internal::v1::ClusterCommand;
using internal::v1::ClusterState;

// A drop waits this long for the erasure, so that a new keyspace can have the space.
constexpr Duration kEraseAwaited = std::chrono::seconds(2);

}  // namespace

void NodeAdminService::Handle(const CallContext& call, const kv::v1::DropKeyspaceRequest& request,
                              Reply<kv::v1::DropKeyspaceResponse> reply) {
  absl::Status status = CheckKeyspaceName("name", request.name());
  if (!status.ok()) {
    reply(std::move(status));
    return;
  }
  const auto change = NewChange(call, request.dry_run());
  auto dropped = std::make_shared<kv::v1::Keyspace>();
  auto keep_ms = std::make_shared<uint64_t>(0);
  change->plan = [name = request.name(), dropped, keep_ms](
                     const ClusterView& view) -> absl::StatusOr<std::optional<ClusterCommand>> {
    ASSIGN_OR_RETURN(const auto keyspace, RequireKeyspace(view, name));
    *dropped = *keyspace;
    ClusterCommand command;
    command.mutable_drop_keyspace()->set_name(name);
    // The id keeps a delayed drop from removing a newer keyspace of the same name.
    command.mutable_drop_keyspace()->set_keyspace_id(dropped->keyspace_id());
    *keep_ms = view.state().settings().keep_dropped_ms();
    command.mutable_drop_keyspace()->set_keep_ms(*keep_ms);
    return command;
  };
  const MonotonicTime now = context_->clock->Now();
  const MonotonicTime until = now + std::min(kEraseAwaited, (change->deadline - now) / 2);
  change->is_visible = [this, dropped, until](const ClusterView& view) {
    // Another keyspace may have the name by now.
    const kv::v1::Keyspace* left = view.group(dropped->partitions(0).group_id()).keyspace;
    return left == nullptr ||
           (IsHidden(*left) && (IsKept(*left) || context_->clock->Now() >= until));
  };
  change->done = [dropped, keep_ms, reply = std::move(reply)](
                     const absl::StatusOr<ClusterState>& state, bool /*changed*/) mutable {
    if (!state.ok()) {
      reply(state.status());
      return;
    }
    kv::v1::DropKeyspaceResponse response;
    *response.mutable_keyspace() = std::move(*dropped);
    response.set_keep_ms(*keep_ms);
    reply(std::move(response));
  };
  changes_.Run(change);
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::UndropKeyspaceRequest& request,
                              Reply<kv::v1::UndropKeyspaceResponse> reply) {
  if (absl::Status status = CheckKeyspaceName("name", RealName(request.name())); !status.ok()) {
    reply(std::move(status));
    return;
  }
  const auto change = NewChange(call, request.dry_run());
  auto id = std::make_shared<uint64_t>(0);
  change->plan = [name = request.name(),
                  id](const ClusterView& view) -> absl::StatusOr<std::optional<ClusterCommand>> {
    *id = 0;
    for (const kv::v1::Keyspace& keyspace : view.state().keyspaces()) {
      if (IsDropped(keyspace) && (RealName(keyspace.name()) == name || keyspace.name() == name)) {
        *id = std::max(*id, keyspace.keyspace_id());
      }
    }
    if (*id == 0) {
      return MakeError(kv::v1::REASON_KEYSPACE_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE,
                       fmt::format("no dropped keyspace named {} is kept", name));
    }
    ClusterCommand command;
    command.mutable_show_keyspaces()->add_keyspace_ids(*id);
    return command;
  };
  change->is_visible = [id](const ClusterView& view) {
    const kv::v1::Keyspace* const keyspace = FindKeyspaceById(view.state(), *id);
    return keyspace != nullptr && !IsHidden(*keyspace);
  };
  change->done = [id, reply = std::move(reply)](const absl::StatusOr<ClusterState>& state,
                                                bool /*changed*/) mutable {
    kv::v1::UndropKeyspaceResponse response;
    if (state.ok()) {
      *response.mutable_keyspace() = *FindKeyspaceById(*state, *id);
    }
    state.ok() ? reply(std::move(response)) : reply(state.status());
  };
  changes_.Run(change);
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::PurgeKeyspaceRequest& request,
                              Reply<kv::v1::PurgeKeyspaceResponse> reply) {
  if (absl::Status status = CheckKeyspaceName("name", RealName(request.name())); !status.ok()) {
    reply(std::move(status));
    return;
  }
  const auto change = NewChange(call, request.dry_run());
  auto response = std::make_shared<kv::v1::PurgeKeyspaceResponse>();
  change->plan = [request, response](
                     const ClusterView& view) -> absl::StatusOr<std::optional<ClusterCommand>> {
    auto planned = PlanPurge(view.state(), request);
    if (planned.ok() && *planned) {
      *response->mutable_keyspace_ids() = (*planned)->erase_keyspaces().keyspace_ids();
    }
    return planned;
  };
  change->done = [response, reply = std::move(reply)](const absl::StatusOr<ClusterState>& state,
                                                      bool /*changed*/) mutable {
    state.ok() ? reply(std::move(*response)) : reply(state.status());
  };
  changes_.Run(change);
}

}  // namespace quorate
