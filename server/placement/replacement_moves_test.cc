// How many replicas PlanReplacements copies in fleets that are too large for an enumeration,
// against a lower bound that knows nothing of the planner.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <map>
#include <random>
#include <string>

#include "server/placement/replacement_planner.h"

namespace quorate {
namespace {

constexpr uint64_t kLargeFleets = 4;
constexpr size_t kZoneLevels = 2;

// Unevenness of each level, the widest first, then replicas copied: less is better.
using SpreadCost = std::array<int, kZoneLevels + 1>;
// The least that 0, 1, 2 … replicas in a part of the fleet cost.
using SpreadCosts = std::vector<SpreadCost>;

SpreadCosts Together(const SpreadCosts& a, const SpreadCosts& b, size_t replicas_max) {
  SpreadCosts both(std::min(a.size() + b.size() - 1, replicas_max + 1), SpreadCost{1 << 20});
  for (size_t i = 0; i < a.size(); ++i) {
    for (size_t k = 0; k < b.size() && i + k < both.size(); ++k) {
      both[i + k] =
          std::min(both[i + k], {a[i][0] + b[k][0], a[i][1] + b[k][1], a[i][2] + b[k][2]});
    }
  }
  return both;
}

// Nodes that stay, by region and zone.
using NodesByZone = std::map<std::string, std::map<std::string, std::vector<NodeId>>>;

// The best spread, and the fewest copies that lead to one: a knapsack over the zones. Loads are
// not looked at, so no plan can do with less.
SpreadCost CheapestBest(const NodesByZone& regions, const PartitionOwners& owners) {
  SpreadCosts in_fleet(1);
  for (const auto& [region, zones] : regions) {
    SpreadCosts in_region(1);
    for (const auto& [zone, nodes] : zones) {
      const auto there =
          static_cast<int>(std::count_if(owners.begin(), owners.end(), [&nodes](NodeId id) {
            return std::ranges::count(nodes, id) > 0;
          }));
      SpreadCosts in_zone;
      for (int count = 0; count <= static_cast<int>(std::min(nodes.size(), owners.size()));
           ++count) {
        in_zone.push_back({0, count * count, std::max(count - there, 0)});
      }
      in_region = Together(in_region, in_zone, owners.size());
    }
    for (size_t count = 0; count < in_region.size(); ++count) {
      in_region[count][0] = static_cast<int>(count * count);
    }
    in_fleet = Together(in_fleet, in_region, owners.size());
  }
  return in_fleet.at(owners.size());
}

// Keyspaces were placed; then nodes joined, in new zones too, and a tenth of all is to leave.
struct ChangedFleet {
  explicit ChangedFleet(uint64_t seed) : random(seed) {
    const uint64_t regions = 1 + random() % 3;
    std::vector<PlacementNode> first;
    for (uint64_t count = 40 + random() % 160; count > 0; --count) {
      first.push_back(Join(regions, 3));
    }
    for (const uint32_t replicas : {3, 5, 7}) {
      const KeyspaceToPlace keyspace{
          .keyspace_id = keyspaces.size() + 1, .partitions = 256, .replicas = replicas};
      keyspaces.push_back({.keyspace_id = keyspace.keyspace_id,
                           .replicas = replicas,
                           .partitions = PlanKeyspace(first, {}, keyspace)->partitions});
    }
    const uint64_t more_regions = random() % 3;
    for (uint64_t count = random() % 100; count > 0; --count) {
      Join(regions + more_regions, 4);
    }
    for (FleetNode& each : nodes) {
      each.use = random() % 10 == 0 ? NodeUse::kLeaves : NodeUse::kTakes;
      if (each.use == NodeUse::kTakes) {
        staying[each.node.zone.substr(0, 2)][each.node.zone].push_back(each.node.node_id);
      }
    }
  }

  PlacementNode Join(uint64_t regions, uint64_t zones) {
    std::string zone = "r" + std::to_string(random() % regions);
    zone += "/z" + std::to_string(random() % zones);
    nodes.push_back({.node = {.node_id = NodeId(nodes.size() + 1),
                              .zone = zone,
                              .weight = static_cast<uint32_t>(1 + random() % 3)}});
    return nodes.back().node;
  }

  [[nodiscard]] int FewestCopies() const {
    int copies = 0;
    for (const PlacedKeyspace& keyspace : keyspaces) {
      for (const PartitionOwners& owners : keyspace.partitions) {
        copies += CheapestBest(staying, owners).back();
      }
    }
    return copies;
  }

  // Half of each plan, then it is planned anew. Returns how many were copied.
  int MendInParts() {
    int copies = 0;
    for (int round = 0; round < 1000; ++round) {
      std::vector<PlannedReplacement> mends = PlanReplacements(nodes, keyspaces).replacements;
      if (mends.empty()) {
        break;
      }
      std::shuffle(mends.begin(), mends.end(), random);
      mends.resize((mends.size() + 1) / 2);
      for (const PlannedReplacement& mend : mends) {
        PartitionOwners& owners =
            keyspaces[mend.move.keyspace_id - 1].partitions[mend.move.partition];
        std::replace(owners.begin(), owners.end(), mend.move.from, mend.move.to);
        ++copies;
      }
    }
    return copies;
  }

  std::mt19937_64 random{0};
  std::vector<FleetNode> nodes;
  std::vector<PlacedKeyspace> keyspaces;
  NodesByZone staying;
};

TEST(MendMovesTest, LargeFleetsCopyAtMostAQuarterMoreThanTheLowerBound) {
  int all_copies = 0;
  int all_fewest = 0;
  for (uint64_t seed = 1; seed <= kLargeFleets; ++seed) {
    ChangedFleet fleet(seed);
    const int fewest = fleet.FewestCopies();
    const int copies = fleet.MendInParts();
    EXPECT_EQ(fleet.FewestCopies(), 0) << "seed " << seed << ": not all are at their best";
    EXPECT_GE(copies, fewest) << "seed " << seed << ": that is no lower bound";
    EXPECT_LE(4 * copies, 5 * fewest) << "seed " << seed;
    all_copies += copies;
    all_fewest += fewest;
  }
  std::printf("%d replicas copied, lower bound %d\n", all_copies, all_fewest);
}

}  // namespace
}  // namespace quorate
