#include "server/cluster/planning/testing/zone_oracle.h"

#include <algorithm>
#include <map>
#include <string>

namespace quorate::fakes {
namespace {

// The first `levels` parts of "region/zone/rack"; parts that are missing have no name.
std::string Beginning(std::string path, size_t levels) {
  path += std::string(levels, '/');
  size_t end = 0;
  for (size_t level = 0; level < levels; ++level) {
    end = path.find('/', end) + 1;
  }
  return path.substr(0, end);
}

}  // namespace

ZoneOracle::ZoneOracle(const internal::v1::ClusterState& state) {
  int64_t deepest = 0;
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    const std::string& zone = record.node().zone();
    deepest = std::max<int64_t>(deepest, 1 + std::count(zone.begin(), zone.end(), '/'));
  }
  for (size_t level = 1; level <= static_cast<size_t>(deepest); ++level) {
    std::map<std::string, Nodes> zones;
    for (const internal::v1::NodeRecord& record : state.nodes()) {
      zones[Beginning(record.node().zone(), level)] |= Of(NodeId(record.node().node_id()));
    }
    levels_.emplace_back();
    for (const auto& [path, nodes] : zones) {
      levels_.back().push_back(nodes);
    }
  }
}

ZoneOracle::Unevenness ZoneOracle::Of(Nodes nodes) const {
  Unevenness unevenness;
  for (const std::vector<Nodes>& zones : levels_) {
    int sum = 0;
    for (const Nodes zone : zones) {
      const int count = Count(zone & nodes);
      sum += count * count;
    }
    unevenness.push_back(sum);
  }
  return unevenness;
}

ZoneOracle::Unevenness ZoneOracle::Best(Nodes stay, Nodes free, int size) const {
  free &= ~stay;
  const int missing = std::min(size - Count(stay), Count(free));
  if (missing <= 0) {
    return Of(stay);
  }
  Unevenness best;
  // The lowest of those that come, and then the rest from above it.
  for (Nodes above = free; Count(above) >= missing;) {
    const Nodes lowest = above & ~(above - 1);
    above &= ~lowest;
    Unevenness found = Best(stay | lowest, above, Count(stay) + missing);
    if (best.empty() || found < best) {
      best = std::move(found);
    }
  }
  return best;
}

}  // namespace quorate::fakes
