#include "server/admin/admin_service.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "proto/feature_level.h"
#include "server/admin/admin_change.h"
#include "server/admin/observed_answers.h"
#include "server/admin/state_answer.h"
#include "server/cache/caches.h"
#include "server/cluster/controllers/plan_keyspace.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/replica_specs.h"
#include "server/cluster/state/state_lookup.h"
#include "server/service/routing.h"
#include "server/service/validate.h"

namespace quorate {
namespace {

using internal::v1::ClusterCommand;
using internal::v1::ClusterState;

// Maps an owner's internal group (GroupOfOwner) to its partition's, or 0 if the keyspace is gone.
uint64_t GroupOfPartition(const ClusterView& view, const kv::v1::ReplicaStatus& owner) {
  const kv::v1::Keyspace* keyspace = FindKeyspace(view.state(), owner.keyspace());
  return keyspace == nullptr || static_cast<int>(owner.partition()) >= keyspace->partitions_size()
             ? 0
             : keyspace->partitions(static_cast<int>(owner.partition())).group_id();
}

void AddDiffering(const ConsistencyChecker& checks, const ClusterView& view,
                  kv::v1::GetNodeStatusResponse* response) {
  for (const ConsistencyChecker::Differing& differing : checks.ListDiffering()) {
    const ClusterView::Group group = view.group(differing.group);
    if (group.placement != nullptr) {
      kv::v1::DifferingReplica& told = *response->add_differing();
      told.set_keyspace(group.keyspace->name());
      told.set_partition(group.placement->partition());
      told.set_node_id(differing.node.value());
      told.set_index(differing.index);
    }
  }
}

uint64_t MillisOf(Duration duration) {
  return static_cast<uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(duration).count());
}

void AddPeers(const ClusterView& view, const Liveness& liveness, const MetaClient& meta,
              const PeerRoutes* routes, MonotonicTime now,
              kv::v1::GetNodeStatusResponse* response) {
  for (const internal::v1::NodeRecord& record : view.state().nodes()) {
    const NodeId node_id(record.node().node_id());
    if (node_id == view.self()) {
      continue;
    }
    kv::v1::PeerView* peer = response->add_peers();
    peer->set_node_id(node_id.value());
    peer->set_alive(liveness.IsAlive(node_id));
    peer->set_other_history(meta.HasDiverged(node_id));
    peer->set_relay_node(routes == nullptr ? 0 : routes->LastingRelayTo(node_id).value());
    if (const auto heard = liveness.Of(node_id)) {
      // Report at least 1, because 0 means "never".
      peer->set_last_heard_ms(std::max<uint64_t>(1, MillisOf(now - heard->last_heard)));
      peer->set_epoch(heard->epoch);
      peer->set_round_trip_ms(static_cast<uint32_t>(MillisOf(liveness.round_trips().To(node_id))));
    }
  }
}

void DescribeMetrics(const MetricsRegistry& metrics, kv::v1::GetNodeStatusResponse* response) {
  const auto sum = [&](const char* name) { return static_cast<uint64_t>(metrics.Sum(name)); };
  response->set_requests_total(sum("quorate_requests_total"));
  response->set_errors_total(sum("quorate_request_errors_total"));
  response->set_failures_total(sum("quorate_request_failures_total"));
  response->set_memory_bytes(sum("process_resident_memory_bytes"));
  response->set_memory_short(sum("quorate_memory_level") != 0);
  response->set_tls_files_refused(sum("quorate_tls_files_refused") != 0);
  if (response->disk_bytes() == 0) {  // the disk has not been measured yet
    response->set_disk_bytes(sum("quorate_rocksdb_sst_bytes"));
  }
}

void DescribeDisk(const ReportedDisk& disk, kv::v1::GetNodeStatusResponse* response) {
  response->set_disk_bytes(disk.data_bytes);
  response->set_change_bytes(disk.change_bytes);
  response->set_disk_total_bytes(disk.total_bytes);
  response->set_disk_free_bytes(disk.free_bytes);
  response->set_disk_low(disk.state.level >= DiskLevel::kLow);
  response->set_disk_full(disk.state.level >= DiskLevel::kFull);
  response->set_disk_exhausted(disk.state.level == DiskLevel::kExhausted);
}

// A program that creates its keyspace at each start must find the one that it made before, though
// a default has changed since.
absl::StatusOr<kv::v1::Keyspace> KeyspaceToCreate(const ClusterView& view, const std::string& name,
                                                  const kv::v1::KeyspacePolicy& asked) {
  kv::v1::Keyspace wanted;
  wanted.set_name(name);
  ASSIGN_OR_RETURN(*wanted.mutable_policy(), CompleteRequestedPolicy(asked, view.feature_level()));
  const kv::v1::Keyspace* const found = FindKeyspace(view.state(), name);
  if (found != nullptr && found->policy().lease() == kv::v1::LEASE_USE_ON && !IsQuorum(wanted) &&
      asked.lease() == kv::v1::LEASE_USE_UNSPECIFIED) {
    wanted.mutable_policy()->set_lease(kv::v1::LEASE_USE_ON);
  }
  if (found != nullptr && !found->policy().atomic() && !asked.has_atomic()) {
    wanted.mutable_policy()->clear_atomic();
  }
  return wanted;
}

}  // namespace

