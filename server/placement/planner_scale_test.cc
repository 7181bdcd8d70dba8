// The planners at 1,000 nodes × 16,384 partitions × 3 replicas: balance, spread, moves, time,
// memory.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <ctime>
#include <fstream>
#include <map>
#include <set>
#include <string>

#include "server/placement/load_bounds.h"
#include "server/placement/planner.h"
#include "server/placement/replacement_planner.h"

namespace quorate {
namespace {

using testing::IsEmpty;

#if defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define PLANNER_SCALE_SMALL
#endif
#endif
#ifdef PLANNER_SCALE_SMALL
constexpr uint32_t kNodes = 120;
constexpr uint32_t kPartitions = 2048;
#else
constexpr uint32_t kNodes = 1000;
constexpr uint32_t kPartitions = 16384;
#endif
constexpr uint32_t kReplicas = 3;
constexpr uint32_t kRegions = 3;
constexpr uint32_t kZones = 4;  // of a region

PlacementNode NodeIn(uint64_t id, uint32_t weight) {
  const uint64_t region = id % kRegions;
  const uint64_t zone = id / kRegions % kZones;
  return {.node_id = NodeId(id),
          .zone = "r" + std::to_string(region) + "/z" + std::to_string(zone),
          .weight = weight};
}

std::vector<PlacementNode> Nodes(bool zones, bool weights) {
  std::vector<PlacementNode> nodes;
  for (uint64_t id = 1; id <= kNodes; ++id) {
    nodes.push_back(NodeIn(id, weights ? 1 + id % 4 : 1));
    if (!zones) {
      nodes.back().zone.clear();
    }
  }
  return nodes;
}

double ProcessorSeconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

int64_t PeakMemoryMib() {
  std::ifstream status("/proc/self/status");
  for (std::string word; status >> word;) {
    int64_t kib = 0;
    if (word == "VmHWM:" && status >> kib) {
      return kib / 1024;
    }
  }
  return 0;
}

// Every partition in as many regions as there are, on distinct nodes.
void ExpectSpread(const std::vector<PartitionOwners>& partitions,
                  const std::vector<FleetNode>& nodes) {
  std::set<std::string> regions;
  const auto region_of = [&nodes](NodeId id) {
    const std::string& zone = nodes[id.value() - 1].node.zone;
    return zone.substr(0, zone.find('/'));
  };
  for (const FleetNode& each : nodes) {
    if (each.use != NodeUse::kLeaves) {
      regions.insert(region_of(each.node.node_id));
    }
  }
  for (const PartitionOwners& owners : partitions) {
    std::set<std::string> used;
    for (const NodeId owner : owners) {
      used.insert(region_of(owner));
    }
    EXPECT_EQ(used.size(), std::min<size_t>(regions.size(), kReplicas));
    EXPECT_EQ(std::set<NodeId>(owners.begin(), owners.end()).size(), kReplicas);
  }
}

std::vector<FleetNode> AllTaking(const std::vector<PlacementNode>& nodes) {
  std::vector<FleetNode> fleet;
  for (const PlacementNode& node : nodes) {
    fleet.push_back({.node = node});
  }
  return fleet;
}

std::vector<PlacedKeyspace> Place(const std::string& what,
                                  const std::vector<PlacementNode>& nodes) {
  const double start = ProcessorSeconds();
  const auto plan =
      PlanKeyspace(nodes, {}, {.keyspace_id = 1, .partitions = kPartitions, .replicas = kReplicas});
  const double seconds = ProcessorSeconds() - start;
  EXPECT_TRUE(plan.ok()) << plan.status();
  if (!plan.ok()) {
    return {};
  }
  EXPECT_THAT(plan->notes, IsEmpty());
  double fullest = 0;
  double emptiest = 10;
  for (const PlannedLoad& load : plan->loads) {
    EXPECT_GE(load.replicas, load.least);
    EXPECT_LE(load.replicas, load.most);
    EXPECT_GE(static_cast<double>(load.leaders), std::floor(load.leader_share) - 1);
    EXPECT_LE(static_cast<double>(load.leaders), std::ceil(load.leader_share) + 1);
    const double fullness = static_cast<double>(load.replicas) / load.fair_share;
    fullest = std::max(fullest, fullness);
    emptiest = std::min(emptiest, fullness);
  }
  ExpectSpread(plan->partitions, AllTaking(nodes));
  std::printf("%-42s load %.2f..%.2f of the share  %.3f s of processor  %lld MiB peak\n",
              (what + ": new keyspace").c_str(), emptiest, fullest, seconds,
              static_cast<long long>(PeakMemoryMib()));
  return {{.keyspace_id = 1, .replicas = kReplicas, .partitions = plan->partitions}};
}

size_t HeldBy(const std::vector<FleetNode>& nodes, NodeUse use,
              const std::vector<PlacedKeyspace>& keyspaces) {
  size_t held = 0;
  for (const PlacedKeyspace& keyspace : keyspaces) {
    for (const PartitionOwners& owners : keyspace.partitions) {
      held += std::count_if(owners.begin(), owners.end(),
                            [&](NodeId id) { return nodes[id.value() - 1].use == use; });
    }
  }
  return held;
}

// Plans, and carries all of it out: what leaves moves, and nothing else.
void MendAll(const std::string& what, const std::vector<FleetNode>& nodes,
             std::vector<PlacedKeyspace>* keyspaces) {
  const size_t leaving = HeldBy(nodes, NodeUse::kLeaves, *keyspaces);
  const double start = ProcessorSeconds();
  const ReplacementPlan plan = PlanReplacements(nodes, *keyspaces);
  const double seconds = ProcessorSeconds() - start;
  EXPECT_THAT(plan.unplaced, IsEmpty());
  EXPECT_EQ(plan.replacements.size(), leaving);
  std::map<NodeId, uint64_t> loads;
  for (const PlannedReplacement& mend : plan.replacements) {
    PartitionOwners& owners =
        (*keyspaces)[mend.move.keyspace_id - 1].partitions[mend.move.partition];
    std::replace(owners.begin(), owners.end(), mend.move.from, mend.move.to);
  }
  for (const PlacedKeyspace& keyspace : *keyspaces) {
    ExpectSpread(keyspace.partitions, nodes);
    for (const PartitionOwners& owners : keyspace.partitions) {
      for (const NodeId owner : owners) {
        ++loads[owner];
      }
    }
  }
  std::vector<PlacementNode> staying;
  for (const FleetNode& each : nodes) {
    if (each.use != NodeUse::kLeaves) {
      staying.push_back(each.node);
    }
  }
  const auto bounds = ComputeLoadBounds(
      staying, {{kReplicas, keyspaces->size() * keyspaces->front().partitions.size()}});
  double fullest = 0;
  double emptiest = 10;
  for (size_t i = 0; i < staying.size(); ++i) {
    const uint64_t load = loads[staying[i].node_id];
    EXPECT_GE(load, bounds[i].least) << staying[i].node_id.value();
    EXPECT_LE(load, bounds[i].most) << staying[i].node_id.value();
    const double fullness = static_cast<double>(load) / bounds[i].fair_share;
    fullest = std::max(fullest, fullness);
    emptiest = std::min(emptiest, fullness);
  }
  std::printf("%-42s load %.2f..%.2f of the share  %.3f s of processor  %6zu moves\n", what.c_str(),
              emptiest, fullest, seconds, plan.replacements.size());
}

void Leave(const std::string& zone, std::vector<FleetNode>* nodes) {
  for (FleetNode& each : *nodes) {
    if (each.node.zone.starts_with(zone)) {
      each.use = NodeUse::kLeaves;
    }
  }
}

void RunEvents(const std::string& what, const std::vector<PlacementNode>& nodes) {
  std::vector<PlacedKeyspace> keyspaces = Place(what, nodes);
  std::vector<FleetNode> fleet = AllTaking(nodes);
  MendAll(what + ": at rest", fleet, &keyspaces);
  fleet[kNodes / 2].use = NodeUse::kLeaves;
  MendAll(what + ": one leaves", fleet, &keyspaces);
}

TEST(PlannerScaleTest, EqualNodes) { RunEvents("equal", Nodes(false, false)); }

TEST(PlannerScaleTest, UnevenWeights) { RunEvents("weights 1..4", Nodes(false, true)); }

TEST(PlannerScaleTest, RegionsAndZones) { RunEvents("3 regions x 4 zones", Nodes(true, false)); }

TEST(PlannerScaleTest, RegionsZonesAndWeights) {
  RunEvents("3 x 4 zones, weights 1..4", Nodes(true, true));
}

// The other zones of its region take over all of it, then the other regions.
TEST(PlannerScaleTest, LostZoneMovesWhatItHeld) {
  const std::vector<PlacementNode> nodes = Nodes(true, false);
  std::vector<PlacedKeyspace> keyspaces = Place("3 regions x 4 zones", nodes);
  std::vector<FleetNode> fleet = AllTaking(nodes);
  Leave("r1/z2", &fleet);
  MendAll("3 regions x 4 zones: zone lost", fleet, &keyspaces);
}

TEST(PlannerScaleTest, LostRegion) {
  const std::vector<PlacementNode> nodes = Nodes(true, false);
  std::vector<PlacedKeyspace> keyspaces = Place("3 regions x 4 zones", nodes);
  std::vector<FleetNode> fleet = AllTaking(nodes);
  Leave("r1/", &fleet);
  MendAll("3 regions x 4 zones: region lost", fleet, &keyspaces);
}

// 100 nodes with 100,000 partitions: the planner of mends is asked twice a second.
#ifdef PLANNER_SCALE_SMALL
constexpr uint64_t kFleetKeyspaces = 2;
#else
constexpr uint64_t kFleetKeyspaces = 25;
#endif
constexpr uint32_t kFleetPartitions = 4096;

std::vector<PlacedKeyspace> PlaceMany(const std::vector<PlacementNode>& nodes) {
  std::vector<PlacedKeyspace> keyspaces;
  std::vector<PartitionOwners> existing;
  for (uint64_t id = 1; id <= kFleetKeyspaces; ++id) {
    const double start = ProcessorSeconds();
    const auto plan =
        PlanKeyspace(nodes, existing,
                     {.keyspace_id = id, .partitions = kFleetPartitions, .replicas = kReplicas});
    if (id == kFleetKeyspaces) {
      std::printf("100 nodes, %zu partitions: one more keyspace in %.3f s of processor\n",
                  existing.size(), ProcessorSeconds() - start);
    }
    existing.insert(existing.end(), plan->partitions.begin(), plan->partitions.end());
    keyspaces.push_back({.keyspace_id = id, .replicas = kReplicas, .partitions = plan->partitions});
  }
  return keyspaces;
}

TEST(PlannerScaleTest, MendsOf100Nodes) {
  std::vector<PlacementNode> nodes;
  for (uint64_t id = 1; id <= 100; ++id) {
    nodes.push_back(NodeIn(id, 1));
  }
  std::vector<PlacedKeyspace> keyspaces = PlaceMany(nodes);
  std::vector<FleetNode> fleet = AllTaking(nodes);
  MendAll("100 nodes: at rest", fleet, &keyspaces);
  fleet[6].use = NodeUse::kLeaves;
  MendAll("100 nodes: one leaves", fleet, &keyspaces);
  MendAll("100 nodes: at rest again", fleet, &keyspaces);
  Leave("r1/z2", &fleet);
  MendAll("100 nodes: a zone leaves", fleet, &keyspaces);
  MendAll("100 nodes: at rest again", fleet, &keyspaces);
  for (FleetNode& each : fleet) {
    if (each.node.zone.starts_with("r2/")) {
      each.use = NodeUse::kKeeps;
    }
  }
  MendAll("100 nodes: a region is away", fleet, &keyspaces);
}

}  // namespace
}  // namespace quorate
