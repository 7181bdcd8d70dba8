#include "server/jobs/copy/copy_plan.h"

#include <algorithm>
#include <bit>
#include <map>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/controllers/plan_keyspace.h"
#include "server/cluster/planning/disk_capacities.h"
#include "server/cluster/state/cluster_state_copy.h"
#include "server/cluster/state/cluster_state_hidden.h"
#include "server/cluster/state/keyspace_policy.h"

namespace quorate {
namespace {

using kv::v1::Keyspace;
using kv::v1::KeyspacePolicy;

// A larger partition takes minutes to move or rebuild.
constexpr uint64_t kAdvisedPartitionBytesMax = uint64_t{8} << 30;
// Keeps sums of the sizes that clients name from overflowing.
constexpr uint64_t kCopyBytesMax = uint64_t{1} << 48;
// A smaller keyspace need not use all nodes.
constexpr uint64_t kSpreadFromBytes = uint64_t{1} << 30;

// Adds what each node has yet to store of a keyspace that will have `bytes`.
void AddMissingBytes(const Keyspace& target, uint64_t bytes, const NodeConditions& nodes,
                     std::map<NodeId, uint64_t>* missing) {
  const uint64_t each = std::min(bytes, kCopyBytesMax) / target.policy().partitions();
  for (const kv::v1::PartitionPlacement& placement : target.partitions()) {
    for (const kv::v1::ReplicaRef& replica : placement.replicas()) {
      (*missing)[NodeId(replica.node_id())] +=
          each - std::min(each, nodes.BytesOf(replica).value_or(0));
    }
  }
}

}  // namespace

absl::Status CheckCopyFits(const ClusterView& view, const NodeObservations& observed,
                           uint64_t bytes, const Keyspace& target) {
  const NodeConditions nodes(view.state(), observed);
  std::map<NodeId, uint64_t> needed;
  AddMissingBytes(target, bytes, nodes, &needed);
  std::map<NodeId, uint64_t> reserved;
  for (const Keyspace& other : view.state().keyspaces()) {
    if (const Keyspace* const copy = FindKeyspaceById(view.state(), other.copy().target_id());
        copy != nullptr && other.name() != target.name()) {  // a copy that begins again is replaced
      AddMissingBytes(*copy, DiskBytesOf(other, nodes), nodes, &reserved);
    } else if (IsRestoring(other)) {
      AddMissingBytes(other, other.expected_bytes(), nodes, &reserved);
    }
  }
  const DiskCapacities disks(view.state(), observed);
  for (const auto& [node, share] : needed) {
    const NodeCapacity capacity = disks.CapacityOn(node);
    const NodeObservation& seen = nodes.ObservationOf(node);
    // A restore may be the only way back to the data, so it may take all that the node allows.
    const int64_t limit = IsRestoring(target) && seen.disk.total_bytes != 0
                              ? RoomAbove(kDiskUnitsForCopies, seen)
                              : std::max(capacity.bytes, capacity.last_resort_bytes);
    const int64_t room = std::max(limit - static_cast<int64_t>(reserved[node]), kEmptyReplicaBytes);
    if (std::cmp_greater(share, room)) {
      kv::v1::ErrorDetail detail;
      detail.set_reason(kv::v1::REASON_INVALID_FIELD);
      detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
      detail.set_field("name");
      return MakeError(
          detail,
          fmt::format("{}{} needs {} MiB on node {}, which has room for {} MiB{}: {}add nodes or "
                      "disk space",
                      IsRestoring(target) ? "" : "a second copy of ", target.name(),
                      (share >> 20) + 1, node.value(), room >> 20,
                      reserved[node] == 0 ? "" : " beside the copies and restores in kvctl tasks",
                      // No name is told, since the caller may have no right to it.
                      KeptForUsers(view.state()).empty()
                          ? ""
                          : "purge a dropped keyspace (kvctl keyspace purge), or "));
    }
  }
  return absl::OkStatus();
}

uint64_t DiskBytesOf(const Keyspace& keyspace, const NodeConditions& nodes) {
  uint64_t bytes = 0;
  for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
    bytes += nodes.BytesOf(placement);
  }
  return bytes;
}