std::shared_ptr<AdminChange> NodeAdminService::NewChange(const CallContext& call,
                                                         bool dry_run) const {
  auto change = std::make_shared<AdminChange>();
  change->dry_run = dry_run;
  change->deadline = DeadlineOf(call, 0, context_->clock->Now()) - kChangeAnswerMargin;
  return change;
}

void NodeAdminService::Dispatch(const CallContext& call, const AdminRpc& rpc) {
  VisitRpc(rpc, [&](const auto& request, auto reply) { Handle(call, request, std::move(reply)); });
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::InitRequest& request,
                              Reply<kv::v1::InitResponse> reply) {
  parts_.membership->Init(request.force(), DeadlineOf(call, 0, context_->clock->Now()),
                          [reply = std::move(reply)](absl::StatusOr<InitAnswer> answer) mutable {
                            if (!answer.ok()) {
                              reply(answer.status());
                              return;
                            }
                            kv::v1::InitResponse response;
                            response.set_cluster_id(HexId(answer->cluster_id));
                            response.set_created(answer->created);
                            response.set_node_id(answer->node_id.value());
                            reply(std::move(response));
                          });
}

void NodeAdminService::Handle(const CallContext& /*call*/,
                              const kv::v1::GetClusterStateRequest& request,
                              Reply<kv::v1::GetClusterStateResponse> reply) {
  const auto view = context_->view->ForRouting();
  if (!view.ok()) {
    reply(view.status());
    return;
  }
  kv::v1::GetClusterStateResponse response = StateAnswerOf(**view, *context_->host, request);
  response.set_cluster_time_us(context_->ClusterTimeMicros());
  response.set_wall_time_us(AgreedWallMicros());
  reply(std::move(response));
}

void NodeAdminService::Handle(const CallContext& /*call*/,
                              const kv::v1::GetNodeStatusRequest& request,
                              Reply<kv::v1::GetNodeStatusResponse> reply) {
  const MonotonicTime now = context_->clock->Now();
  const PeerSelf self = parts_.messenger->self();
  const NodeReadiness readiness = parts_.readiness->Get();
  kv::v1::GetNodeStatusResponse response;
  response.set_cluster_id(HexId(self.cluster_id));
  response.set_node_id(self.node_id.value());
  response.set_version(parts_.version);
  response.set_boot(self.boot);
  response.set_ready(readiness.ready());
  response.set_not_ready_reason(readiness.Reason());
  response.set_uptime_ms(MillisOf(now - parts_.started));
  response.set_meta_leader(parts_.meta->leader().value());
  response.set_leads_meta(parts_.meta->CanChange());
  const ReportedDisk disk = parts_.liveness->DiskOf(self.node_id);
  DescribeDisk(disk, &response);
  DescribeMetrics(*parts_.metrics, &response);
  const LoadGauge::Description load = parts_.membership->DescribeLoad();
  response.set_slow_reason(load.slow_reason);
  response.set_overloaded_queue(load.overloaded_queue);
  response.set_store_failed(!parts_.readiness->Health().ready());
  if (const auto offset = parts_.liveness->OwnClockOffset()) {
    response.set_clock_offset_ms(std::chrono::round<std::chrono::milliseconds>(*offset).count());
  }
  if (request.settings()) {
    response.mutable_settings()->Assign(parts_.settings.begin(), parts_.settings.end());
  }
  response.set_hints(parts_.hints->hints());
  response.set_hints_uncounted(!parts_.hints->AreCounted());
  for (const auto& [group, node] : context_->host->Leaders()) {
    const bool led_here = !node.IsZero() && node == self.node_id && !IsGroupOfOwner(group);
    response.set_leaders(response.leaders() + (led_here ? 1 : 0));
  }
  // Not PublishedView::Served, which fails while the node stops: its status is wanted then, too.
  const View view = context_->view->Get();
  if (view != nullptr) {
    response.set_epoch(view->epoch());
    response.set_line(view->state().line());
    AddDiffering(*parts_.data_checks, *view, &response);
    const std::vector<ReplicaSpec> specs = SpecsOf(view->state(), self.node_id);
    response.set_replicas(static_cast<uint32_t>(
        std::count_if(specs.begin(), specs.end(),
                      [](const ReplicaSpec& spec) { return !IsHintOwner(spec.self); })));
    AddPeers(*view, *parts_.liveness, *parts_.meta, parts_.messenger->routes(), now, &response);
  }
  reply(std::move(response));
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::GetLoadRequest& request,
                              Reply<kv::v1::GetLoadResponse> reply) {
  const auto view = context_->view->Served();
  const auto may_read = [&](const auto& name) {
    return Has(call, **view, kv::v1::RIGHT_READ, name);
  };
  reply(view.ok() ? LoadAnswerOf(**view, request, *parts_.load, may_read) : view.status());
}

