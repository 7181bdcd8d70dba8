// The admin API: dropping and purging keyspaces.
#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <utility>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/service/admin/admin_service.h"
#include "server/service/routing.h"
#include "server/service/validate.h"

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
  auto change = std::make_shared<AdminChange>();
  change->dry_run = request.dry_run();
  change->deadline = DeadlineOf(call, 0, context_->clock->Now()) - kChangeAnswerMargin;
  auto dropped = std::make_shared<kv::v1::Keyspace>();
  change->plan = [name = request.name(), dropped](
                     const ClusterView& view) -> absl::StatusOr<std::optional<ClusterCommand>> {
    const auto keyspace = RequireKeyspace(view, name);
    if (!keyspace.ok()) {
      return keyspace.status();
    }
    *dropped = **keyspace;
    ClusterCommand command;
    command.mutable_drop_keyspace()->set_name(name);
    // So that a drop that arrives late leaves a later keyspace of this name alone.
    command.mutable_drop_keyspace()->set_keyspace_id(dropped->keyspace_id());
    return command;
  };
  const MonotonicTime now = context_->clock->Now();
  const MonotonicTime until = now + std::min(kEraseAwaited, (change->deadline - now) / 2);
  change->is_visible = [this, dropped, until](const ClusterView& view) {
    // Another keyspace may have the name by now.
    const kv::v1::Keyspace* left = view.group(dropped->partitions(0).group_id()).keyspace;
    return left == nullptr || (IsHidden(*left) && context_->clock->Now() >= until);
  };
  change->done = [dropped, reply = std::move(reply)](const absl::StatusOr<ClusterState>& state,
                                                     bool /*changed*/) mutable {
    if (!state.ok()) {
      reply(state.status());
      return;
    }
    kv::v1::DropKeyspaceResponse response;
    *response.mutable_keyspace() = std::move(*dropped);
    reply(std::move(response));
  };
  changes_.Run(change);
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::PurgeKeyspaceRequest& request,
                              Reply<kv::v1::PurgeKeyspaceResponse> reply) {
  if (absl::Status status = CheckKeyspaceName("name", request.name()); !status.ok()) {
    reply(std::move(status));
    return;
  }
  auto change = std::make_shared<AdminChange>();
  change->dry_run = request.dry_run();
  change->deadline = DeadlineOf(call, 0, context_->clock->Now()) - kChangeAnswerMargin;
  auto response = std::make_shared<kv::v1::PurgeKeyspaceResponse>();
  change->plan = [request, response](
                     const ClusterView& view) -> absl::StatusOr<std::optional<ClusterCommand>> {
    ClusterCommand command;
    for (const kv::v1::Keyspace& keyspace : view.state().keyspaces()) {
      if (keyspace.dropped_name() == request.name()) {
        command.mutable_erase_keyspaces()->add_keyspace_ids(keyspace.keyspace_id());
      }
    }
    if (!command.has_erase_keyspaces()) {
      return std::nullopt;
    }
    if (!request.accept_loss() && !request.dry_run()) {
      return InvalidField(
          "accept_loss",
          fmt::format("is needed: not all partitions of {} have confirmed that their transactions "
                      "are finished, so one may stay half applied in other keyspaces. `kvctl "
                      "tasks` says what the drop waits for",
                      request.name()));
    }
    *response->mutable_keyspace_ids() = command.erase_keyspaces().keyspace_ids();
    return command;
  };
  change->done = [response, reply = std::move(reply)](const absl::StatusOr<ClusterState>& state,
                                                      bool /*changed*/) mutable {
    state.ok() ? reply(std::move(*response)) : reply(state.status());
  };
  changes_.Run(change);
}

}  // namespace quorate
