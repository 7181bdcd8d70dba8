#include "tools/kvctl/admin/region_outlook.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <limits>

#include "client/src/admin/policy_knobs.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

using client::Policy;
using client::QuorumSize;
using client::ReadMode;
using client::RegionCount;

constexpr double kUnmeasured = std::numeric_limits<double>::infinity();

uint32_t CountIn(const std::vector<RegionCount>& regions, const std::string& region) {
  const auto found = std::ranges::find(regions, region, &RegionCount::name);
  return found == regions.end() ? 0 : found->replicas;
}

// Returns the round trip from a region to its `nth` nearest replica, counted from 1.
double NthNearestMs(const RegionRoundTrips& round_trips, const std::string& from,
                    const std::vector<RegionCount>& regions, size_t nth) {
  std::vector<double> times;
  for (const RegionCount& to : regions) {
    const auto found = round_trips.find(std::minmax(from, to.name));
    const double time =
        found == round_trips.end() ? kUnmeasured : static_cast<double>(found->second);
    times.insert(times.end(), to.replicas, to.name == from ? 0 : time);
  }
  std::ranges::sort(times);
  return nth <= times.size() ? times[nth - 1] : kUnmeasured;
}

// Returns the time of a read, and that of a write.
std::pair<double, double> LatenciesMs(const Policy& policy, const std::string& region,
                                      const RegionRoundTrips& round_trips) {
  const auto& regions = policy.regions;
  const double to_home = NthNearestMs(round_trips, region, {regions.front()}, 1);
  const bool has_voter = CountIn(regions, region) != 0;
  if (policy.replication == client::Replication::kQuorum) {
    const auto time = [&](QuorumSize size) {
      if (size == QuorumSize::kLocal) {
        return has_voter ? 0 : to_home;
      }
      return NthNearestMs(
          round_trips, region, regions,
          client::OwnersIn(size == QuorumSize::kEach ? QuorumSize::kAll : size, policy));
    };
    const double read = time(policy.read_quorum);
    return {read, time(policy.write_quorum) + (policy.atomic == true ? read : 0)};
  }
  const double write = to_home + NthNearestMs(round_trips, regions.front().name, regions,
                                              (client::ReplicasOf(policy) / 2) + 1);
  if (client::ReadsSeeAllWrites(policy)) {
    return {policy.lease == client::LeaseUse::kOn ? to_home : write, write};
  }
  const double nearest = std::min(NthNearestMs(round_trips, region, regions, 1),
                                  NthNearestMs(round_trips, region, policy.read_replicas, 1));
  const bool has_copy = has_voter || CountIn(policy.read_replicas, region) != 0;
  return {policy.read == ReadMode::kSession && !has_copy ? to_home : nearest, write};
}

// What the loss of a region does to the clients of the others.
struct RegionLoss {
  bool stops_reads = false;
  bool stops_writes = false;
  bool loses_writes = false;
};

RegionLoss LossOf(const Policy& policy, uint32_t lost) {
  const uint32_t left = client::ReplicasOf(policy) - lost;
  if (lost == 0 || left == 0) {
    const bool reads_go_on = !policy.read_replicas.empty() && policy.read == ReadMode::kAny;
    return {lost != 0 && !reads_go_on, lost != 0, lost != 0};
  }
  if (client::HasRegionalQuorums(policy)) {
    return {policy.read_quorum == QuorumSize::kEach, policy.write_quorum == QuorumSize::kEach,
            policy.write_quorum == QuorumSize::kLocal};
  }
  const uint32_t write = client::OwnersIn(policy.write_quorum, policy);
  if (policy.replication != client::Replication::kQuorum) {
    return {left < write && policy.read != ReadMode::kAny, left < write, lost >= write};
  }
  const bool lacks_readers = left < client::OwnersIn(policy.read_quorum, policy);
  return {lacks_readers || (policy.atomic == true && left < write),
          left < write || (policy.atomic == true && lacks_readers), lost >= write};
}

std::string LossText(const Json& outlook) {
  std::vector<std::string> stopped;
  for (const char* const what : {"reads", "writes"}) {
    if (outlook[fmt::format("loss_stops_{}", what)]) {
      stopped.emplace_back(what);
    }
  }
  return fmt::format(
      "its loss {} and {}{}{}",
      stopped.empty() ? "stops no other region"
                      : fmt::format("STOPS {}", fmt::join(stopped, " and ")),
      outlook["loss_loses_writes"] ? "may LOSE ACKNOWLEDGED WRITES" : "loses no write",
      outlook["serves_clients_without_region"]
          ? "; it also stops clients that name none of the keyspace's regions"
          : "",
      outlook["loss_stops_meta"] ? "; the meta group has no majority without it" : "");
}

}  // namespace

std::map<uint64_t, std::string> RegionsOfNodes(const client::ClusterState& state) {
  std::map<uint64_t, std::string> regions;
  for (const client::Node& node : state.nodes) {
    if (!node.removed) {
      regions[node.id] = RegionOfZone(node.zone);
    }
  }
  return regions;
}

