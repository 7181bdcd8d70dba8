#include "server/cluster/planning/reconciler.h"

#include <algorithm>
#include <set>
#include <string>

#include "gmock/gmock.h"
#include "server/cluster/planning/reconciler_fixture.h"
#include "server/cluster/planning/replacements.h"
#include "server/cluster/state/cluster_state_moves.h"

namespace quorate {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

TEST_F(ReconcilerTest, MetaGroupGrowsWithTheClusterAndOnlyOntoLiveNodes) {
  Begin(2);
  EXPECT_THAT(Step(), IsEmpty());
  state_.Clear();
  Begin(4);
  Sight(2).alive = false;
  Run();
  EXPECT_THAT(MetaNodes(), UnorderedElementsAre(1, 3, 4));
  Sight(2).alive = true;
  EXPECT_THAT(Step(), IsEmpty());
  state_.Clear();
  Begin(6);
  Run();
  EXPECT_THAT(MetaNodes(), UnorderedElementsAre(1, 2, 3, 4, 5));
}

TEST_F(ReconcilerTest, DeadMetaVoterKeepsItsPlaceUntilItIsDrained) {
  Begin(4);
  Run();
  Sight(2).alive = false;
  EXPECT_THAT(Step(), IsEmpty());
  Drain(2);
  Run();
  EXPECT_THAT(MetaNodes(), UnorderedElementsAre(1, 4, 3));
}

TEST_F(ReconcilerTest, DamagedReplicasAreBuiltAnewOnTheirNode) {
  Begin(3, 8);
  Run();
  std::set<uint64_t> damaged;
  for (const PartitionPlacement& placement : Partitions()) {
    damaged.insert(placement.replicas(2).incarnation());
  }
  Sight(3).damaged = damaged;
  const auto steps = Step();
  ASSERT_EQ(steps.size(), kMovesPerNodeMax);
  EXPECT_TRUE(damaged.contains(steps[0].begin_move().leaving(0)));
  EXPECT_THAT(steps[0].begin_move().to_nodes(), ElementsAre(3));
  EXPECT_THAT(Step(), IsEmpty()) << "two at a time";
  Run();
  EXPECT_EQ(HeldBy(3), 8u);
  for (const PartitionPlacement& placement : Partitions()) {
    EXPECT_FALSE(damaged.contains(placement.replicas(2).incarnation()));
    EXPECT_TRUE(placement.replicas(2).joined());
  }
  // The node still speaks of them until it has heard: nothing to do.
  EXPECT_THAT(Step(), IsEmpty());
}

// Only the replica that leaves by the exchange is not copied twice.
TEST_F(ReconcilerTest, ADamagedReplicaDoesNotWaitUntilItsPartitionIsSpreadBetter) {
  for (const char* zone : {"a", "b", "b", "c", "b", "b"}) {
    AddNode(state_.epoch() == 0 ? 1 : state_.next_node_id(), zone);
  }
  AddKeyspace("orders", {{1, 2, 3}, {1, 2, 3}, {1, 5, 6}, {1, 5, 6}});
  Sight(1).damaged = {Partitions()[3].replicas(0).incarnation()};
  Step();
  ASSERT_NE(Rebuilt(Partitions()[3]), nullptr) << "one of zone b is to leave";
  EXPECT_EQ(Rebuilt(Partitions()[3])->node_id(), 1u);
  // Node 4 has enough to do.
  ASSERT_EQ(Partitions()[1].coming_size(), 3);
  ASSERT_EQ(Partitions()[2].coming_size(), 0);
  for (const Replacement& mending : ReplacementsFor(state_, sights_)) {
    if (mending.placement->partition() == 2) {
      const uint64_t leaving = mending.begin.value().leaving(0);
      const bool first = leaving == Partitions()[2].replicas(1).incarnation();
      Sight(first ? 5 : 6).damaged = {leaving};
    }
  }
  Step();
  EXPECT_NE(Rebuilt(Partitions()[2]), nullptr);
}

TEST_F(ReconcilerTest, TheMetaGroupsDamagedVoterIsBuiltAnew) {
  Begin(3);
  Run();
  for (const kv::v1::ReplicaRef& voter : state_.meta_replicas()) {
    if (voter.node_id() == 2) {
      Sight(2).damaged = Sight(2).silent = {voter.incarnation()};
    }
  }
  ASSERT_EQ(Step().size(), 1u);
  Run();
  EXPECT_THAT(MetaNodes(), UnorderedElementsAre(1, 2, 3));
  EXPECT_THAT(Step(), IsEmpty());
}

TEST_F(ReconcilerTest, NothingIsRebuiltWithoutASoundMajority) {
  Begin(3, 1);
  Run();
  const PartitionPlacement placement = Partitions().front();
  const auto damage = [&](int replica) {
    NodeObservation& sight = Sight(placement.replicas(replica).node_id());
    sight.damaged = sight.silent = {placement.replicas(replica).incarnation()};
  };
  damage(2);
  damage(1);
  EXPECT_THAT(Step(), IsEmpty()) << "two of three are damaged";
  Sight(2).damaged.clear();
  Sight(2).silent.clear();
  Sight(2).alive = false;
  EXPECT_THAT(Step(), IsEmpty()) << "one is damaged, one away";
  Sight(2).alive = true;
  Sight(2).reported = false;
  EXPECT_THAT(Step(), IsEmpty()) << "one has just begun, and may find damage too";
  Sight(2).reported = true;
  Sight(3).alive = false;
  EXPECT_THAT(Step(), IsEmpty()) << "the node itself is away";
  Sight(3).alive = true;
  EXPECT_EQ(Step().size(), 1u);
  damage(1);
  EXPECT_THAT(Step(), IsEmpty()) << "one member at a time";
}

// Replicas that miss a value each still vote. They are rebuilt in turn while there is one that
// misses nothing.
TEST_F(ReconcilerTest, ReplicasThatVoteMakeTheMajorityForARebuild) {
  Begin(3, 1);
  Run();
  const PartitionPlacement placement = Partitions().front();
  for (const int damaged : {1, 2}) {
    Sight(placement.replicas(damaged).node_id()).damaged = {
        placement.replicas(damaged).incarnation()};
  }
  Sight(3).silent = Sight(3).damaged;
  ASSERT_EQ(Step().size(), 1u);
  const PartitionPlacement begun = Partitions().front();
  ASSERT_NE(Rebuilt(begun), nullptr);
  EXPECT_EQ(Rebuilt(begun)->node_id(), 3u) << "the silent one first";
  Run();
  EXPECT_GT(Partitions().front().replicas(1).incarnation(), placement.replicas(2).incarnation());
  // Every replica misses something: none can be copied.
  const PartitionPlacement rebuilt = Partitions().front();
  for (const kv::v1::ReplicaRef& replica : rebuilt.replicas()) {
    Sight(replica.node_id()).damaged = {replica.incarnation()};
  }
  EXPECT_THAT(Step(), IsEmpty());
}

TEST_F(ReconcilerTest, ARebuildOnALostNodeGoesElsewhereOnceItIsDrained) {
  Begin(4, 1);
  Run();
  const PartitionPlacement placement = Partitions().front();
  Sight(3).damaged = Sight(3).silent = {placement.replicas(2).incarnation()};
  ASSERT_EQ(Step().size(), 1u);
  const uint64_t built = Partitions().front().coming(2).incarnation();
  Drain(3);
  const auto is_of_partition = [&](const ClusterCommand& step) {
    return step.begin_move().group_id() == placement.group_id();
  };
  auto steps = Step();
  EXPECT_TRUE(std::none_of(steps.begin(), steps.end(), is_of_partition)) << "it gets along";
  Sight(3).alive = false;
  Sight(3).gone = true;
  Sight(3).damaged.clear();
  steps = Step();
  EXPECT_TRUE(std::any_of(steps.begin(), steps.end(), is_of_partition));
  EXPECT_EQ(Partitions().front().replicas(2).incarnation(), built);
  EXPECT_EQ(Partitions().front().coming(2).node_id(), 4u);
  Run();
  EXPECT_EQ(HeldBy(3), 0u);
  EXPECT_EQ(HeldBy(4), 1u);
}

TEST_F(ReconcilerTest, AMetaVotersRebuildOnALostNodeGoesElsewhereOnceItIsDrained) {
  Begin(4);
  Run();
  const kv::v1::ReplicaRef voter = state_.meta_replicas(2);
  Sight(voter.node_id()).damaged = Sight(voter.node_id()).silent = {voter.incarnation()};
  ASSERT_EQ(Step().size(), 1u);
  Sight(voter.node_id()).alive = false;
  Sight(voter.node_id()).gone = true;
  Sight(voter.node_id()).damaged.clear();
  EXPECT_THAT(Step(), IsEmpty()) << "it may come back";
  Drain(voter.node_id());
  ASSERT_EQ(Step().size(), 1u);
  Run();
  EXPECT_EQ(MetaNodes().size(), 3u);
  for (const kv::v1::ReplicaRef& replica : state_.meta_replicas()) {
    EXPECT_NE(replica.node_id(), voter.node_id());
  }
}

TEST_F(ReconcilerTest, AReplicaDamagedBeforeItVotesIsBuiltAnewAgain) {
  Begin(3, 1);
  Run();
  const PartitionPlacement placement = Partitions().front();
  Sight(3).damaged = Sight(3).silent = {placement.replicas(2).incarnation()};
  ASSERT_EQ(Step().size(), 1u);
  const uint64_t built = Partitions().front().coming(2).incarnation();
  EXPECT_THAT(Step(), IsEmpty());
  Sight(3).damaged = Sight(3).silent = {built};
  ASSERT_EQ(Step().size(), 1u);
  EXPECT_GT(Partitions().front().coming(2).incarnation(), built);
  Sight(2).damaged = {placement.replicas(1).incarnation()};
  EXPECT_THAT(Step(), IsEmpty()) << "one member at a time";
}

TEST_F(ReconcilerTest, AMoveWhoseNewReplicaIsDamagedIsTurnedBackOnce) {
  Begin(4, 1);
  Run();
  ClusterCommand move;
  const PartitionPlacement placement = Partitions().front();
  move.mutable_begin_move()->set_group_id(placement.group_id());
  move.mutable_begin_move()->set_placement_epoch(placement.epoch());
  move.mutable_begin_move()->add_leaving(placement.replicas(0).incarnation());
  move.mutable_begin_move()->add_to_nodes(4);
  Apply(move);
  Sight(4).damaged = {Partitions().front().coming(0).incarnation()};
  ASSERT_EQ(Step().size(), 1u);
  EXPECT_EQ(Partitions().front().coming(0).node_id(), 1u);
  EXPECT_THAT(Step(), IsEmpty());
}

// Neither can it go on, nor back to what is lost as well.
TEST_F(ReconcilerTest, AQuorumOwnerThatIsLostWhileItComesGivesWayToAnother) {
  Begin(5, 1);
  state_.mutable_keyspaces(0)->mutable_policy()->set_replication(kv::v1::REPLICATION_QUORUM);
  Step();
  if (state_.meta_coming_size() > 0) {
    Finish(0);
  }
  Sight(5).alive = false;
  Sight(3) = {.gone = true};
  Drain(3);
  ASSERT_EQ(Step().size(), 2u) << "a voter of the meta group goes too";
  ASSERT_EQ(Partitions()[0].coming(2).node_id(), 4u);
  Finish(0);
  Sight(4) = {.gone = true};
  Sight(5).alive = true;
  EXPECT_THAT(Step(), IsEmpty()) << "it may come back";
  Drain(4);
  ASSERT_FALSE(Step().empty());
  EXPECT_EQ(Partitions()[0].coming(2).node_id(), 5u);
  EXPECT_EQ(Partitions()[0].replicas(2).node_id(), 3u) << "that is what the new one fetches from";
}

// The same of a Raft group and of the meta group: its leader would wait for the new one for ever.
TEST_F(ReconcilerTest, AReplicaThatIsLostWhileItComesGivesWayToAnother) {
  Begin(5, 1);
  Sight(5).alive = false;
  Step();
  if (state_.meta_coming_size() > 0) {
    Finish(0);
  }
  Sight(3) = {.gone = true};
  Drain(3);
  Step();
  ASSERT_EQ(Partitions()[0].coming(2).node_id(), 4u);
  ASSERT_EQ(state_.meta_coming(2).node_id(), 4u);
  Sight(4) = {.gone = true};
  Sight(5).alive = true;
  Drain(4);
  Step();
  EXPECT_EQ(Partitions()[0].coming(2).node_id(), 5u);
  EXPECT_EQ(state_.meta_coming(2).node_id(), 5u);
}

// The replica on node 4 may be a voter by now. Without it and node 2 there would be no majority.
TEST_F(ReconcilerTest, AnIncomingReplicaStaysWhileAMajorityMayNeedIt) {
  Begin(5, 1);
  Sight(5).alive = false;
  Drain(3);
  Step();
  ASSERT_EQ(Partitions()[0].coming(2).node_id(), 4u);
  Sight(5).alive = true;
  Sight(4).alive = Sight(2).alive = false;
  Drain(4);
  Step();
  EXPECT_EQ(Partitions()[0].coming(2).node_id(), 4u);
  Sight(2).alive = true;
  Step();
  EXPECT_EQ(Partitions()[0].coming(2).node_id(), 5u);
}

TEST_F(ReconcilerTest, DrainEmptiesTheNodeTwoMovesAtATime) {
  Begin(5, 8);
  Run();
  Drain(2);
  const auto steps = Step();
  size_t moves = 0;
  for (const ClusterCommand& step : steps) {
    moves += step.begin_move().group_id() != 0 ? 1 : 0;
  }
  EXPECT_EQ(moves, kMovesPerNodeMax);
  Run();
  EXPECT_EQ(HeldBy(2), 0u);
  EXPECT_EQ(HeldBy(4) + HeldBy(5), 8u);
  EXPECT_GE(HeldBy(4), 3u);
  EXPECT_GE(HeldBy(5), 3u);
  EXPECT_THAT(MetaNodes(), UnorderedElementsAre(1, 3, 4));
  EXPECT_THAT(Step(), IsEmpty());
}

TEST_F(ReconcilerTest, DrainWaitsWhereTooFewNodesAreLeft) {
  Begin(4, 2);
  Run();
  Sight(4).alive = false;
  Drain(2);
  EXPECT_FALSE(PlanMoves(state_, sights_).ok());
  Run();
  EXPECT_EQ(HeldUp(state_, sights_).size(), 3u) << "a voter of the meta group as well";
  EXPECT_EQ(HeldBy(2), 2u);
  Sight(4).alive = true;
  Run();
  EXPECT_EQ(HeldBy(2), 0u);
}

// From any state in the middle another leader goes on, and does nothing twice.
TEST_F(ReconcilerTest, StepsRepeatedChangeNothing) {
  Begin(4, 4);
  Run();
  Drain(1);
  const auto steps = NextSteps(state_, sights_);
  ASSERT_FALSE(steps.empty());
  for (const ClusterCommand& step : steps) {
    Apply(step);
  }
  const std::string after = state_.SerializeAsString();
  for (const ClusterCommand& step : steps) {
    Apply(step);
  }
  EXPECT_EQ(state_.SerializeAsString(), after);
}

TEST_F(ReconcilerTest, MoveToNodeThatIsGoneIsTurnedBackAndPlannedAnew) {
  Begin(5, 1);
  Run();
  Drain(3);
  const auto steps = Step();
  const auto move = std::find_if(steps.begin(), steps.end(), [](const ClusterCommand& step) {
    return step.begin_move().group_id() != 0;
  });
  ASSERT_NE(move, steps.end());
  const uint64_t to = move->begin_move().to_nodes(0);
  Sight(to) = {.alive = false, .gone = true};
  Run();
  EXPECT_EQ(HeldBy(3), 0u);
  EXPECT_EQ(HeldBy(to), 0u);
}

TEST_F(ReconcilerTest, MoveOntoDrainedNodeIsTurnedBackOnce) {
  Begin(4, 1);
  Run();
  ClusterCommand begin;
  begin.mutable_begin_move()->set_group_id(1);
  begin.mutable_begin_move()->add_leaving(Partitions()[0].replicas(0).incarnation());
  begin.mutable_begin_move()->add_to_nodes(4);
  begin.mutable_begin_move()->set_placement_epoch(Partitions()[0].epoch());
  Apply(begin);
  EXPECT_THAT(Step(), IsEmpty());
  Drain(4);
  Run();
  EXPECT_EQ(HeldBy(1), 1u);
  EXPECT_EQ(HeldBy(4), 0u);
}

TEST_F(ReconcilerTest, RecoveredPartitionGetsTheReplicasItLacks) {
  Begin(5, 4);
  Run();
  const uint64_t group = Recover(1, 2);
  Sight(1).alive = false;
  Sight(2).alive = false;
  const auto steps = Step();
  ASSERT_EQ(steps.size(), 1u);
  EXPECT_EQ(steps[0].begin_move().group_id(), group);
  EXPECT_THAT(steps[0].begin_move().to_nodes(), UnorderedElementsAre(4, 5)) << "both at once";
  EXPECT_THAT(steps[0].begin_move().leaving(), IsEmpty());
  EXPECT_THAT(NextSteps(state_, sights_), IsEmpty()) << "it is under way";
  Finish(group);
  EXPECT_THAT(NextSteps(state_, sights_), IsEmpty());
  EXPECT_EQ(Partitions()[1].replicas_size(), 3);
}

// It can neither go on nor back without the only one that votes.
TEST_F(ReconcilerTest, AMoveThatOnlyAddsIsNotTurnedToAndFro) {
  Begin(5, 1);
  Run();
  Recover(0, 0);
  ASSERT_EQ(Step().size(), 1u);
  const NodeId survivor(Partitions()[0].replicas(0).node_id());
  ASSERT_EQ(Partitions()[0].coming_size(), 3);
  Lose(survivor.value());
  Drain(Partitions()[0].coming(1).node_id());
  const uint64_t epoch = Partitions()[0].epoch();
  for (int look = 0; look < 4; ++look) {
    Step();
  }
  EXPECT_EQ(Partitions()[0].epoch(), epoch);
}

// Who has copied it does not vote yet, and would have the only copy besides the survivor's.
TEST_F(ReconcilerTest, AMoveThatOnlyAddsIsTurnedBackOnlyWhereAnotherCouldBegin) {
  Begin(3, 1);
  Run();
  Recover(0, 0);
  ASSERT_EQ(Step().size(), 1u);
  Drain(3);
  Step();
  EXPECT_EQ(Partitions()[0].coming_size(), 3) << "it can be through before node 3 leaves";
  Lose(3);
  Step();
  EXPECT_EQ(Partitions()[0].coming_size(), 3);
  AddNode(4);
  Run();
  EXPECT_EQ(Partitions()[0].replicas_size(), 3);
  EXPECT_EQ(HeldBy(4), 1u);
}

TEST_F(ReconcilerTest, RecoveredPartitionWaitsForEnoughNodes) {
  Begin(3, 1);
  Run();
  Recover(0, 0);
  Sight(2).alive = false;
  EXPECT_THAT(NextSteps(state_, sights_), IsEmpty());
  Sight(2).alive = true;
  // Nor before it is known that there is something to copy.
  Sight(1).reported = false;
  EXPECT_THAT(NextSteps(state_, sights_), IsEmpty());
  Sight(1).reported = true;
  Sight(1).damaged = {Partitions()[0].replicas(0).incarnation()};
  EXPECT_THAT(NextSteps(state_, sights_), IsEmpty());
  Sight(1).damaged.clear();
  Run();
  EXPECT_EQ(Partitions()[0].replicas_size(), 3);
}

}  // namespace
}  // namespace quorate
