#include "server/cluster/readiness.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>

#include "common/testing/manual_loops.h"
#include "server/cluster/peers/peer_routes.h"
#include "server/cluster/state/cluster_view.h"
#include "tests/fakes/fake_replica_host.h"

namespace quorate {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;

// A node with three partitions.
class ReadinessTest : public ::testing::Test {
 protected:
  ReadinessTest() {
    internal::v1::ClusterState state;
    state.set_epoch(3);
    state.add_nodes()->mutable_node()->set_node_id(1);
    state.add_nodes()->mutable_node()->set_node_id(2);
    kv::v1::Keyspace* keyspace = state.add_keyspaces();
    keyspace->set_keyspace_id(5);
    keyspace->set_name("orders");
    for (uint32_t i = 0; i < 3; ++i) {
      kv::v1::PartitionPlacement* placement = keyspace->add_partitions();
      placement->set_partition(i);
      placement->set_group_id(10 + i);
      auto* replica = placement->add_replicas();
      replica->set_node_id(1);
      replica->set_incarnation(20 + i);
    }
    view_.Set(std::make_shared<const ClusterView>(state, NodeId(1)));
    SetLeaders(1, 1, 1);
  }

  void SetLeaders(uint64_t first, uint64_t second, uint64_t third) {
    host_.leaders.clear();
    host_.figures.replicas.clear();
    uint64_t group = 10;
    for (const uint64_t leader : {first, second, third}) {
      host_.leaders[GroupId(group)] = NodeId(leader);
      host_.figures.replicas.push_back({.group = GroupId(group++), .leader_node = NodeId(leader)});
    }
  }
  // What the node says after asking again and again for so long.
  NodeReadiness After(seconds time) {
    NodeReadiness readiness;
    for (; time > seconds(0); time -= seconds(1)) {
      readiness = readiness_.Get();
      clock_.RunFor(seconds(1));
    }
    return readiness_.Get();
  }

  ManualScheduler clock_;
  fakes::FakeReplicaHost host_{NodeId(1)};
  PublishedView view_;
  Readiness readiness_{{.clock = &clock_, .host = &host_, .view = &view_}};
};

TEST_F(ReadinessTest, WaitsForEveryLeaderOnce) {
  SetLeaders(2, 0, 2);
  EXPECT_THAT(readiness_.Get().Reason(), HasSubstr("1 of 3 replicas"));
  SetLeaders(1, 1, 1);
  EXPECT_TRUE(readiness_.Get().ready());
  SetLeaders(2, 0, 2);
  EXPECT_TRUE(After(seconds(60)).ready()) << "one partition without a leader says so itself";
}

// Node 2 leads the partitions, and has applied entry 7 of each.
class ReadinessCatchUpTest : public ReadinessTest {
 protected:
  ReadinessCatchUpTest() {
    SetLeaders(2, 2, 2);
    readiness_.Start(&loop_,
                     [this](NodeId leader, GroupId, MonotonicTime, Callback<uint64_t> done) {
                       EXPECT_EQ(leader, NodeId(2));
                       done(leaders_index_);
                     });
  }
  void Apply(uint64_t index) {
    for (ReplicaStats& replica : host_.figures.replicas) {
      replica.applied_index = index;
    }
  }

