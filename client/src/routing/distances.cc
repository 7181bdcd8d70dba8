#include "client/src/routing/distances.h"

#include <algorithm>
#include <tuple>

#include "absl/container/inlined_vector.h"
#include "common/backoff.h"
#include "proto/regions.h"

namespace quorate::client {
namespace {

// Smaller differences are noise.
constexpr Duration kLanRoundTrip = std::chrono::milliseconds(5);
// A node may only seem far, as while it connects or is busy, so the first probes follow quickly.
constexpr Backoff kFarProbes{.first = std::chrono::milliseconds(50),
                             .max = std::chrono::seconds(10)};
constexpr Duration kSlowProbeInterval = std::chrono::seconds(5);
constexpr Duration kSilentProbeInterval = std::chrono::seconds(1);
constexpr int kProbesPerWindow = 4;
constexpr size_t kProbesPerRequestMax = 16;

bool IsBeyondTier(std::optional<Duration> distance, std::optional<Duration> tier_nearest) {
  return distance && tier_nearest && *distance > *tier_nearest * 3 / 2 + kLanRoundTrip;
}

}  // namespace

void Distances::SetNodes(const kv::v1::GetClusterStateResponse& state) {
  std::map<uint64_t, Node> nodes;
  for (const kv::v1::Node& node : state.nodes()) {
    if (node.removed()) {
      continue;
    }
    const Node& known = At(node.node_id());
    const std::string& zone = node.zone();
    const bool in_region = !region_.empty() && RegionOfZone(zone) == region_;
    nodes[node.node_id()] =
        known.address == node.address() && known.zone == zone
            ? known
            : Node{.address = node.address(), .zone = zone, .in_region = in_region};
  }
  nodes_ = std::move(nodes);
  FindNearest();
}

const Distances::Node& Distances::At(uint64_t node_id) const {
  const auto found = nodes_.find(node_id);
  return found == nodes_.end() ? unknown_ : found->second;
}

bool Distances::IsFar(const Node& node) const { return IsBeyondTier(node.distance, nearest_); }

void Distances::FindNearest() {
  nearest_ = kDistanceProbeTimeout;
  for (const auto& [node_id, node] : nodes_) {
    nearest_ = std::min(nearest_, node.distance.value_or(nearest_));
  }
}

size_t Distances::Sort(std::span<uint64_t> nodes) const {
  struct Ranked {
    uint64_t node_id;
    size_t position;
    std::optional<Duration> distance;
    int tier;
  };
  absl::InlinedVector<Ranked, 8> order;
  for (const uint64_t node_id : nodes) {
    const Node& node = At(node_id);
    order.push_back({node_id, order.size(), node.distance, node.in_region ? 0 : 1});
  }
  std::ranges::sort(order, {}, &Ranked::distance);
  std::optional<Duration> tier_nearest;
  int tier = 1;
  for (Ranked& each : order) {
    if (each.tier == 0) {
      continue;
    }
    if (!tier_nearest || IsBeyondTier(each.distance, tier_nearest)) {
      tier += tier_nearest ? 1 : 0;
      tier_nearest = each.distance;
    }
    each.tier = tier;
  }
  std::ranges::sort(order, {},
                    [](const Ranked& each) { return std::tuple(each.tier, each.position); });
  std::ranges::transform(order, nodes.begin(), &Ranked::node_id);
  return order.empty()
             ? 0
             : static_cast<size_t>(std::ranges::count(order, order[0].tier, &Ranked::tier));
}

void Distances::NoteAnswer(uint64_t node_id, Duration took, MonotonicTime now) {
  const auto found = nodes_.find(node_id);
  if (found == nodes_.end()) {
    return;
  }
  Node& node = found->second;
  node.distance = std::min(took, node.distance.value_or(took));
  node.window_lowest = std::min(took, node.window_lowest);
  nearest_ = std::min(took, nearest_);
  node.was_slow = took > kLanRoundTrip;
  if (!node.was_slow) {
    node.checked = now;
  }
}

std::vector<uint64_t> Distances::TakeProbes(std::span<const uint64_t> nodes, uint64_t chosen,
                                            MonotonicTime now,
                                            absl::FunctionRef<bool(const std::string&)> is_silent) {
  std::vector<uint64_t> due;
  const Node& target = At(chosen);
  if (target.in_region) {
    return due;
  }
  const bool is_beyond_lan = std::ranges::any_of(
      nodes, [this](uint64_t node_id) { return At(node_id).distance > kLanRoundTrip; });
  for (const uint64_t node_id : nodes) {
    const auto found = nodes_.find(node_id);
    if (found == nodes_.end() || found->second.is_probed || due.size() == kProbesPerRequestMax) {
      continue;
    }
    Node& node = found->second;
    if ((node.in_region || IsBeyondTier(target.distance, node.distance)) &&
        is_silent(node.address)) {
      node.is_probed = node.checked + kSilentProbeInterval <= now;
    } else if (!node.distance) {
      node.is_probed = is_beyond_lan;
    } else if (IsFar(node)) {
      node.is_probed = node.checked + kFarProbes.Delay(node.probes_while_far) <= now;
    } else {
      node.is_probed = node.was_slow && node.checked + kSlowProbeInterval <= now;
    }
    if (node.is_probed) {
      due.push_back(node_id);
    }
  }
  return due;
}

void Distances::NoteProbe(uint64_t node_id, std::optional<Duration> took, MonotonicTime now) {
  const auto found = nodes_.find(node_id);
  if (found == nodes_.end()) {
    return;
  }
  Node& node = found->second;
  if (took) {
    NoteAnswer(node_id, *took, now);
    if (++node.window_probes == kProbesPerWindow) {
      node.window_probes = 0;
      node.distance = std::exchange(node.window_lowest, Duration::max());
      FindNearest();
    }
  } else if (!node.distance) {
    node.distance = kDistanceProbeTimeout;
  }
  node.probes_while_far = IsFar(node) ? node.probes_while_far + 1 : 0;
  node.was_slow = node.is_probed = false;
  node.checked = now;
}

}  // namespace quorate::client
