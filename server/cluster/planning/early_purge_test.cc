#include "server/cluster/planning/early_purge.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "server/cluster/planning/reconciler_fixture.h"

namespace quorate {
namespace {

class EarlyPurgeTest : public ReconcilerTest {
 protected:
  static constexpr uint64_t kGigabyte = uint64_t{1} << 30;

  EarlyPurgeTest() {
    Begin(/*nodes=*/5, /*partitions=*/1);
    ClusterCommand drop;
    drop.mutable_drop_keyspace()->set_name("orders");
    drop.mutable_drop_keyspace()->set_keyspace_id(1);
    drop.mutable_drop_keyspace()->set_keep_ms(1000);
    Apply(drop);
    state_.mutable_keyspaces(0)->set_copy_of(7);  // which makes them former partitions
  }

  // Node 1 has a disk of 100 GB.
  void SetSizes(uint64_t free_gigabytes, uint64_t kept_gigabytes) {
    Sight(1).disk = {.total_bytes = 100 * kGigabyte, .free_bytes = free_gigabytes * kGigabyte};
    Sight(1).sizes = std::make_shared<ReplicaBytes>(ReplicaBytes{
        {state_.keyspaces(0).partitions(0).replicas(0).incarnation(), kept_gigabytes * kGigabyte}});
  }
  std::string Why() {
    const ClusterView view(state_, NodeId(1));
    const EarlyPurge purge = NextEarlyPurge(view, sights_).value_or(EarlyPurge());
    return purge.why + (purge.rests_on_silence ? ", if they stay away" : "");
  }
};

TEST_F(EarlyPurgeTest, OnlyForAFullDiskThatWouldGain) {
  SetSizes(/*free_gigabytes=*/25, /*kept_gigabytes=*/50);
  EXPECT_EQ(Why(), "");
  SetSizes(/*free_gigabytes=*/15, /*kept_gigabytes=*/1);
  EXPECT_EQ(Why(), "");
  SetSizes(/*free_gigabytes=*/15, /*kept_gigabytes=*/2);
  EXPECT_EQ(Why(), "node 1 needs the disk space");
}

TEST_F(EarlyPurgeTest, NotForAFewBytesNorForAStoreThatHasFailed) {
  SetSizes(/*free_gigabytes=*/0, /*kept_gigabytes=*/1);
  EXPECT_EQ(Why(), "node 1 needs the disk space");
  Sight(1).disk.failed = true;
  EXPECT_EQ(Why(), "");
  Sight(1).disk = {.total_bytes = 1000 * kGigabyte};
  EXPECT_EQ(Why(), "");
}

TEST_F(EarlyPurgeTest, NotForTheFullDiskOfADeadNode) {
  SetSizes(/*free_gigabytes=*/15, /*kept_gigabytes=*/2);
  Sight(1).alive = false;
  EXPECT_EQ(Why(), "");
}

TEST_F(EarlyPurgeTest, NotForReplicasThatLackANodeRatherThanSpace) {
  SetSizes(/*free_gigabytes=*/25, /*kept_gigabytes=*/50);
  for (const uint64_t node : {3, 4, 5}) {
    Drain(node, /*remove=*/true);
  }
  EXPECT_EQ(Why(), "");
}

TEST_F(EarlyPurgeTest, ForADrainThatLacksSpace) {
  SetSizes(/*free_gigabytes=*/25, /*kept_gigabytes=*/50);
  Drain(3);
  EXPECT_EQ(Why(), "");
  Sight(4).disk = Sight(5).disk = Sight(1).disk;
  EXPECT_EQ(Why(), "node 1 needs the disk space");
}

TEST_F(EarlyPurgeTest, FormerPartitionsThatHaveLostAMajority) {
  Drain(2, /*remove=*/true);
  EXPECT_EQ(Why(), "");
  Drain(3, /*remove=*/true);
  EXPECT_EQ(Why(), "partition 0 has lost too many replicas");
}

TEST_F(EarlyPurgeTest, NeverADroppedKeyspace) {
  state_.mutable_keyspaces(0)->clear_copy_of();
  SetSizes(/*free_gigabytes=*/0, /*kept_gigabytes=*/50);
  EXPECT_EQ(Why(), "") << "for a full disk";
  for (const uint64_t node : {3, 4, 5}) {
    Drain(node);
  }
  EXPECT_EQ(Why(), "") << "for a drain";
  Sight(1) = Sight(2) = Sight(3) = {.gone = true, .replaced = true};
  EXPECT_EQ(Why(), "") << "while its nodes may return";
}

TEST_F(EarlyPurgeTest, ForTheDrainOfADeadNodeUnlessANewNodeIsNeededAnyway) {
  Lose(3);
  Drain(3);
  Drain(4);
  Drain(5);
  EXPECT_EQ(Why(), "no node can take its replica from node 3");
  state_.add_keyspaces()->mutable_policy()->set_replicas(3);
  EXPECT_EQ(Why(), "");
}

TEST_F(EarlyPurgeTest, WhenItHoldsUpTheReplacementOfDeadNodes) {
  Lose(2);
  Lose(3);
  EXPECT_EQ(Why(), "");
  Sight(2).replaced = true;
  EXPECT_EQ(Why(), "");
  Drain(3);
  EXPECT_EQ(Why(), "partition 0 has lost too many replicas, if they stay away");
  Sight(3) = {.alive = true};
  EXPECT_EQ(Why(), "");
}

TEST_F(EarlyPurgeTest, ForADrainWhoseOnlyDestinationsWereReplaced) {
  Drain(3);
  Sight(4) = {.gone = true, .replaced = true};
  EXPECT_EQ(Why(), "");
  Sight(5) = Sight(4);
  EXPECT_EQ(Why(), "no node can take its replica from node 3, if they stay away");
}

}  // namespace

}  // namespace quorate
