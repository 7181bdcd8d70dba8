// The cluster state, the reconciler and the planner together, over drawn histories of fleets.
#include <cstdint>
#include <set>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cluster/planning/reconciler.h"
#include "server/cluster/planning/testing/fleet.h"
#include "server/cluster/planning/testing/fleet_history.h"
#include "server/cluster/planning/testing/fleet_judge.h"
#include "server/cluster/planning/testing/zone_oracle.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate::fakes {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

#if defined(__has_feature)
#if __has_feature(address_sanitizer)
#define FLEET_TEST_SMALL
#endif
#endif
#ifdef FLEET_TEST_SMALL
constexpr uint64_t kFleets = 50;
#else
constexpr uint64_t kFleets = 300;
#endif

std::string Listed(const Findings& findings) {
  std::string text;
  for (const Finding& finding : findings) {
    text += "  " + NameOf(finding.fault) + ": " + finding.what + "\n";
  }
  return text;
}

// Of a history as text, only the kinds.
std::set<std::string> FaultsIn(const std::string& history) {
  std::set<std::string> names;
  for (const Finding& finding : Play(HistoryOf(history))) {
    names.insert(NameOf(finding.fault));
  }
  return names;
}

TEST(FleetTest, WhatCanBeRepairedIsAndNothingMovesTwice) {
  MoveTally tally;
  for (uint64_t seed = 1; seed <= kFleets; ++seed) {
    const FleetHistory history = DrawHistory(seed);
    const Findings findings = Play(history, {}, &tally);
    if (findings.empty()) {
      continue;
    }
    const FleetHistory small = Shrink(history, findings.back().fault);
    FAIL() << "seed " << seed << "\n" << TextOf(small) << Listed(Play(small));
  }
  // Where there is room each way to rest is held to this alone.
  EXPECT_GT(tally.with_tight_disks.fewest, 0) << "disks are drawn too large to matter";
  EXPECT_LE(4 * tally.with_tight_disks.made, 5 * tally.with_tight_disks.fewest);
}

// Each of them showed a fault once, by chance.
TEST(FleetTest, HistoriesThatFailedOnce) {
  const std::string five = "node -\nnode -\nnode -\nnode -\nnode -\nrun 9 all\n";
  EXPECT_THAT(FaultsIn(five + "drain 1\nrun 1 odd\nsilent 3\ngone 2"), IsEmpty())
      << "the meta group gets smaller, and loses those that were to stay";
  EXPECT_THAT(FaultsIn("node -\nnode -\nnode a/b\nnode a/b\nnode a/b\nraft 1 3\ngone 2\ndrain 2\n"
                       "run 1 none\nsilent 5\ndrain 3"),
              IsEmpty())
      << "one place is free, and two replicas leave, one of which was only just coming";
  EXPECT_THAT(FaultsIn("node -\nnode -\nnode -\nnode -\ngone 4\nrun 1 all\nnode d"), IsEmpty())
      << "one more voter of the meta group could come, and two are missing";
  EXPECT_THAT(FaultsIn(five + "raft 1 5\ndisk 1 1000 990\ndata 1 120\nsilence 1 1\nsilence 5 1"),
              IsEmpty())
      << "of two damaged replicas the first has no room to be built anew";
  EXPECT_THAT(FaultsIn(five + "raft 1 3\ndrain 3\nrun 1 even\nsilent 2"), IsEmpty())
      << "a copy in the place of a newcomer that is lost is none too many";
}

TEST(FleetTest, AHistoryIsItsText) {
  const FleetHistory history = DrawHistory(7);
  EXPECT_EQ(HistoryOf(TextOf(history)), history);
}

TEST(FleetTest, ALineThatMakesNoSenseDoesNothing) {
  EXPECT_THAT(FaultsIn("up 4\nnode - 1\ndrain 9\nremove 1\ngone 1\ncancel 0\nraft 8 7\nrun 2 all"),
              IsEmpty());
}

