// What the cluster state accepts for keyspaces that name regions, and what the reconciler plans.
#include "gmock/gmock.h"
#include "proto/feature_level.h"
#include "server/cluster/planning/early_purge.h"
#include "server/cluster/planning/reconciler_fixture.h"
#include "server/cluster/state/keyspace_policy.h"

namespace quorate {
namespace {

using kv::v1::KeyspacePolicy;
using testing::HasSubstr;
using Counts = std::vector<std::pair<std::string, uint32_t>>;

RegionCounts CountsOf(const Counts& counts) {
  RegionCounts regions;
  for (const auto& [name, replicas] : counts) {
    regions.Add()->set_name(name);
    regions.rbegin()->set_replicas(replicas);
  }
  return regions;
}

TEST(RegionalPolicyTest, ContradictionsAreRefused) {
  const auto refusal = [](const Counts& regions, const Counts& readers,
                          kv::v1::QuorumSize size = {}, bool atomic = false) {
    KeyspacePolicy policy;
    *policy.mutable_regions() = CountsOf(regions);
    *policy.mutable_read_replicas() = CountsOf(readers);
    policy.set_replication(size == 0 ? kv::v1::REPLICATION_RAFT : kv::v1::REPLICATION_QUORUM);
    policy.set_read_quorum(size);
    policy.set_write_quorum(size);
    policy.set_atomic(atomic);
    return std::string(CompleteRequestedPolicy(policy, kFeatureLevelKnown).status().message());
  };
  constexpr auto kLocal = kv::v1::QUORUM_SIZE_LOCAL;
  EXPECT_EQ(refusal({{"eu", 3}}, {{"us", 2}}), "");
  EXPECT_EQ(refusal({{"eu", 5}, {"us", 5}, {"ap", 5}}, {}, kLocal), "");
  EXPECT_THAT(refusal({{"eu", 2}, {"us", 2}}, {}), HasSubstr("1, 3, 5 or 7"));
  EXPECT_THAT(refusal({{"eu", 2}, {"eu", 1}}, {}), HasSubstr("once"));
  EXPECT_THAT(refusal({{"eu/a", 3}}, {}), HasSubstr("first level of a zone"));
  EXPECT_THAT(refusal({{"eu", 3}}, {{"eu", 1}}), HasSubstr("other regions than the voters"));
  EXPECT_THAT(refusal({{"eu", 1}}, {{"us", 1}}), HasSubstr("at least three replicas"));
  EXPECT_THAT(refusal({{"eu", 3}, {"us", 1}}, {}, kLocal), HasSubstr("two replicas in each"));
  EXPECT_THAT(refusal({{"eu", 3}}, {}, kLocal, true), HasSubstr("neither atomic nor sloppy"));
  EXPECT_THAT(refusal({{"eu", 8}, {"us", 8}}, {}, kLocal), HasSubstr("at most 15"));
  EXPECT_NE(refusal({{"eu", 5}, {"us", 4}}, {}, kv::v1::QUORUM_SIZE_QUORUM), "");
}

// Nodes 1 to 4 are in eu, and 5 to 7 in us. The keyspace begins on 1 to 3.
class RegionalReconcilerTest : public ReconcilerTest {
 protected:
  RegionalReconcilerTest() {
    for (uint64_t id = 1; id <= 7; ++id) {
      AddNode(id, fmt::format("{}/{}", id <= 4 ? "eu" : "us", id));
    }
    AddKeyspace("orders", {{1, 2, 3}});
    Place({{"eu", 3}}, {{"us", 1}});
  }

