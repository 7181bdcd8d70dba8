#include "server/cluster/controllers/known_sizes.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

namespace quorate {
namespace {

// Long enough for a slow node to measure the new replica. After that the entry has no effect.
constexpr Duration kArrivalRemembered = std::chrono::minutes(1);

}  // namespace

internal::v1::ReplicaSizes EncodeReplicaSizes(const ReplicaBytes& sizes) {
  std::vector<std::pair<uint64_t, uint64_t>> sorted(sizes.begin(), sizes.end());
  std::sort(sorted.begin(), sorted.end());
  internal::v1::ReplicaSizes reported;
  for (const auto& [incarnation, bytes] : sorted) {
    reported.add_incarnations(incarnation);
    reported.add_bytes(bytes);
  }
  return reported;
}

ReplicaBytes DecodeReplicaSizes(const internal::v1::ReplicaSizes& sizes) {
  ReplicaBytes bytes;
  for (int i = 0; i < std::min(sizes.incarnations_size(), sizes.bytes_size()); ++i) {
    bytes[sizes.incarnations(i)] = sizes.bytes(i);
  }
  return bytes;
}

void KnownSizes::OnReport(NodeId node, const internal::v1::ReplicaSizes& sizes) {
  reported_[node] = std::make_shared<ReplicaBytes>(DecodeReplicaSizes(sizes));
}

void KnownSizes::RecordArrival(const kv::v1::PartitionPlacement& move, uint64_t bytes,
                               MonotonicTime now) {
  for (const kv::v1::ReplicaRef& coming : move.coming()) {
    const bool was_there = std::any_of(
        move.replicas().begin(), move.replicas().end(),
        [&coming](const auto& old) { return old.incarnation() == coming.incarnation(); });
    if (!was_there && bytes > 0) {
      arrivals_[coming.incarnation()] = {
          .node = NodeId(coming.node_id()), .bytes = bytes, .at = now};
    }
  }
}

void KnownSizes::AddTo(MonotonicTime now, NodeObservations* observed) {
  std::erase_if(arrivals_,
                [now](const auto& each) { return now - each.second.at > kArrivalRemembered; });
  for (auto& [node, seen] : *observed) {
    if (const auto reported = reported_.find(node); reported != reported_.end()) {
      seen.sizes = reported->second;
    }
  }
  for (const auto& [incarnation, arrival] : arrivals_) {
    if (const auto seen = observed->find(arrival.node); seen != observed->end()) {
      seen->second.arrived[incarnation] = arrival.bytes;
    }
  }
}

}  // namespace quorate