void NodeAdminService::Handle(const CallContext& /*call*/, const kv::v1::GetSamplesRequest& request,
                              Reply<kv::v1::GetSamplesResponse> reply) {
  const auto view = context_->view->Served();
  reply(view.ok() ? SamplesAnswerOf(**view, request, *context_->sampler) : view.status());
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::CreateKeyspaceRequest& request,
                              Reply<kv::v1::CreateKeyspaceResponse> reply) {
  absl::Status status = CheckKeyspaceName("name", request.name());
  status.Update(CheckScriptUse(parts_, call, request.policy()));
  kv::v1::KeyspacePolicy asked = request.policy();
  if (asked.replicas() == 0 && asked.regions().empty()) {
    asked.set_replicas(parts_.default_replicas);
  }
  status.Update(CompleteRequestedPolicy(asked, kFeatureLevelKnown).status());
  if (!status.ok()) {
    reply(std::move(status));
    return;
  }
  const auto change = NewChange(call, request.dry_run());
  auto planned = std::make_shared<kv::v1::Keyspace>();
  change->plan =
      [this, name = request.name(), asked = std::move(asked), planned](
          const ClusterView& view) -> absl::StatusOr<std::optional<internal::v1::ClusterCommand>> {
    ASSIGN_OR_RETURN(auto wanted, KeyspaceToCreate(view, name, asked));
    auto command = PlanCreation(view, *parts_.liveness, context_->clock->Now(), std::move(wanted));
    if (command.ok() && command->has_value()) {
      *planned = (*command)->create_keyspace().keyspace();
    }
    return command;
  };
  change->is_visible = [name = request.name()](const ClusterView& view) {
    return view.keyspace(name) != nullptr;
  };
  change->done = [name = request.name(), dry_run = request.dry_run(), planned,
                  reply = std::move(reply)](const absl::StatusOr<ClusterState>& state,
                                            bool changed) mutable {
    if (!state.ok()) {
      reply(state.status());
      return;
    }
    kv::v1::CreateKeyspaceResponse response;
    // A dry run gives it no ids.
    *response.mutable_keyspace() = dry_run && changed ? *planned : *FindKeyspace(*state, name);
    response.set_created(changed);
    reply(std::move(response));
  };
  changes_.Run(change);
}

void NodeAdminService::Handle(const CallContext& call, const kv::v1::ListReplicasRequest& request,
                              Reply<kv::v1::ListReplicasResponse> reply) {
  const auto view = context_->view->ForRouting();  // a failed node still says what it holds
  if (!view.ok()) {
    reply(view.status());
    return;
  }
  if (!request.keyspace().empty()) {
    if (const auto keyspace = RequirePlaced(**view, request.keyspace()); !keyspace.ok()) {
      reply(keyspace.status());
      return;
    }
  }
  context_->host->ListReplicasFor(
      {.keyspace = request.keyspace(), .checksum = request.checksum(), .deadline = call.deadline},
      [this, call, view = *view, keyspace = request.keyspace(), sizes = request.sizes(),
       reply = std::move(reply)](absl::StatusOr<std::vector<kv::v1::ReplicaStatus>> all) mutable {
        if (!all.ok()) {
          reply(all.status());
          return;
        }
        kv::v1::ListReplicasResponse response;
        response.set_node_id(view->self().value());
        std::sort(all->begin(), all->end(),
                  [](const kv::v1::ReplicaStatus& a, const kv::v1::ReplicaStatus& b) {
                    return std::tuple(a.keyspace(), a.partition()) <
                           std::tuple(b.keyspace(), b.partition());
                  });
        for (kv::v1::ReplicaStatus& status_of : *all) {
          if (status_of.role() == kv::v1::REPLICA_ROLE_OWNER) {
            status_of.set_group_id(GroupOfPartition(*view, status_of));
          }
          if (sizes && context_->caches != nullptr) {
            context_->caches->AddCounts(&status_of);
          }
          // A checksum would let the caller test guesses about the data.
          if (!Has(call, *view, kv::v1::RIGHT_READ, status_of.keyspace())) {
            status_of.clear_applied_hash();
          }
          // The group that stores the node's hints belongs to no partition.
          if (!IsHintOwner(ReplicaId(status_of.incarnation())) &&
              (keyspace.empty() || status_of.keyspace() == keyspace)) {
            *response.add_replicas() = std::move(status_of);
          }
        }
        sizes ? sizer_.Add(call.deadline, view, std::move(response), std::move(reply))
              : reply(std::move(response));
      });
}

}  // namespace quorate
