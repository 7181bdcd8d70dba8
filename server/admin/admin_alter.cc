// NodeAdminService: changes of a keyspace's policy, and of the cluster's settings.
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "proto/feature_level.h"
#include "proto/keyspace_settings.h"
#include "server/admin/admin_change.h"
#include "server/admin/admin_service.h"
#include "server/cluster/state/cluster_state_copy.h"
#include "server/cluster/state/cluster_state_policy.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"
#include "server/jobs/copy/copy_plan.h"
#include "server/service/known_fields.h"
#include "server/service/routing.h"
#include "server/service/validate.h"

namespace quorate {
namespace {

using internal::v1::ClusterCommand;
using internal::v1::ClusterState;

// Without a policy_epoch, nothing shows that the caller has seen the present policy. So it must
// name each setting that it changes. `policy` is what `asked` is completed to.
absl::Status CheckNothingIsReset(const kv::v1::KeyspacePolicy& present,
                                 const kv::v1::KeyspacePolicy& asked,
                                 const kv::v1::KeyspacePolicy& policy, uint32_t feature_level) {
  for (const KeyspaceSetting& setting : KeyspaceSettings()) {
    if (setting.IsOptional() || setting.IsGivenIn(asked)) {
      continue;
    }
    kv::v1::KeyspacePolicy kept = asked;
    setting.Set(setting.Get(present), &kept);
    // It may have to go with another setting, as a staleness bound does with read = bounded.
    if (const auto other = CompleteRequestedPolicy(kept, feature_level);
        other.ok() && !SamePolicy(*other, policy)) {
      return InvalidField(fmt::format("policy.{}", setting.name),
                          "is left out, and would return to its default; give its value, or send "
                          "the policy_epoch of the policy that you have read");
    }
  }
  return absl::OkStatus();
}

// Returns nullopt if the keyspace already has the requested policy, or is changing to it.
absl::StatusOr<std::optional<ClusterCommand>> PlanAlteration(
    const ClusterView& view, const kv::v1::Keyspace& keyspace,
    const kv::v1::AlterKeyspaceRequest& asked, uint32_t default_replicas) {
  // The policy that the caller has read would make a choice of the lease.
  if (view.feature_level() >= kSafeDefaultsFrom && AwaitsLeaseOff(keyspace) &&
      asked.policy().lease() == kv::v1::LEASE_USE_ON) {
    return MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE,
                     "the upgrade is about to turn leases off: try again");
  }
  const kv::v1::KeyspacePolicy& present = TargetPolicy(keyspace);
  kv::v1::KeyspacePolicy whole = asked.policy();
  KeepMissingSettings(present, &whole);
  // Only a caller who names it makes a keyspace atomic. One who has read it as true and leaves it
  // out means false.
  if (!whole.has_atomic() && (!present.atomic() || asked.policy_epoch() != 0)) {
    whole.set_atomic(false);
  }
  if (whole.replicas() == 0 && whole.regions().empty()) {
    whole.set_replicas(default_replicas);
  }
  ASSIGN_OR_RETURN(const auto policy, CompleteRequestedPolicy(whole, view.feature_level()));
  // This precedes the epoch check: a retry of a finished change has an old epoch, and succeeds.
  if (SamePolicy(present, policy)) {
    return std::nullopt;
  }
  if (asked.policy_epoch() != 0 && asked.policy_epoch() != keyspace.policy_epoch()) {
    return MakeError(kv::v1::REASON_STALE_EPOCH, kv::v1::OUTCOME_NOT_DONE,
                     fmt::format("policy_epoch: the policy of {} was changed meanwhile (epoch {}, "
                                 "not {}): read it again",
                                 keyspace.name(), keyspace.policy_epoch(), asked.policy_epoch()));
  }
  ClusterCommand command;
  command.mutable_alter_keyspace()->set_keyspace_id(keyspace.keyspace_id());
  *command.mutable_alter_keyspace()->mutable_policy() = policy;
  command.mutable_alter_keyspace()->set_policy_epoch(keyspace.policy_epoch());
  command.mutable_alter_keyspace()->set_waits_for_ttl(true);
  auto planned = IfItChanges(view.state(), command);
  if (planned.ok() && asked.policy_epoch() == 0) {
    RETURN_IF_ERROR(CheckNothingIsReset(present, whole, policy, view.feature_level()));
  }
  return planned;
}

// Sets `before` to the policy, unless an earlier attempt has set it and changed the keyspace.
absl::StatusOr<std::optional<ClusterCommand>> PlanResize(
    const ClusterView& view, const kv::v1::ResizeKeyspaceRequest& request,
    std::optional<kv::v1::KeyspacePolicy>* before) {
  RETURN_IF_ERROR(CheckAllKnown(request.regions()));
  ASSIGN_OR_RETURN(const auto keyspace, RequireKeyspace(view, request.name()));
  ClusterCommand command;
  if (request.has_regions()) {
    *command.mutable_resize_keyspace()->mutable_regions() = request.regions();
  }
  command.mutable_resize_keyspace()->set_keyspace_id(keyspace->keyspace_id());
  command.mutable_resize_keyspace()->set_replicas(request.replicas());
  command.mutable_resize_keyspace()->set_policy_epoch(keyspace->policy_epoch());
  auto planned = IfItChanges(view.state(), command);
  if (!*before || planned.value_or(std::nullopt)) {
    *before = keyspace->policy();
  }
  return planned;
}

// Returns the policy to copy to, or nullopt if the keyspace has it or is being copied to it.
absl::StatusOr<std::optional<kv::v1::KeyspacePolicy>> PolicyToCopyTo(
    const kv::v1::Keyspace& keyspace, const kv::v1::RepartitionKeyspaceRequest& asked,
    uint32_t feature_level) {
  const bool copies = keyspace.copy().target_id() != 0;
  ASSIGN_OR_RETURN(
      const auto to,
      PolicyAfterCopy(copies ? keyspace.copy().from() : keyspace.policy(), asked, feature_level));
  if (SamePolicy(to, copies ? keyspace.copy().to() : keyspace.policy())) {
    return std::nullopt;
  }
  if (to.routing() == kv::v1::ROUTING_REDIS) {
    return InvalidField("replicas",
                        "of a Redis keyspace change without a copy: use "
                        "ResizeKeyspace (kvctl keyspace alter with only --replicas or --regions)");
  }
  if (!IsQuorum(keyspace) && to.replication() == kv::v1::REPLICATION_QUORUM &&
      !asked.accept_loss_of_raft() && !asked.dry_run()) {
    return InvalidField("accept_loss_of_raft",
                        "is needed: with quorum replication, conditions, counters, transactions, "
                        "locks, sessions and watches end");
  }
  return to;
}

absl::StatusOr<std::optional<ClusterCommand>> PlanCancellation(const kv::v1::Keyspace& keyspace) {
  if (keyspace.copy().cut_over()) {
    return InvalidField("cancel",
                        fmt::format("comes too late: {} has its new partitions", keyspace.name()));
  }
  return keyspace.copy().target_id() == 0
             ? std::nullopt
             : std::optional(CopyStepOf(internal::v1::CopyStep::KIND_CANCEL, keyspace));
}

// Sets `bytes` to the size of one replica of the keyspace.
absl::StatusOr<std::optional<ClusterCommand>> PlanRepartition(
    const NodeAdminService::Parts& parts, const ClusterView& view,
    const kv::v1::RepartitionKeyspaceRequest& request, uint64_t* bytes) {
  const absl::Status known = CheckAllKnown(request);
  const auto keyspace = known.ok() ? RequireKeyspace(view, request.name()) : known;
  if (!keyspace.ok() || request.cancel()) {
    return keyspace.ok() ? PlanCancellation(**keyspace) : keyspace.status();
  }
  const auto to = PolicyToCopyTo(**keyspace, request, view.feature_level());
  const auto report = parts.membership->LatestReport();
  if (!to.ok() || report == nullptr) {
    return to.ok() ? MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE,
                               "the meta group's leader is new, and has no replica sizes yet")
                   : to.status();
  }
  *bytes = DiskBytesOf(**keyspace, NodeConditions(view.state(), report->observed));
  const std::optional<kv::v1::KeyspacePolicy>& policy = *to;
  if (!policy) {
    return std::nullopt;
  }
  return PlanCopy(view, *parts.liveness, report->observed, parts.context->clock->Now(), **keyspace,
                  *policy);
}