// Five nodes, all of them in the meta group, and one partition.
class FleetModelTest : public ::testing::Test {
 protected:
  void Begin(kv::v1::Replication replication, int write_quorum) {
    for (int node = 0; node < 5; ++node) {
      ASSERT_TRUE(fleet_.Join("", 1));
    }
    for (int round = 0; round < 9; ++round) {
      for (const internal::v1::ClusterCommand& step : NextSteps(fleet_.state(), fleet_.Sights())) {
        ASSERT_TRUE(fleet_.Apply(step).ok());
      }
      fleet_.GroupsGoOn(GroupsGo::kAll);
    }
    kv::v1::KeyspacePolicy policy;
    policy.set_replication(replication);
    policy.set_partitions(1);
    policy.set_replicas(3);
    policy.set_write_quorum(static_cast<kv::v1::QuorumSize>(write_quorum));
    ASSERT_TRUE(fleet_.Create(policy));
  }
  [[nodiscard]] FleetGroup Partition() const { return fleet_.Groups().back(); }
  [[nodiscard]] NodeId Owner(int which) const {
    return NodeId(Partition().placement.replicas(which).node_id());
  }
  // The first replica shall go to a node that has none.
  void BeginMove() {
    const kv::v1::PartitionPlacement placement = Partition().placement;
    internal::v1::ClusterCommand command;
    command.mutable_begin_move()->set_group_id(placement.group_id());
    command.mutable_begin_move()->set_placement_epoch(placement.epoch());
    command.mutable_begin_move()->add_leaving(placement.replicas(0).incarnation());
    uint64_t free = 1;
    while (ReplicaOn(NodeId(free), placement.replicas()) != nullptr) {
      ++free;
    }
    command.mutable_begin_move()->add_to_nodes(free);
    ASSERT_TRUE(fleet_.Apply(command).ok());
  }
  // Whether the move ends now.
  bool Ends() {
    fleet_.GroupsGoOn(GroupsGo::kAll);
    return Partition().placement.coming().empty();
  }

  Fleet fleet_;
};

TEST_F(FleetModelTest, AMoveOfARaftGroupEndsWithAMajority) {
  Begin(kv::v1::REPLICATION_RAFT, 0);
  BeginMove();
  ASSERT_TRUE(fleet_.SetLife(Owner(0), NodeLife::kGone));
  ASSERT_TRUE(fleet_.SetLife(Owner(1), NodeLife::kSilent));
  EXPECT_FALSE(Ends());
  ASSERT_TRUE(fleet_.SetLife(Owner(1), NodeLife::kUp));
  EXPECT_TRUE(Ends());
}

TEST_F(FleetModelTest, WhatMayBeOnOneOwnerAloneIsWaitedForUntilItIsRemoved) {
  Begin(kv::v1::REPLICATION_QUORUM, 1);
  BeginMove();
  const NodeId lost = Owner(0);
  ASSERT_TRUE(fleet_.SetLife(lost, NodeLife::kGone));
  EXPECT_FALSE(Ends());
  ASSERT_TRUE(fleet_.Remove(lost));
  EXPECT_TRUE(Ends());
}

TEST_F(FleetModelTest, TheMetaGroupKeepsAMajority) {
  Begin(kv::v1::REPLICATION_RAFT, 0);
  EXPECT_TRUE(fleet_.SetLife(NodeId(1), NodeLife::kGone));
  EXPECT_TRUE(fleet_.SetLife(NodeId(2), NodeLife::kSilent));
  EXPECT_FALSE(fleet_.SetLife(NodeId(3), NodeLife::kSilent));
  EXPECT_TRUE(fleet_.IsUp(NodeId(3)));
}

TEST(ZoneOracleTest, TheWidestLevelCountsFirst) {
  internal::v1::ClusterState state;
  for (const char* const zone : {"a/x", "a/y", "b/x", "b/x", ""}) {
    auto* const node = state.add_nodes()->mutable_node();
    node->set_node_id(static_cast<uint64_t>(state.nodes_size()));
    node->set_zone(zone);
  }
  const ZoneOracle zones(state);
  EXPECT_THAT(zones.Of(0b000110), ElementsAre(4, 2)) << "nodes 1 and 2";
  EXPECT_THAT(zones.Of(0b011000), ElementsAre(4, 4)) << "nodes 3 and 4";
  EXPECT_THAT(zones.Best(0b000010, 0b011100, 2), ElementsAre(2, 2)) << "node 1 and one of b";
  EXPECT_THAT(zones.Best(0b000010, 0b000100, 3), ElementsAre(4, 2)) << "there are but two";
}

}  // namespace
}  // namespace quorate::fakes