  ManualLoop loop_{&clock_};
  absl::StatusOr<uint64_t> leaders_index_{7};
};

TEST_F(ReadinessCatchUpTest, WaitsForEveryVoterOnce) {
  Apply(7);
  host_.figures.replicas[0].applied_index = 6;
  host_.figures.replicas[1].returning = true;
  EXPECT_THAT(After(seconds(5)).Reason(), HasSubstr("2 of the replicas here have not caught up"));
  Apply(7);
  host_.figures.replicas[1].returning = false;
  EXPECT_TRUE(After(seconds(1)).ready());
  leaders_index_ = 100;
  EXPECT_TRUE(After(seconds(60)).ready()) << "later lag does not count";
}

TEST_F(ReadinessCatchUpTest, VoterMayTrailItsLeaderByASecond) {
  const auto trail_by = [this](uint64_t tenths) {
    for (int step = 0; step < 100; ++step) {
      leaders_index_ = *leaders_index_ + 1;
      Apply(*leaders_index_ - tenths);
      clock_.RunFor(std::chrono::milliseconds(100));
    }
    return readiness_.Get();
  };
  leaders_index_ = 100;
  EXPECT_FALSE(trail_by(20).ready());
  EXPECT_TRUE(trail_by(5).ready());
}

TEST_F(ReadinessCatchUpTest, AsksAgainUntilTheLeaderAnswers) {
  Apply(7);
  leaders_index_ = absl::UnavailableError("it cannot confirm that it is the leader");
  EXPECT_FALSE(After(seconds(5)).ready());
  leaders_index_ = 7;
  EXPECT_TRUE(After(seconds(1)).ready());
}

TEST_F(ReadinessCatchUpTest, IncomingReplicasDoNotCount) {
  internal::v1::ClusterState state = view_.Get()->state();
  for (auto& placement : *state.mutable_keyspaces(0)->mutable_partitions()) {
    *placement.mutable_coming() = placement.replicas();
    placement.mutable_replicas(0)->set_node_id(2);
    placement.mutable_replicas(0)->set_incarnation(30 + placement.partition());
  }
  view_.Set(std::make_shared<const ClusterView>(state, NodeId(1)));
  EXPECT_TRUE(readiness_.Get().ready());
}

TEST_F(ReadinessTest, NodeThatNoPeerHearsHasLostContact) {
  PeerRoutes routes(&clock_, seconds(2));
  const Readiness readiness({.clock = &clock_, .host = &host_, .view = &view_, .routes = &routes});
  const auto while_peer_hears = [&](const std::set<NodeId>& nodes) {
    for (int i = 0; i < 12; ++i) {
      routes.OnHeartbeat(NodeId(1), NodeId(2), /*is_direct=*/true, nodes);
      (void)readiness.Get();
      clock_.RunFor(seconds(1));
    }
    return readiness.Get();
  };
  EXPECT_TRUE(while_peer_hears({}).ready()) << "a peer that hears nobody is at fault itself";
  EXPECT_THAT(while_peer_hears({NodeId(3)}).Reason(), HasSubstr("no other node hears"));
  EXPECT_TRUE(while_peer_hears({NodeId(1), NodeId(3)}).ready());
}

TEST_F(ReadinessTest, NodeWithoutReplicasThatHearsNobodyHasLostContact) {
  const PeerRoutes routes(&clock_, seconds(2));
  const Readiness readiness({.clock = &clock_, .host = &host_, .view = &view_, .routes = &routes});
  EXPECT_TRUE(readiness.Get().ready());
  host_.figures.replicas.clear();
  for (int i = 0; i < 15; ++i) {
    (void)readiness.Get();
    clock_.RunFor(seconds(1));
  }
  EXPECT_FALSE(readiness.Get().ready());
}

TEST_F(ReadinessTest, LosesContactWhenMostLeadersAreUnknownForLong) {
  EXPECT_TRUE(After(seconds(5)).ready());
  SetLeaders(0, 0, 2);
  EXPECT_TRUE(After(seconds(8)).ready()) << "an election";
  const NodeReadiness lost = After(seconds(5));
  ASSERT_EQ(lost.causes.size(), 1);
  EXPECT_THAT(lost.causes[0].what, HasSubstr("lost contact"));
  EXPECT_THAT(lost.causes[0].fix, HasSubstr("kvctl status"));
  EXPECT_TRUE(readiness_.Health().ready()) << "a restart would mend nothing";
  SetLeaders(1, 1, 2);
  EXPECT_TRUE(After(seconds(2)).ready());
  SetLeaders(0, 0, 2);
  EXPECT_TRUE(After(seconds(8)).ready()) << "the time is counted anew";
}

TEST_F(ReadinessTest, QuarantinedReplicasAreNoLossOfContact) {
  EXPECT_TRUE(readiness_.Get().ready());
  SetLeaders(0, 0, 2);
  host_.figures.replicas[0].quarantined = true;
  host_.figures.replicas[1].quarantined = true;
  EXPECT_TRUE(After(seconds(60)).ready());
}

TEST_F(ReadinessTest, GivenUpItSaysHowToComeBack) {
  internal::v1::ClusterState state = view_.Get()->state();
  state.mutable_nodes(0)->mutable_node()->set_removed(true);
  view_.Set(std::make_shared<const ClusterView>(state, NodeId(1)));
  EXPECT_THAT(readiness_.Get().Reason(), HasSubstr("wipe its data directory"));
  EXPECT_TRUE(readiness_.Health().ready()) << "no restart mends that";
}

TEST_F(ReadinessTest, PoisonedStoreIsUnhealthyToo) {
  EXPECT_TRUE(readiness_.Get().ready());
  host_.store_health = absl::UnavailableError("disk full");
  for (const NodeReadiness& answer : {readiness_.Get(), readiness_.Health()}) {
    ASSERT_EQ(answer.causes.size(), 1);
    EXPECT_THAT(answer.causes[0].what, HasSubstr("disk full"));
    EXPECT_THAT(answer.causes[0].fix, HasSubstr("restart"));
  }
  // A restart would meet the damage again.
  host_.store_health = absl::DataLossError("block checksum mismatch in 000008.sst");
  EXPECT_THAT(readiness_.Get().causes[0].what, HasSubstr("000008.sst"));
  EXPECT_THAT(readiness_.Get().causes[0].fix, HasSubstr("drain"));
}

}  // namespace
}  // namespace quorate