  void Place(const Counts& regions, const Counts& readers) {
    Alter(regions, readers);
    Run();
  }
  void Alter(const Counts& regions, const Counts& readers) {
    ClusterCommand command;
    auto& resize = *command.mutable_resize_keyspace();
    resize.set_keyspace_id(state_.keyspaces(0).keyspace_id());
    resize.set_policy_epoch(state_.keyspaces(0).policy_epoch());
    *resize.mutable_regions()->mutable_regions()->mutable_regions() = CountsOf(regions);
    *resize.mutable_regions()->mutable_read_replicas()->mutable_regions() = CountsOf(readers);
    Apply(command);
  }
  absl::Status RestartEmptyOn(uint64_t node) {
    ClusterCommand command;
    command.mutable_recover_partition()->set_group_id(Partitions()[0].group_id());
    command.mutable_recover_partition()->set_placement_epoch(Partitions()[0].epoch());
    command.mutable_recover_partition()->set_empty_on_node(node);
    return ApplyClusterCommand(&state_, command);
  }
  [[nodiscard]] kv::v1::ReplicaRef Reader() const { return Partitions()[0].read_replicas().at(0); }
};

TEST_F(RegionalReconcilerTest, ADrainedReadReplicaStaysUntilItsSuccessorIsFilled) {
  const uint64_t drained = Reader().node_id();
  Drain(drained);
  Run();
  ASSERT_EQ(Partitions()[0].read_replicas_size(), 2);
  const kv::v1::ReplicaRef successor = Partitions()[0].read_replicas(1);
  Sight(successor.node_id()).filled.insert(successor.incarnation());
  Run();
  EXPECT_EQ(Reader().incarnation(), successor.incarnation());
}

TEST_F(RegionalReconcilerTest, AReadReplicaStaysUntilThatOfItsNewRegionIsFilled) {
  AddNode(8, "ap/8");
  Sight(Reader().node_id()).filled.insert(Reader().incarnation());
  Place({{"eu", 3}}, {{"ap", 1}});
  ASSERT_EQ(Partitions()[0].read_replicas_size(), 2);
  Sight(8).filled.insert(Partitions()[0].read_replicas(1).incarnation());
  Run();
  EXPECT_EQ(Reader().node_id(), 8U);
}

TEST_F(RegionalReconcilerTest, AReadReplicaStaysWhileItsNewRegionIsCutOff) {
  AddNode(8, "ap/8");
  const kv::v1::ReplicaRef old = Reader();
  const auto stays_through_a_cut = [&] {
    for (const bool gone : {false, true}) {
      Sight(8) = {.gone = gone};
      Step();
      ASSERT_THAT(Partitions()[0].read_replicas(), testing::Not(testing::IsEmpty()));
      ASSERT_EQ(Reader().incarnation(), old.incarnation());
    }
    Sight(8) = {.alive = true, .reported = true};
  };
  Alter({{"eu", 2}, {"ap", 1}}, {});
  ASSERT_NO_FATAL_FAILURE(stays_through_a_cut());
  Alter({{"eu", 3}}, {{"ap", 1}});
  ASSERT_NO_FATAL_FAILURE(stays_through_a_cut());
  Run();
  ASSERT_EQ(Partitions()[0].read_replicas_size(), 2);
  ASSERT_NO_FATAL_FAILURE(stays_through_a_cut());  // in the middle of the copy

  Sight(old.node_id()) = {};  // nor does a short silence of its own drop it
  Step();
  ASSERT_EQ(Partitions()[0].read_replicas_size(), 2);
  Sight(8).filled.insert(Partitions()[0].read_replicas(1).incarnation());
  Run();
  EXPECT_EQ(Reader().node_id(), 8U);
}

TEST_F(RegionalReconcilerTest, AReadReplicaStaysUntilAVoterNeedsItsNode) {
  Sight(Reader().node_id()).filled.insert(Reader().incarnation());
  Alter({{"us", 3}}, {});
  for (int move = 0; move < 2; ++move) {
    Step();
    Step();
    const NodeObservations all_alive = sights_;
    for (uint64_t node = 5; node <= 7; ++node) {
      Sight(node).alive = node == Reader().node_id();
    }
    Step();
    sights_ = all_alive;
    ASSERT_EQ(Partitions()[0].read_replicas_size(), 1);
    Finish(Partitions()[0].group_id());
  }
  Run();
  EXPECT_THAT(Partitions()[0].replicas(),
              testing::Each(testing::Property(&kv::v1::ReplicaRef::node_id, testing::Ge(5U))));
}

TEST_F(RegionalReconcilerTest, AnIncomingReplicaIsRebuiltAlthoughItsRegionIsNoLongerNamed) {
  Lose(3);
  Drain(3);
  Step();
  const auto incoming = [this] {
    return ReplicaOn(NodeId(4), Partitions()[0].coming())->incarnation();
  };
  const uint64_t damaged = incoming();
  Alter({{"us", 3}}, {});
  Sight(4).damaged.insert(damaged);
  Step();
  EXPECT_NE(incoming(), damaged);
}

TEST_F(RegionalReconcilerTest, FormerPartitionsAreKeptWhileTheirNewRegionCanTakeADrainedReplica) {
  Alter({{"us", 3}}, {});
  ClusterCommand command;
  command.mutable_drop_keyspace()->set_name("orders");
  command.mutable_drop_keyspace()->set_keyspace_id(1);
  command.mutable_drop_keyspace()->set_keep_ms(1000);
  Apply(command);
  Drain(3);
  Drain(4);
  state_.mutable_keyspaces(0)->set_copy_of(7);
  const ClusterView view(state_, NodeId(1));
  EXPECT_FALSE(NextEarlyPurge(view, sights_));
}

TEST_F(RegionalReconcilerTest, NoReadReplicaIsDroppedWhileItMayBeTheLastCopy) {
  Lose(1);
  Lose(2);
  Place({{"eu", 3}}, {});
  EXPECT_EQ(Partitions()[0].read_replicas_size(), 1);
  Sight(1) = Sight(2) = {.alive = true, .reported = true};
  Run();
  EXPECT_EQ(Partitions()[0].read_replicas_size(), 0);
}

TEST_F(RegionalReconcilerTest, AnEmptyRestartNeedsTheReadReplicasGivenUpAndStaysInTheRegions) {
  for (const uint64_t node : {1U, 2U, 3U}) {
    Lose(node);
    Drain(node, /*remove=*/true);
  }
  EXPECT_THAT(RestartEmptyOn(4).message(), HasSubstr("cannot restart empty"));
  const uint64_t reader = Reader().node_id();
  Drain(reader);
  EXPECT_THAT(RestartEmptyOn(reader == 7 ? 6 : 7).message(), HasSubstr("outside"));
  EXPECT_EQ(RestartEmptyOn(4), absl::OkStatus());
}

}  // namespace
}  // namespace quorate
