// What cannot be mended waits by itself, is told, and is in nobody's way.
#include <set>

#include "gmock/gmock.h"
#include "server/cluster/planning/reconciler_fixture.h"

namespace quorate {
namespace {

using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::Field;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::UnorderedElementsAre;

class ReconcilerWaitsTest : public ReconcilerTest {
 protected:
  void MakeQuorum(int keyspace, kv::v1::QuorumSize write_quorum) {
    kv::v1::KeyspacePolicy* policy = state_.mutable_keyspaces(keyspace)->mutable_policy();
    policy->set_replication(kv::v1::REPLICATION_QUORUM);
    policy->set_write_quorum(write_quorum);
  }
  // Of the partitions of one keyspace.
  size_t HeldIn(const char* keyspace, uint64_t node_id) {
    size_t held = 0;
    for (const PartitionPlacement& placement : FindKeyspace(state_, keyspace)->partitions()) {
      held += ReplicaOn(NodeId(node_id), placement.replicas()) == nullptr ? 0 : 1;
    }
    return held;
  }
  // Partitions that are being moved.
  size_t Open() {
    size_t open = 0;
    for (const PartitionPlacement& placement : Partitions()) {
      open += placement.coming_size() > 0 ? 1 : 0;
    }
    return open;
  }
  // Partitions with two replicas in one zone.
  size_t BadlySpread() {
    size_t bad = 0;
    for (const PartitionPlacement& placement : Partitions()) {
      std::set<std::string> zones;
      for (const kv::v1::ReplicaRef& replica : placement.replicas()) {
        zones.insert(FindNode(state_, NodeId(replica.node_id()))->node().zone());
      }
      bad += static_cast<int>(zones.size()) < placement.replicas_size() ? 1 : 0;
    }
    return bad;
  }
};

TEST_F(ReconcilerWaitsTest, PartitionsWhoseOnlyReplicaIsLostHoldUpNoOther) {
  Begin(5);
  AddKeyspace("scratch", {{5}, {5}, {5}, {5}});
  AddKeyspace("orders", {{3, 4, 5}, {3, 4, 5}, {1, 2, 5}, {1, 4, 5}});
  Run();
  Lose(5);
  Drain(5);
  Run();
  EXPECT_EQ(HeldIn("scratch", 5), 4u);
  EXPECT_EQ(HeldIn("orders", 5), 0u);
  EXPECT_THAT(HeldUp(state_, sights_),
              AllOf(SizeIs(4), Each(Field(&BlockedPartition::keyspace, "scratch")),
                    Each(Field(&BlockedPartition::why, HasSubstr("no majority without node 5")))));
  Drain(5, /*remove=*/true);
  EXPECT_THAT(HeldUp(state_, sights_),
              Each(Field(&BlockedPartition::why, HasSubstr("what they held is lost"))));
}

// The lost owner may have been the only one to take a write, so the new one would wait for it for
// ever. Once the node is given up it does not.
TEST_F(ReconcilerWaitsTest, AnOwnerThatMayHaveWritesAloneIsWaitedForInNobodysWay) {
  Begin(5);
  AddKeyspace("carts", {{3, 4, 5}, {3, 4, 5}, {3, 4, 5}, {3, 4, 5}});
  AddKeyspace("orders", {{3, 4, 5}, {3, 4, 5}, {3, 4, 5}, {3, 4, 5}});
  MakeQuorum(0, static_cast<kv::v1::QuorumSize>(1));
  Run();
  Lose(5);
  Drain(5);
  Run();
  EXPECT_EQ(HeldIn("carts", 5), 4u);
  EXPECT_EQ(HeldIn("orders", 5), 0u);
  EXPECT_THAT(HeldUp(state_, sights_),
              Each(Field(&BlockedPartition::why, HasSubstr("may be on node 5 alone"))));
  Drain(5, /*remove=*/true);
  Run();
  EXPECT_EQ(HeldIn("carts", 5), 0u);
  EXPECT_THAT(HeldUp(state_, sights_), IsEmpty());
}

TEST_F(ReconcilerWaitsTest, AKeyspaceThatIsTooWideHoldsUpNoOther) {
  Begin(5);
  AddKeyspace("settings", {{1, 2, 3, 4, 5}});
  AddKeyspace("orders", {{3, 4, 5}, {1, 2, 5}});
  Run();
  Lose(5);
  Drain(5, /*remove=*/true);
  Run();
  EXPECT_EQ(HeldIn("settings", 5), 1u);
  EXPECT_EQ(HeldIn("orders", 5), 0u);
  EXPECT_THAT(HeldUp(state_, sights_), ElementsAre(Field(&BlockedPartition::keyspace, "settings")));
}

TEST_F(ReconcilerWaitsTest, MovesThatCannotGoOnCountForNoNodesShare) {
  Begin(4);
  AddKeyspace("orders", {{1, 2, 3}, {1, 2, 3}, {1, 2, 3}, {1, 2, 3}});
  Run();
  Drain(3);
  Step();
  Finish(0);
  ASSERT_EQ(Open(), kMovesPerNodeMax);
  // Where they go is lost, and so is where they come from: they can neither end nor be cancelled.
  Lose(4);
  Lose(3);
  AddNode(5);
  Step();
  EXPECT_EQ(Open(), 2 * kMovesPerNodeMax);
  EXPECT_THAT(
      HeldUp(state_, sights_),
      AllOf(SizeIs(2), Each(Field(&BlockedPartition::why, HasSubstr("is moving to node 4")))));
}

TEST_F(ReconcilerWaitsTest, MovesThatCannotGoOnKeepNoLiveNodeBusy) {
  Begin(7);
  AddKeyspace("orders", {{1, 2, 3}, {1, 2, 3}, {3, 4, 5}, {3, 4, 5}});
  Run();
  Drain(3);
  Step();
  Finish(0);
  ASSERT_EQ(Open(), kMovesPerNodeMax);
  // Those have no majority any more.
  Lose(1);
  Lose(2);
  Step();
  EXPECT_EQ(Open(), 2 * kMovesPerNodeMax);
}

// It gives nothing, so only those who take replicas bound how many are made at once.
TEST_F(ReconcilerWaitsTest, ReplicasOfALostNodeAreMadeAnewByAllAtOnce) {
  Begin(10);
  AddKeyspace("orders", {{1, 2, 10},
                         {3, 4, 10},
                         {5, 6, 10},
                         {7, 8, 10},
                         {1, 3, 10},
                         {2, 4, 10},
                         {5, 7, 10},
                         {6, 8, 10}});
  Run();
  Lose(10);
  Drain(10);
  Step();
  EXPECT_GT(Open(), 2 * kMovesPerNodeMax);
}

TEST_F(ReconcilerWaitsTest, APartitionWithoutAMajorityHoldsUpNoOther) {
  Begin(7);
  AddKeyspace("orders", {{1, 6, 7}, {2, 6, 7}, {1, 2, 7}, {3, 4, 6}});
  Run();
  Lose(6);
  Lose(7);
  Drain(6);
  Drain(7);
  Run();
  EXPECT_EQ(HeldBy(6), 2u);
  EXPECT_EQ(HeldBy(7), 2u);
  EXPECT_THAT(HeldUp(state_, sights_),
              UnorderedElementsAre(Field(&BlockedPartition::partition, 0),
                                   Field(&BlockedPartition::partition, 1)));
}

// Of a whole plan only the moves off the drained node would be carried out: the others count on
// what comes back in seconds.
TEST_F(ReconcilerWaitsTest, ADrainWhileAnotherNodeRestartsKeepsTheZonesApart) {
  for (uint64_t id = 1; id <= 6; ++id) {
    AddNode(id, fmt::format("z{}", id % 3));
  }
  AddKeyspace(
      "orders",
      {{1, 2, 3}, {4, 5, 6}, {1, 5, 3}, {4, 2, 3}, {1, 2, 6}, {4, 5, 3}, {1, 5, 6}, {4, 2, 6}});
  Run();
  Sight(2) = {};
  Drain(3);
  Run();
  EXPECT_EQ(HeldBy(3), 0u);
  EXPECT_EQ(BadlySpread(), 0u);
}

TEST_F(ReconcilerWaitsTest, ANodeThatRestartsIsWaitedForUntilItIsGone) {
  for (const char* zone : {"a", "b", "c", "c", "a"}) {
    AddNode(state_.epoch() == 0 ? 1 : state_.next_node_id(), zone);
  }
  AddKeyspace("orders", {{1, 2, 3}});
  Run();
  Sight(4) = {};
  Drain(3);
  Run();
  EXPECT_EQ(HeldBy(3), 1u) << "only node 4 is in the zone of node 3";
  EXPECT_THAT(HeldUp(state_, sights_), SizeIs(1));
  Lose(4);
  Run();
  EXPECT_EQ(HeldBy(5), 1u);
  Sight(4) = {.alive = true, .reported = true};
  Run();
  EXPECT_EQ(HeldBy(4), 1u) << "what was badly spread for want of a node is spread better later";
  EXPECT_EQ(BadlySpread(), 0u);
}

TEST_F(ReconcilerWaitsTest, AVoterOfTheMetaGroupStaysUntilItsSuccessorLives) {
  Begin(4);
  Run();
  Sight(4) = {};
  Drain(3);
  Run();
  EXPECT_THAT(MetaNodes(), UnorderedElementsAre(1, 2, 3));
  EXPECT_THAT(HeldUp(state_, sights_), ElementsAre(Field(&BlockedPartition::keyspace, "")));
  Sight(4) = {.alive = true, .reported = true};
  Run();
  EXPECT_THAT(MetaNodes(), UnorderedElementsAre(1, 2, 4));
}

TEST_F(ReconcilerWaitsTest, TwoLostVotersOfTheMetaGroupAreReplacedOneByOne) {
  Begin(8);
  Run();
  for (const uint64_t node : {4, 5}) {
    Lose(node);
    Drain(node);
  }
  Step();
  ASSERT_THAT(state_.meta_coming(), SizeIs(5));
  Lose(6);  // which was to come first
  EXPECT_THAT(Step(), IsEmpty()) << "it may come back";
  Drain(6);
  Run();
  EXPECT_THAT(MetaNodes(), UnorderedElementsAre(1, 2, 3, 7, 8));
}

// Two nodes are left, and the one whose vote was to move is lost with the one that it was to go to.
TEST_F(ReconcilerWaitsTest, TheMetaGroupShrinksWhereNobodyIsLeftToCome) {
  Begin(4);
  Run();
  Lose(3);
  Drain(3);
  Step();
  Lose(4);
  Drain(4);
  Run();
  EXPECT_THAT(MetaNodes(), ElementsAre(1));
}

TEST_F(ReconcilerWaitsTest, ADamagedReplicaThatCannotBeBuiltAnewIsTold) {
  Begin(3);
  AddKeyspace("carts", {{1, 2, 3}});
  MakeQuorum(0, static_cast<kv::v1::QuorumSize>(1));
  Run();
  Sight(3).damaged = Sight(3).silent = {Partitions()[0].replicas(2).incarnation()};
  EXPECT_THAT(Step(), IsEmpty()) << "it may have writes that the others have not";
  EXPECT_THAT(HeldUp(state_, sights_),
              ElementsAre(Field(&BlockedPartition::why, HasSubstr("on node 3 is damaged"))));
  MakeQuorum(0, kv::v1::QUORUM_SIZE_QUORUM);
  EXPECT_THAT(Step(), SizeIs(1));
}

}  // namespace
}  // namespace quorate
