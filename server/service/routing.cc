#include "server/service/routing.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"
#include "server/service/validate.h"
#include "server/storage/byte_codec.h"

namespace quorate {
namespace {

absl::Status Elsewhere(kv::v1::Reason reason, const ClusterView& view,
                       const kv::v1::PartitionPlacement& placement, const std::string& message) {
  kv::v1::ErrorDetail detail;
  detail.set_reason(reason);
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  *detail.mutable_placement() = placement;
  if (placement.replicas_size() > 0) {
    *detail.mutable_leader() = NodeRefOf(view, NodeId(placement.replicas(0).node_id()));
  }
  return MakeError(detail, message);
}

absl::Status RequireCluster(const ClusterView& view, const kv::v1::RequestHeader& header) {
  if (header.cluster() == 0) {
    return absl::OkStatus();
  }
  const std::string& cluster_id = view.state().cluster_id();
  uint64_t number = 0;
  (void)ByteReader(cluster_id).Read<sizeof number>(&number);
  return header.cluster() == number
             ? absl::OkStatus()
             : MakeError(kv::v1::REASON_WRONG_CLUSTER, kv::v1::OUTCOME_NOT_DONE,
                         fmt::format("this node belongs to cluster {}, and the request is meant "
                                     "for cluster {:016x}…",
                                     HexId(cluster_id), header.cluster()));
}

absl::Status RequireLevel(const ClusterView& view, const kv::v1::RequestHeader& header) {
  if (header.fence() <= kLevelMark) {
    return absl::OkStatus();
  }
  const uint64_t needed = header.fence() - kLevelMark;
  const uint32_t level = view.feature_level();
  return needed <= level
             ? absl::OkStatus()
             : NotAvailableYet("header.fence",
                               fmt::format("feature level {} (the cluster has {})", needed, level));
}

}  // namespace

absl::StatusOr<const kv::v1::Keyspace*> RequireKeyspace(const ClusterView& view,
                                                        std::string_view name) {
  const kv::v1::Keyspace* keyspace = view.keyspace(name);
  if (keyspace == nullptr) {
    return MakeError(kv::v1::REASON_KEYSPACE_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE,
                     fmt::format("no keyspace is named {}", name));
  }
  return keyspace;
}

absl::Status RequireNative(std::string_view field, const kv::v1::Keyspace& keyspace) {
  return IsRedis(keyspace.policy())
             ? InvalidField(
                   std::string(field),
                   fmt::format("{} has routing = redis{}, so it serves only Redis clients: "
                               "connect one to the port of kvd --resp",
                               keyspace.name(),
                               IsRedisCluster(keyspace.policy()) ? "-cluster" : ""))
             : absl::OkStatus();
}

absl::StatusOr<const kv::v1::Keyspace*> KeyspaceOfRequest(const ClusterView& view,
                                                          const kv::v1::RequestHeader& header) {
  auto keyspace = RequireKeyspace(view, header.keyspace());
  absl::Status status = RequireCluster(view, header);
  status.Update(RequireLevel(view, header));
  status.Update(keyspace.ok() ? RequireNative("header.keyspace", **keyspace) : keyspace.status());
  if (!status.ok()) {
    return status;
  }
  return keyspace;
}

absl::StatusOr<const kv::v1::PartitionPlacement*> RouteKey(const ClusterView& view,
                                                           const kv::v1::Keyspace& keyspace,
                                                           const kv::v1::RequestHeader& header,
                                                           std::string_view key) {
  const uint32_t partition =
      PartitionOfKey(key, RoutingRuleOf(keyspace), keyspace.policy().partitions());
  const kv::v1::PartitionPlacement& placement = keyspace.partitions(static_cast<int>(partition));
  // This names no placement, since clients would enter it into their table of the old partitions.
  if (header.placement_epoch() != 0 && header.placement_epoch() < placement.epoch() &&
      keyspace.generation() != 0 && header.policy_epoch() < keyspace.first_policy_epoch()) {
    return MakeError(
        kv::v1::REASON_STALE_EPOCH, kv::v1::OUTCOME_NOT_DONE,
        fmt::format("{} has new partitions: read the cluster state again", keyspace.name()));
  }
  // A client may also know of a later placement than this node. That is no reason to refuse it: the
  // replicas know themselves what they may serve.
  if (header.placement_epoch() != 0 && header.placement_epoch() < placement.epoch()) {
    return Elsewhere(
        kv::v1::REASON_STALE_EPOCH, view, placement,
        fmt::format("partition {} of {} moved: the request has placement epoch {}, but the current "
                    "one is {}; read the cluster state again",
                    partition, keyspace.name(), header.placement_epoch(), placement.epoch()));
  }
  // While a move is under way, either side may lead.
  if (!IsQuorum(keyspace) && !HoldsReplica(view.self(), placement)) {
    return Elsewhere(kv::v1::REASON_WRONG_NODE, view, placement,
                     fmt::format("node {} holds no replica of partition {} of {}",
                                 view.self().value(), partition, keyspace.name()));
  }
  return &placement;
}

kv::v1::ReadMode ReadModeOf(const kv::v1::RequestHeader& header,
                            const kv::v1::KeyspacePolicy& policy) {
  if (header.read_mode() != kv::v1::READ_MODE_UNSPECIFIED) {
    return header.read_mode();
  }
  if (header.staleness_bound_ms() != 0) {
    return kv::v1::READ_MODE_BOUNDED;
  }
  // The keyspace's default must not weaken a session's guarantees.
  if (!header.session_token().entries().empty()) {
    if (policy.read() == kv::v1::READ_MODE_ANY) {
      return kv::v1::READ_MODE_SESSION;
    }
    if (policy.read() == kv::v1::READ_MODE_BOUNDED) {
      return kv::v1::READ_MODE_LINEARIZABLE;
    }
  }
  return policy.read() == kv::v1::READ_MODE_UNSPECIFIED ? kv::v1::READ_MODE_LINEARIZABLE
                                                        : policy.read();
}

kv::v1::NodeRef NodeRefOf(const ClusterView& view, NodeId node_id) {
  kv::v1::NodeRef ref;
  ref.set_node_id(node_id.value());
  if (const internal::v1::NodeRecord* node = view.node(node_id); node != nullptr) {
    ref.set_address(node->node().address());
  }
  return ref;
}

absl::Status WithLeaderAddress(const absl::Status& status, const ClusterView& view) {
  auto detail = DetailOf(status);
  if (!detail || !detail->has_leader() || detail->leader().node_id() == 0 ||
      !detail->leader().address().empty()) {
    return status;
  }
  *detail->mutable_leader() = NodeRefOf(view, NodeId(detail->leader().node_id()));
  return MakeError(*detail, std::string(status.message()));
}

}  // namespace quorate