absl::StatusOr<kv::v1::RepartitionKeyspaceResponse> RepartitionAnswer(
    absl::StatusOr<kv::v1::Keyspace> keyspace, bool changed, uint64_t bytes) {
  if (!keyspace.ok()) {
    return keyspace.status();
  }
  kv::v1::RepartitionKeyspaceResponse response;
  response.set_changed(changed);
  if (keyspace->copy().target_id() != 0) {
    response.set_bytes_to_copy(bytes);
    response.set_disk_bytes_needed(bytes * keyspace->copy().to().replicas());
  }
  *response.mutable_keyspace() = *std::move(keyspace);
  return response;
}

absl::StatusOr<kv::v1::Keyspace> KeyspaceAfter(const absl::StatusOr<ClusterState>& state,
                                               const std::string& name) {
  if (!state.ok()) {
    return state.status();
  }
  if (const kv::v1::Keyspace* const keyspace = FindKeyspace(*state, name); keyspace != nullptr) {
    return *keyspace;
  }
  return MakeError(kv::v1::REASON_KEYSPACE_NOT_FOUND, kv::v1::OUTCOME_UNKNOWN,
                   fmt::format("{} was dropped meanwhile", name));
}

}  // namespace

void NodeAdminService::Handle(const CallContext& call, const kv::v1::AlterKeyspaceRequest& request,
                              Reply<kv::v1::AlterKeyspaceResponse> reply) {
  const auto change = NewChange(call, request.dry_run());
  change->plan = [this, asked = request,
                  script_use = CheckScriptUse(parts_, call, request.policy())](
                     const ClusterView& view) -> absl::StatusOr<std::optional<ClusterCommand>> {
    ASSIGN_OR_RETURN(const auto keyspace, RequireKeyspace(view, asked.name()));
    if (TargetPolicy(*keyspace).scripts() != kv::v1::SCRIPT_USE_ON) {
      RETURN_IF_ERROR(script_use);
    }
    return PlanAlteration(view, *keyspace, asked, parts_.default_replicas);
  };
  change->done = [this, name = request.name(), reply = std::move(reply)](
                     absl::StatusOr<ClusterState> state, bool changed) mutable {
    const auto keyspace = KeyspaceAfter(state, name);
    if (!keyspace.ok()) {
      reply(keyspace.status());
      return;
    }
    kv::v1::AlterKeyspaceResponse response;
    *response.mutable_keyspace() = *keyspace;
    response.set_changed(changed);
    if (!keyspace->has_change()) {
      reply(std::move(response));
      return;
    }
    parts_.policies->ListWaiting(
        keyspace->keyspace_id(), [response = std::move(response),
                                  reply = std::move(reply)](const std::set<NodeId>& nodes) mutable {
          for (const NodeId node : nodes) {
            response.mutable_keyspace()->mutable_change()->add_waits_for(node.value());
          }
          reply(std::move(response));
        });
  };
  changes_.Run(change);
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::ResizeKeyspaceRequest& request,
                              Reply<kv::v1::ResizeKeyspaceResponse> reply) {
  const auto change = NewChange(call, request.dry_run());
  auto before = std::make_shared<std::optional<kv::v1::KeyspacePolicy>>();
  change->plan = [request, before](const ClusterView& view) {
    return PlanResize(view, request, before.get());
  };
  change->done = [name = request.name(), before, reply = std::move(reply)](
                     const absl::StatusOr<ClusterState>& state, bool /*changed*/) mutable {
    auto keyspace = KeyspaceAfter(state, name);
    if (!keyspace.ok()) {
      reply(keyspace.status());
      return;
    }
    kv::v1::ResizeKeyspaceResponse response;
    *response.mutable_policy_before() = before->value_or(keyspace->policy());
    response.set_replicas_before(response.policy_before().replicas());
    *response.mutable_keyspace() = *std::move(keyspace);
    reply(std::move(response));
  };
  changes_.Run(change);
}

