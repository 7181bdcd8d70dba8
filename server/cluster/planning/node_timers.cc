#include "server/cluster/planning/node_timers.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/state_lookup.h"
#include "server/placement/node_capacity.h"

namespace quorate {
namespace {

// Zero means never.
Duration ReplaceAfter(const internal::v1::ClusterState& state) {
  return std::chrono::milliseconds(state.settings().replace_after_ms());
}

bool IsTooFull(const ReportedDisk& disk) {
  return disk.free_bytes < disk.total_bytes / 100 * (100 - kDiskPercentShedAbove);
}

}  // namespace

bool TooManyAreUnavailable(const internal::v1::ClusterState& state,
                           const NodeObservations& observed,
                           const std::map<NodeId, uint64_t>& holders) {
  const NodeConditions nodes(state, observed);
  size_t available = 0;
  size_t unavailable = 0;
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    const NodeId node(record.node().node_id());
    if (record.node().drained()) {
      continue;
    }
    if (nodes.ObservationOf(node).IsAvailable()) {
      ++available;
    } else if (holders.contains(node)) {
      ++unavailable;
    }
  }
  // Exactly a third may be one of three regions.
  return 2 * unavailable > available || (2 * unavailable == available && unavailable > 1);
}

void NodeTimers::AddTo(const internal::v1::ClusterState& state, MonotonicTime now,
                       NodeObservations* observed) {
  const bool replaces = ReplaceAfter(state) > Duration::zero();
  const Duration steady_after =
      replaces ? std::min(kSteadyAfter, ReplaceAfter(state)) : kSteadyAfter;
  const bool balances = state.settings().balance();
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    const NodeId node(record.node().node_id());
    NodeObservation& seen = observed->at(node);
    Timers& timers = timers_[node];
    const bool drained = record.node().drained();
    const auto presence =
        drained ? std::tuple(false, uint64_t{0}) : std::tuple(seen.IsAvailable(), record.boot());
    if (std::exchange(timers.presence, presence) != presence) {
      timers.steady_since = now;
    }
    timers.unavailable_since = seen.IsAvailable() || drained
                                   ? std::nullopt
                                   : std::optional(timers.unavailable_since.value_or(now));
    seen.changed_lately = balances && now - timers.steady_since < steady_after;
    seen.sheds = balances && IsTooFull(seen.disk) && now >= timers.sheds_from;
  }
  if (replaces) {
    MarkReplaced(state, now, observed);
  }
  last_call_ = now;
}

void NodeTimers::MarkReplaced(const internal::v1::ClusterState& state, MonotonicTime now,
                              NodeObservations* observed) {
  std::optional<bool> too_many;
  for (auto& [node, seen] : *observed) {
    std::optional<MonotonicTime>& since = timers_[node].unavailable_since;
    if (!since) {
      continue;
    }
    if (std::exchange(holders_epoch_, state.epoch()) != state.epoch()) {
      holders_ = ReplicaCounts(state);
    }
    if (!too_many) {
      too_many = TooManyAreUnavailable(state, *observed, holders_);
    }
    // The pause does not count, or a region's slower nodes would be replaced as its first returns.
    if (*too_many) {
      since = std::min(now, *since + (now - last_call_));
    }
    // Replacing an empty node moves nothing. Without this, one that an earlier meta leader replaced
    // would count for the number of voters again.
    seen.replaced = (seen.IsLost() && !holders_.contains(node) && !HoldsReadReplica(state, node)) ||
                    (now - *since >= ReplaceAfter(state) && !*too_many);
    seen.gone = seen.gone || (seen.replaced && !seen.alive);
  }
}

void NodeTimers::RecordDepartures(const kv::v1::PartitionPlacement& move, MonotonicTime now) {
  for (const NodeId node : NodesLeaving(move)) {
    timers_[node].sheds_from = now + kShedInterval;
  }
}

}  // namespace quorate