absl::StatusOr<KeyspacePolicy> PolicyAfterCopy(KeyspacePolicy policy,
                                               const kv::v1::RepartitionKeyspaceRequest& request,
                                               uint32_t feature_level) {
  KeyspacePolicy asked;
  asked.set_partitions(request.partitions());
  asked.set_replication(request.replication());
  asked.set_replicas(request.replicas());
  asked.set_read_quorum(request.read_quorum());
  asked.set_write_quorum(request.write_quorum());
  RETURN_IF_ERROR(ChangeRegions(request.regions(), &policy));
  const bool becomes_quorum = policy.replication() != kv::v1::REPLICATION_QUORUM &&
                              request.replication() == kv::v1::REPLICATION_QUORUM;
  const kv::v1::LeaseUse lease = becomes_quorum ? kv::v1::LEASE_USE_OFF : policy.lease();
  policy.MergeFrom(asked);
  if (policy.replication() != kv::v1::REPLICATION_QUORUM &&
      (request.read_quorum() != 0 || request.write_quorum() != 0)) {
    return InvalidField("read_quorum", "needs replication = quorum; raft always uses a majority");
  }
  for (const KeyspaceSetting& setting : KeyspaceSettings()) {
    if (!setting.AppliesTo(policy)) {
      setting.Set(0, &policy);
    }
  }
  policy.set_lease(lease);  // CompletePolicy would turn it on
  policy.set_lease_chosen(policy.lease_chosen() && lease == kv::v1::LEASE_USE_ON);
  if (policy.replication() != kv::v1::REPLICATION_QUORUM && request.replicas() == 0 &&
      policy.regions().empty() && policy.replicas() % 2 == 0) {
    return InvalidField(
        "replicas",
        fmt::format("are {}, and raft needs 1, 3, 5 or 7: add --replicas", policy.replicas()));
  }
  return becomes_quorum ? CompleteRequestedPolicy(policy, feature_level) : CompletePolicy(policy);
}

absl::StatusOr<internal::v1::ClusterCommand> PlanCopy(const ClusterView& view,
                                                      const Liveness& liveness,
                                                      const NodeObservations& observed,
                                                      MonotonicTime now, const Keyspace& keyspace,
                                                      const KeyspacePolicy& to) {
  absl::Status status = CheckCopy(keyspace, to);
  ASSIGN_OR_RETURN(auto target, status.ok()
                                    ? PlanNewKeyspace(view, liveness, now, keyspace.name(), to)
                                    : status);
  const NodeConditions nodes(view.state(), observed);
  uint64_t bytes = DiskBytesOf(keyspace, nodes);
  if (const Keyspace* const replaced =
          FindKeyspaceById(view.state(), keyspace.copy().target_id())) {
    bytes -= std::min(bytes, DiskBytesOf(*replaced, nodes));
  }
  if (status = CheckCopyFits(view, observed, bytes, target); !status.ok()) {
    return status;
  }
  internal::v1::ClusterCommand command = CopyStepOf(internal::v1::CopyStep::KIND_BEGIN, keyspace);
  *command.mutable_copy_step()->mutable_target()->mutable_keyspace() = std::move(target);
  command.mutable_copy_step()->mutable_target()->set_planned_epoch(view.epoch());
  return command;
}

uint32_t PartitionsFor(uint64_t bytes, uint64_t bytes_each, uint32_t partitions) {
  const uint32_t most = std::min(kPartitionsMax, partitions * kPartitionsFactorMax);
  while (bytes / partitions > bytes_each && partitions < most) {
    partitions *= 2;
  }
  return partitions;
}

std::vector<std::string> PartitionAdvice(const internal::v1::ClusterState& state,
                                         const NodeObservations& observed) {
  const NodeConditions nodes(state, observed);
  const uint32_t node_count = UndrainedNodeCount(state);
  std::vector<std::string> advice;
  for (const Keyspace& keyspace : state.keyspaces()) {
    const KeyspacePolicy& policy = keyspace.policy();
    const uint64_t bytes =
        IsHidden(keyspace) || keyspace.has_copy() ? 0 : DiskBytesOf(keyspace, nodes);
    if (bytes < kSpreadFromBytes || policy.routing() == kv::v1::ROUTING_REDIS) {
      continue;
    }
    const uint32_t by_size =
        PartitionsFor(bytes, std::max(kAdvisedPartitionBytesMax, policy.split_above_bytes()),
                      policy.partitions());
    const uint32_t by_nodes =
        !policy.regions().empty()
            ? 0
            : std::min(policy.partitions() * kPartitionsFactorMax,
                       std::bit_ceil((node_count + policy.replicas() - 1) / policy.replicas()));
    if (std::max(by_size, by_nodes) > policy.partitions()) {
      advice.push_back(fmt::format(
          "keyspace {0} {1}: consider kvctl keyspace alter {0} --partitions {2}", keyspace.name(),
          by_size > policy.partitions()
              ? fmt::format("has {} GiB in each partition, which makes moves slow",
                            bytes / policy.partitions() >> 30)
              : fmt::format("can use only {} of {} nodes", policy.partitions() * policy.replicas(),
                            node_count),
          std::max(by_size, by_nodes)));
    }
  }
  return advice;
}

}  // namespace quorate
