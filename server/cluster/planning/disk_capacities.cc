#include "server/cluster/planning/disk_capacities.h"

#include <algorithm>

#include "server/cluster/state/cluster_state_moves.h"

namespace quorate {
namespace {

// Clamps a size reported by another node, so that sums cannot overflow.
int64_t SaneBytes(uint64_t bytes, int bits) {
  return static_cast<int64_t>(std::min(bytes, uint64_t{1} << bits));
}
int64_t VolumeBytes(uint64_t bytes) { return SaneBytes(bytes, 56); }
int64_t BytesOfOne(uint64_t bytes) { return SaneBytes(bytes, 42); }

bool IsNamedIn(const google::protobuf::RepeatedPtrField<kv::v1::ReplicaRef>& replicas,
               const kv::v1::ReplicaRef& replica) {
  return std::any_of(replicas.begin(), replicas.end(), [&replica](const auto& other) {
    return other.incarnation() == replica.incarnation();
  });
}

bool LacksCopies(const kv::v1::Keyspace& keyspace, const kv::v1::PartitionPlacement& placement,
                 const NodeConditions& nodes) {
  const auto& replicas = placement.replicas();
  return placement.coming().empty() &&
         (static_cast<uint32_t>(replicas.size()) < keyspace.policy().replicas() ||
          std::any_of(replicas.begin(), replicas.end(), [&nodes](const auto& replica) {
            return nodes.IsDrained(replica) && nodes.ObservationOf(replica).IsLost();
          }));
}

int64_t BytesOfAll(const NodeObservation& node) {
  int64_t sum = 0;
  if (node.sizes != nullptr) {
    for (const auto& [incarnation, bytes] : *node.sizes) {
      sum += BytesOfOne(bytes);
    }
  }
  return sum;
}

}  // namespace

int64_t RoomAbove(int64_t units, const NodeObservation& node) {
  const int64_t free = VolumeBytes(node.disk.free_bytes);
  return free - (units * DiskUnitFor(free + BytesOfAll(node)));
}

DiskCapacities::DiskCapacities(const internal::v1::ClusterState& state,
                               const NodeObservations& observed) {
  const NodeConditions nodes(state, observed);
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    const NodeId node(record.node().node_id());
    const ReportedDisk& reported = nodes.ObservationOf(node).disk;
    if (reported.total_bytes > 0 && !record.node().drained() && !record.node().removed()) {
      disks_[node] = {.total = VolumeBytes(reported.total_bytes),
                      .free = VolumeBytes(std::min(reported.free_bytes, reported.total_bytes))};
    }
  }
  if (disks_.empty()) {
    return;
  }
  for (auto& [node, disk] : disks_) {
    disk.own = BytesOfAll(nodes.ObservationOf(node));
  }
  for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
    for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
      Count(placement, nodes);
      if (LacksCopies(keyspace, placement, nodes)) {
        in_need_.insert(placement.group_id());
      }
    }
  }
  any_has_space_ = std::any_of(disks_.begin(), disks_.end(), [&nodes](const auto& disk) {
    return BelowBound(disk.second) >= 0 && !nodes.ObservationOf(disk.first).IsLost();
  });
}

void DiskCapacities::Count(const kv::v1::PartitionPlacement& placement,
                           const NodeConditions& nodes) {
  const int64_t bytes = BytesOfOne(nodes.BytesOf(placement));
  if (bytes == 0) {
    return;
  }
  bytes_[placement.group_id()] = bytes;
  largest_ = std::max(largest_, bytes);
  const auto add_rest = [&](const kv::v1::ReplicaRef& replica) {
    Add(NodeId(replica.node_id()), bytes - BytesOfOne(nodes.BytesOf(replica).value_or(0)));
  };
  // Data copied by a cancelled move occupies the disk until the cancellation completes.
  const bool cancelled = placement.coming_size() > 0 && WasCancelled(placement);
  for (const kv::v1::ReplicaRef& replica : placement.replicas()) {
    if (nodes.ObservationOf(replica).arrived.contains(replica.incarnation()) ||
        (cancelled && !IsNamedIn(placement.coming(), replica))) {
      add_rest(replica);
    }
  }
  for (const kv::v1::ReplicaRef& coming : placement.coming()) {
    if (!IsNamedIn(placement.replicas(), coming)) {
      add_rest(coming);
    }
  }
  // Their sizes are reported seconds after they are filled.
  for (const kv::v1::ReplicaRef& replica : placement.read_replicas()) {
    if (!nodes.IsFilled(replica) || nodes.BytesOf(replica).value_or(0) == 0) {
      add_rest(replica);
    }
  }
}

void DiskCapacities::Add(NodeId node, int64_t bytes) {
  if (const auto disk = disks_.find(node); disk != disks_.end()) {
    disk->second.free -= bytes;
    disk->second.own += bytes;
  }
}

void DiskCapacities::Take(NodeId node, uint64_t group_id) { Add(node, BytesOf(group_id)); }

int64_t DiskCapacities::BelowBound(const Disk& disk) {
  return disk.total * kDiskPercentMax / 100 - (disk.total - disk.free);
}

int64_t DiskCapacities::BytesOf(uint64_t group_id) const {
  const auto found = bytes_.find(group_id);
  return found == bytes_.end() ? 0 : found->second;
}

NodeCapacity DiskCapacities::CapacityOn(NodeId node) const {
  const auto found = disks_.find(node);
  if (found == disks_.end()) {
    return {};
  }
  const Disk& disk = found->second;
  const int64_t as_guest = std::min(disk.total * kGuestPercentMax / 100 - disk.own, disk.free / 2);
  const int64_t last_resort = std::max(kEmptyReplicaBytes, as_guest);
  return {.bytes = any_has_space_ ? BelowBound(disk) : std::max(BelowBound(disk), last_resort),
          .last_resort_bytes = last_resort,
          .in_need_bytes = std::min(
              disk.free / 2, disk.total * kDiskPercentInNeedMax / 100 - (disk.total - disk.free))};
}

bool DiskCapacities::FitsRebuild(NodeId node, uint64_t group_id) const {
  return FitOn(node, group_id) != DiskFit::kNone || BytesOf(group_id) <= disks_.at(node).free / 2;
}

std::set<NodeId> DiskCapacities::FullNodes() const {
  std::set<NodeId> full;
  for (const auto& [node, disk] : disks_) {
    if (CapacityOn(node).FitOf(0) != DiskFit::kHasSpace) {
      full.insert(node);
    }
  }
  return full;
}

bool DiskCapacities::IsTight() const {
  return std::any_of(disks_.begin(), disks_.end(), [this](const auto& disk) {
    return CapacityOn(disk.first).FitOf(largest_) != DiskFit::kHasSpace;
  });
}

}  // namespace quorate
