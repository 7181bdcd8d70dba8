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

internal::v1::ReplicaSizes SizesToTell(const ReplicaBytes& sizes) {
  std::vector<std::pair<uint64_t, uint64_t>> sorted(sizes.begin(), sizes.end());
  std::sort(sorted.begin(), sorted.end());
  internal::v1::ReplicaSizes told;
  for (const auto& [incarnation, bytes] : sorted) {
    told.add_incarnations(incarnation);
    told.add_bytes(bytes);
  }
  return told;
}

ReplicaBytes SizesTold(const internal::v1::ReplicaSizes& sizes) {
  ReplicaBytes bytes;
  for (int i = 0; i < std::min(sizes.incarnations_size(), sizes.bytes_size()); ++i) {
    bytes[sizes.incarnations(i)] = sizes.bytes(i);
  }
  return bytes;
}

void KnownSizes::Told(NodeId node, const internal::v1::ReplicaSizes& sizes) {
  told_[node] = std::make_shared<ReplicaBytes>(SizesTold(sizes));
}

void KnownSizes::Arrives(const kv::v1::PartitionPlacement& move, uint64_t bytes,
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

void KnownSizes::AddTo(MonotonicTime now, NodeSights* sights) {
  std::erase_if(arrivals_,
                [now](const auto& each) { return now - each.second.at > kArrivalRemembered; });
  for (auto& [node, sight] : *sights) {
    if (const auto told = told_.find(node); told != told_.end()) {
      sight.sizes = told->second;
    }
  }
  for (const auto& [incarnation, arrival] : arrivals_) {
    if (const auto sight = sights->find(arrival.node); sight != sights->end()) {
      sight->second.arrived[incarnation] = arrival.bytes;
    }
  }
}

}  // namespace quorate
