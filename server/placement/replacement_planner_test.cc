#include "server/placement/replacement_planner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "server/placement/planner_oracle.h"

namespace quorate {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

FleetNode FleetNodeIn(uint64_t id, const std::string& zone, NodeUse use = NodeUse::kTakes) {
  return {.node = {.node_id = NodeId(id), .zone = zone}, .use = use};
}

PlannedReplacement MendOf(uint32_t partition, uint64_t from, uint64_t to, MoveReason reason) {
  return {
      .move = {.keyspace_id = 1, .partition = partition, .from = NodeId(from), .to = NodeId(to)},
      .reason = reason};
}

PlacedKeyspace Lying(uint32_t replicas, std::vector<PartitionOwners> partitions) {
  return {.keyspace_id = 1, .replicas = replicas, .partitions = std::move(partitions)};
}

TEST(MendPlannerTest, AtRestNothingMoves) {
  const std::vector<FleetNode> nodes = {FleetNodeIn(1, "a"), FleetNodeIn(2, "b"),
                                        FleetNodeIn(3, "c"), FleetNodeIn(4, "a")};
  const ReplacementPlan plan =
      PlanReplacements(nodes, {Lying(3, {OwnersOn({1, 2, 3}), OwnersOn({1, 2, 3})})});
  EXPECT_THAT(plan.replacements, IsEmpty());
  EXPECT_THAT(plan.unplaced, IsEmpty());
}

TEST(MendPlannerTest, WhatLeavesGoesToTheZoneThatIsMissed) {
  const std::vector<FleetNode> nodes = {
      FleetNodeIn(1, "a"), FleetNodeIn(2, "b"), FleetNodeIn(3, "c", NodeUse::kLeaves),
      FleetNodeIn(4, "a"), FleetNodeIn(5, "b"), FleetNodeIn(6, "c")};
  const ReplacementPlan plan = PlanReplacements(nodes, {Lying(3, {OwnersOn({1, 3, 2})})});
  EXPECT_THAT(plan.replacements, ElementsAre(MendOf(0, 3, 6, MoveReason::kLeaves)));
}

TEST(MendPlannerTest, EachReplicaGoesWhereThereIsRoomForItsSize) {
  std::vector<FleetNode> nodes = {FleetNodeIn(1, "a"), FleetNodeIn(2, "b", NodeUse::kLeaves),
                                  FleetNodeIn(3, "b"), FleetNodeIn(4, "a")};
  nodes[2].capacity = {.bytes = 10, .last_resort_bytes = 30};
  nodes[3].capacity = {.bytes = 20};
  PlacedKeyspace keyspace = Lying(2, std::vector(4, OwnersOn({1, 2})));
  keyspace.bytes = {10, 20, 30, 31};
  const ReplacementPlan plan = PlanReplacements(nodes, {keyspace});
  EXPECT_THAT(plan.replacements, ElementsAre(MendOf(0, 2, 3, MoveReason::kLeaves),
                                             MendOf(1, 2, 4, MoveReason::kLeaves),
                                             MendOf(2, 2, 3, MoveReason::kLeaves)));
  ASSERT_THAT(plan.unplaced, SizeIs(1));
  EXPECT_THAT(plan.unplaced[0].why,
              HasSubstr("the disk of node 3 and of 1 more would be more than 80 % full"));
}

TEST(MendPlannerTest, NoDiskIsFilledForTheSakeOfZones) {
  std::vector<FleetNode> nodes = {FleetNodeIn(1, "a"), FleetNodeIn(2, "a"), FleetNodeIn(3, "b")};
  nodes[1].capacity = {.bytes = -1};  // what it has may leave all the same
  nodes[2].capacity = {.bytes = 10, .last_resort_bytes = 30};
  PlacedKeyspace keyspace = Lying(2, std::vector(2, OwnersOn({1, 2})));
  keyspace.bytes = {11, 10};
  const ReplacementPlan plan = PlanReplacements(nodes, {keyspace});
  ASSERT_THAT(plan.replacements, SizeIs(1));
  EXPECT_EQ(plan.replacements[0].move.partition, 1u);
  EXPECT_THAT(plan.unplaced, IsEmpty());
}

TEST(MendPlannerTest, ANewKeyspaceGoesToFullNodesOnlyForTheSakeOfZones) {
  std::vector<PlacementNode> nodes;
  for (const char* const zone : {"a", "a", "a", "b", "b", "c"}) {
    nodes.push_back(FleetNodeIn(nodes.size() + 1, zone).node);
  }
  for (const uint32_t replicas : {2, 3}) {
    const auto plan =
        PlanKeyspace(nodes, {}, {.keyspace_id = 1, .partitions = 8, .replicas = replicas},
                     {NodeId(3), NodeId(5), NodeId(6)});
    ASSERT_TRUE(plan.ok()) << plan.status();
    for (const PartitionOwners& owners : plan->partitions) {
      EXPECT_THAT(owners, testing::Contains(NodeId(4)));
      EXPECT_THAT(owners, testing::Not(testing::Contains(NodeId(3))));
      EXPECT_EQ(std::count(owners.begin(), owners.end(), NodeId(6)), replicas == 3 ? 1 : 0);
    }
  }
}

// The others stay where they are, those on nodes that are away too.
TEST(MendPlannerTest, ReplicasOfNodesThatAreAwayCountWhereTheyStand) {
  const std::vector<FleetNode> nodes = {FleetNodeIn(1, "a"), FleetNodeIn(2, "b", NodeUse::kKeeps),
                                        FleetNodeIn(3, "c", NodeUse::kLeaves), FleetNodeIn(4, "b"),
                                        FleetNodeIn(5, "c")};
  const ReplacementPlan plan = PlanReplacements(
      nodes, {Lying(3, {OwnersOn({1, 2, 3}), OwnersOn({1, 2, 5}), OwnersOn({1, 2, 5})})});
  EXPECT_THAT(plan.replacements, ElementsAre(MendOf(0, 3, 5, MoveReason::kLeaves)));
}

TEST(MendPlannerTest, WhatIsLackingComesFromNowhere) {
  const std::vector<FleetNode> nodes = {FleetNodeIn(1, ""), FleetNodeIn(2, ""), FleetNodeIn(3, "")};
  const ReplacementPlan plan = PlanReplacements(nodes, {Lying(3, {OwnersOn({2})})});
  EXPECT_THAT(plan.replacements, ElementsAre(MendOf(0, 0, 1, MoveReason::kLacks),
                                             MendOf(0, 0, 3, MoveReason::kLacks)));
}

TEST(MendPlannerTest, OnePartitionWithoutAPlaceHoldsUpNoOther) {
  const std::vector<FleetNode> nodes = {FleetNodeIn(1, "", NodeUse::kLeaves), FleetNodeIn(2, ""),
                                        FleetNodeIn(3, ""), FleetNodeIn(4, "", NodeUse::kKeeps)};
  PlacedKeyspace small = Lying(1, {OwnersOn({1})});
  small.keyspace_id = 2;
  const ReplacementPlan plan = PlanReplacements(nodes, {small, Lying(3, {OwnersOn({1, 2, 3})})});
  ASSERT_THAT(plan.replacements, SizeIs(1));
  EXPECT_EQ(plan.replacements[0].move.keyspace_id, 2u);
  ASSERT_THAT(plan.unplaced, SizeIs(1));
  EXPECT_EQ(plan.unplaced[0].keyspace_id, 1u);
  EXPECT_THAT(plan.unplaced[0].why, HasSubstr("of 3 remaining nodes, 2 can take replicas"));
}

TEST(MendPlannerTest, ABadSpreadIsMendedOneReplicaAtATime) {
  const std::vector<FleetNode> nodes = {FleetNodeIn(1, "a"), FleetNodeIn(2, "a"),
                                        FleetNodeIn(3, "a"), FleetNodeIn(4, "b"),
                                        FleetNodeIn(5, "c")};
  const ReplacementPlan plan =
      PlanReplacements(nodes, {Lying(3, {OwnersOn({1, 2, 3}), OwnersOn({1, 4, 5})})});
  ASSERT_THAT(plan.replacements, SizeIs(1));
  EXPECT_EQ(plan.replacements[0].reason, MoveReason::kSpread);
  EXPECT_GE(plan.replacements[0].move.to, NodeId(4));
}

TEST(MendPlannerTest, AmongEqualZonesTheLeastFullNodeIsTaken) {
  std::vector<FleetNode> nodes = {FleetNodeIn(1, "", NodeUse::kLeaves)};
  for (uint64_t id = 2; id <= 5; ++id) {
    nodes.push_back(FleetNodeIn(id, ""));
  }
  const ReplacementPlan plan = PlanReplacements(
      nodes, {Lying(1, {OwnersOn({1}), OwnersOn({1}), OwnersOn({2}), OwnersOn({4})})});
  EXPECT_THAT(plan.replacements, ElementsAre(MendOf(0, 1, 3, MoveReason::kLeaves),
                                             MendOf(1, 1, 5, MoveReason::kLeaves)));
}

}  // namespace
}  // namespace quorate