std::vector<client::Partition> SplitByRegion(const client::Partition& partition,
                                             const Policy& policy,
                                             const client::ClusterState& state) {
  std::vector<client::Partition> parts;
  for (const RegionCount& region : policy.regions) {
    const auto is_elsewhere = [&](const client::ReplicaRef& replica) {
      const auto node = std::ranges::find(state.nodes, replica.node_id, &client::Node::id);
      return node == state.nodes.end() || RegionOfZone(node->zone) != region.name;
    };
    std::erase_if(parts.emplace_back(partition).replicas, is_elsewhere);
    std::erase_if(parts.back().coming, is_elsewhere);
  }
  return parts;
}

RegionRoundTrips RoundTripsOf(const NodeStatuses& answers) {
  std::map<uint64_t, std::string> regions = RegionsOfNodes(answers.state);
  RegionRoundTrips lowest;
  for (const client::NodeStatusResult& answer : answers.statuses) {
    for (const client::PeerView& peer : answer.node.peers) {
      const std::string& from = regions[answer.node.node_id];
      const std::string& to = regions[peer.node_id];
      if (answer.ok() && peer.alive && peer.round_trip && !from.empty() && !to.empty() &&
          from != to) {
        int64_t& time = lowest.try_emplace(std::minmax(from, to), INT64_MAX).first->second;
        time = std::min<int64_t>(time, peer.round_trip->count());
      }
    }
  }
  return lowest;
}

std::string RoundTripsText(const RegionRoundTrips& round_trips) {
  std::vector<std::string> far;
  for (const auto& [regions, time] : round_trips) {
    if (time != 0) {
      far.push_back(
          fmt::format("{} to {} {} ms", Printable(regions.first), Printable(regions.second), time));
    }
  }
  return far.empty() ? "" : Wrapped(fmt::format("round trips: {}", fmt::join(far, ", ")));
}

Json RoundTripsJson(const RegionRoundTrips& round_trips) {
  Json all = Json::array();
  for (const auto& [regions, time] : round_trips) {
    all.push_back({{"from", regions.first}, {"to", regions.second}, {"ms", time}});
  }
  return all;
}

Json RegionOutlooks(const Policy& policy, const NodeStatuses& answers) {
  Json outlooks = Json::array();
  if (policy.regions.empty()) {
    return outlooks;
  }
  std::map<uint64_t, std::string> of_node = RegionsOfNodes(answers.state);
  std::vector<std::string> names;
  std::ranges::transform(policy.regions, std::back_inserter(names), &RegionCount::name);
  std::ranges::transform(policy.read_replicas, std::back_inserter(names), &RegionCount::name);
  for (const auto& [node, region] : of_node) {
    if (IsRegionWord(region) && std::ranges::count(names, region) == 0) {
      names.push_back(region);
    }
  }
  const RegionRoundTrips round_trips = RoundTripsOf(answers);
  const auto number = [](double time) {
    return std::isfinite(time) ? Json(std::lround(time)) : Json();
  };
  const std::vector<client::ReplicaRef>& meta = answers.state.meta.replicas;
  for (const std::string& region : names) {
    const auto [read, write] = LatenciesMs(policy, region, round_trips);
    const RegionLoss loss = LossOf(policy, CountIn(policy.regions, region));
    const auto meta_voters = std::ranges::count_if(
        meta, [&](const auto& each) { return of_node[each.node_id] == region; });
    outlooks.push_back({{"region", region},
                        {"read_ms", number(read)},
                        {"write_ms", number(write)},
                        {"loss_stops_reads", loss.stops_reads},
                        {"loss_stops_writes", loss.stops_writes},
                        {"loss_loses_writes", loss.loses_writes},
                        {"loss_stops_meta",
                         meta_voters > 0 && 2 * static_cast<size_t>(meta_voters) >= meta.size()},
                        {"serves_clients_without_region",
                         client::HasRegionalQuorums(policy) && region == names.front()}});
  }
  return outlooks;
}

std::string OutlookText(const Json& outlook) {
  const auto time = [](const Json& ms) {
    return ms.is_null() ? "an unmeasured time" : fmt::format("{} ms", ms.dump());
  };
  return fmt::format("reads wait {} for other regions, and writes {}; {}", time(outlook["read_ms"]),
                     time(outlook["write_ms"]), LossText(outlook));
}

Json AskRegionOutlooks(Context& context, const Policy& policy) {
  NodeStatuses answers;
  if (!policy.regions.empty()) {
    ClusterLink link = LinkOf(context);
    (void)AskNodes(link, &answers);  // without them, the times are unmeasured
  }
  return RegionOutlooks(policy, answers);
}

void AddRegionOutlooks(Context& context, const std::string& keyspace, const Policy& policy,
                       Table* table, Json* json) {
  for (const Json& outlook : AskRegionOutlooks(context, policy)) {
    table->Add({keyspace, "in " + outlook["region"].get<std::string>(), OutlookText(outlook)});
    (*json)["by_region"].push_back(outlook);
  }
}

}  // namespace quorate::kvctl