void NodeAdminService::Handle(const CallContext& call,
                              const kv::v1::RepartitionKeyspaceRequest& request,
                              Reply<kv::v1::RepartitionKeyspaceResponse> reply) {
  const auto change = NewChange(call, request.dry_run());
  auto bytes = std::make_shared<uint64_t>(0);
  change->plan = [this, request, bytes](const ClusterView& view) {
    return PlanRepartition(parts_, view, request, bytes.get());
  };
  change->done = [name = request.name(), bytes, reply = std::move(reply)](
                     const absl::StatusOr<ClusterState>& state, bool changed) mutable {
    reply(RepartitionAnswer(KeyspaceAfter(state, name), changed, *bytes));
  };
  changes_.Run(change);
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::ChangeSettingsRequest& request,
                              Reply<kv::v1::ChangeSettingsResponse> reply) {
  const auto change = NewChange(call, request.dry_run());
  ClusterCommand command;
  *command.mutable_change_settings() = request.settings();
  // A setting that only a later version knows would be stored without taking effect.
  command.mutable_change_settings()->DiscardUnknownFields();
  change->plan = [command](const ClusterView& view) { return IfItChanges(view.state(), command); };
  change->done = [reply = std::move(reply)](const absl::StatusOr<ClusterState>& state,
                                            bool changed) mutable {
    if (!state.ok()) {
      reply(state.status());
      return;
    }
    kv::v1::ChangeSettingsResponse response;
    *response.mutable_settings() = state->settings();
    response.set_changed(changed);
    reply(std::move(response));
  };
  changes_.Run(change);
}

}  // namespace quorate
