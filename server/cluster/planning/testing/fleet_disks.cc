#include "server/cluster/planning/testing/fleet_disks.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace quorate::fakes {

using kv::v1::PartitionPlacement;
using kv::v1::ReplicaRef;

namespace {

bool Names(const google::protobuf::RepeatedPtrField<ReplicaRef>& replicas,
           const ReplicaRef& replica) {
  return std::any_of(replicas.begin(), replicas.end(), [&replica](const ReplicaRef& other) {
    return other.incarnation() == replica.incarnation();
  });
}

}  // namespace

template <class Call>
void FleetDisks::ForEachReplica(const internal::v1::ClusterState& state, const Call& call) const {
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    for (const PartitionPlacement& placement : keyspace.partitions()) {
      const int64_t bytes = BytesOf(&keyspace, placement);
      for (const ReplicaRef& replica : placement.coming()) {
        call(replica, bytes, true);
      }
      for (const ReplicaRef& replica : placement.replicas()) {
        if (!Names(placement.coming(), replica)) {
          call(replica, bytes, placement.coming().empty());
        }
      }
    }
  }
}

int64_t FleetDisks::BytesOf(const kv::v1::Keyspace* keyspace,
                            const PartitionPlacement& placement) const {
  const auto data = keyspace == nullptr ? data_.end() : data_.find(keyspace->keyspace_id());
  return data == data_.end() ? 0 : data->second * (100 - placement.partition() * 37 % 51) / 100;
}

void FleetDisks::Copied(const kv::v1::Keyspace* keyspace, const PartitionPlacement& move) {
  for (const ReplicaRef& replica : move.coming()) {
    if (empty_.erase(replica.incarnation()) > 0) {
      at_most_[NodeId(replica.node_id())] += BytesOf(keyspace, move);
    }
  }
}

void FleetDisks::Finished(const kv::v1::Keyspace* keyspace, const PartitionPlacement& move) {
  for (const ReplicaRef& replica : move.coming()) {
    if (!Names(move.replicas(), replica)) {
      measured_[NodeId(replica.node_id())].arrived[replica.incarnation()] =
          static_cast<uint64_t>(BytesOf(keyspace, move));
    }
  }
}

void FleetDisks::Measure(const internal::v1::ClusterState& state) {
  measured_.clear();
  at_most_.clear();
  if (volumes_.empty()) {
    return;
  }
  std::map<NodeId, ReplicaBytes> sizes;
  ForEachReplica(state, [&](const ReplicaRef& replica, int64_t whole, bool /*stays*/) {
    const int64_t bytes = empty_.contains(replica.incarnation()) ? 0 : whole;
    sizes[NodeId(replica.node_id())][replica.incarnation()] = static_cast<uint64_t>(bytes);
    at_most_[NodeId(replica.node_id())] += bytes;
  });
  for (auto& [node, bytes] : sizes) {
    measured_[node].sizes = std::make_shared<const ReplicaBytes>(std::move(bytes));
  }
  for (const auto& [node, volume] : volumes_) {
    const int64_t used = at_most_[node] += volume.others;
    measured_[node].disk = {
        .total_bytes = static_cast<uint64_t>(volume.total),
        .free_bytes = static_cast<uint64_t>(std::max<int64_t>(volume.total - used, 0))};
  }
}

std::map<NodeId, DiskUse> FleetDisks::Uses(const internal::v1::ClusterState& state) const {
  std::map<NodeId, DiskUse> uses;
  for (const auto& [node, volume] : volumes_) {
    uses[node] = {.total = volume.total, .used = volume.others, .used_at_worst = at_most_.at(node)};
  }
  ForEachReplica(state, [&](const ReplicaRef& replica, int64_t bytes, bool stays) {
    const auto use = uses.find(NodeId(replica.node_id()));
    if (use == uses.end()) {
      return;
    }
    const bool empty = empty_.contains(replica.incarnation());
    use->second.used += stays || !empty ? bytes : 0;
    use->second.own += stays || !empty ? bytes : 0;
    use->second.used_at_worst += empty ? bytes : 0;
  });
  return uses;
}

}  // namespace quorate::fakes
