#include "server/cluster/meta_client.h"

#include "gtest/gtest.h"
#include "proto/feature_level.h"
#include "server/cluster/state/lineage.h"
#include "server/cluster/state/state_lookup.h"
#include "server/cluster/test_node.h"

namespace quorate {
namespace {

class MetaLinkTest : public ::testing::Test {
 protected:
  MetaLinkTest() { node_.Publish(/*epoch=*/5, /*nodes=*/4); }

  void Hear(uint64_t from, uint64_t leader) {
    internal::v1::Envelope heartbeat = fakes::TestNode::From(from);
    heartbeat.mutable_heartbeat()->set_meta_leader(leader);
    node_.meta.OnHeartbeat(heartbeat);
  }
  size_t Tell() {
    internal::v1::Envelope envelope;
    envelope.mutable_damage_report();
    node_.meta.SendToLeader(std::move(envelope));
    return node_.network.Take().size();
  }

  fakes::TestNode node_{2};
};

TEST_F(MetaLinkTest, HearsayIsNotBelieved) {
  EXPECT_EQ(node_.meta.leader(), NodeId(1)) << "the only voter";
  Hear(/*from=*/3, /*leader=*/4);
  EXPECT_EQ(node_.meta.leader(), NodeId(1)) << "node 3 has no replica of the group";
  Hear(/*from=*/3, /*leader=*/3);
  EXPECT_EQ(node_.meta.leader(), NodeId(3)) << "it must know of itself";
  Hear(/*from=*/1, /*leader=*/4);
  EXPECT_EQ(node_.meta.leader(), NodeId(4));
}

TEST_F(MetaLinkTest, TellsTheLeaderElsewhereOnly) {
  EXPECT_EQ(Tell(), 1u);
  EXPECT_FALSE(node_.meta.IsLedHere());
  node_.host.leaders[kMetaGroup] = NodeId(2);
  EXPECT_TRUE(node_.meta.IsLedHere());
  EXPECT_EQ(Tell(), 0u);
}

// Node 1 leads, at epoch 5 of a stretch with origin 7, and has just started.
class ProposalsTest : public ::testing::Test {
 protected:
  ProposalsTest() {
    node_.Publish(/*epoch=*/5, /*nodes=*/3);
    state_ = node_.view.Get()->state();
    state_.add_descent()->set_first_epoch(2);
    state_.mutable_descent(0)->set_origin(7);
    node_.Publish(state_);
    node_.host.leaders[kMetaGroup] = NodeId(1);
  }

  void Hear(uint64_t from, uint64_t epoch, uint64_t origin = 7, uint64_t line = 0) {
    internal::v1::Envelope envelope = fakes::TestNode::From(from);
    envelope.mutable_heartbeat()->set_epoch(epoch);
    internal::v1::StateMark& mark = *envelope.mutable_heartbeat()->mutable_mark();
    mark = MarkOf(state_);
    mark.set_epoch(epoch);
    mark.set_origin(origin);
    mark.set_line(line);
    node_.meta.OnHeartbeat(envelope);
  }
  void LetAllVote() {
    state_.add_meta_replicas()->set_node_id(2);
    state_.add_meta_replicas()->set_node_id(3);
    node_.Publish(state_);
  }
  bool Proposes() {
    node_.host.proposed.clear();
    node_.meta.Propose({}, MonotonicTime::max(), [](const absl::Status& /*status*/) {});
    return !node_.host.proposed.empty();
  }

  fakes::TestNode node_{1};
  internal::v1::ClusterState state_;
};

TEST_F(ProposalsTest, AreSigned) {
  ASSERT_TRUE(Proposes());
  EXPECT_EQ(node_.host.proposed[0].origin(), node_.own->identity().nonce);
  EXPECT_EQ(node_.host.proposed[0].seen().epoch(), 5u);
}

TEST_F(ProposalsTest, OnlyAnnouncementsAndRemovalsAreMadeWhileANodeIsNotUpgraded) {
  node_.view.RequireLevel(kFeatureLevelOldest);
  std::vector<internal::v1::ClusterCommand> commands(4);
  commands[0].mutable_upsert_node();
  commands[1].mutable_set_node_state()->set_removed(true);
  commands[2].mutable_set_node_state()->set_drained(true);
  commands[3].mutable_begin_move();
  int refused = 0;
  for (const internal::v1::ClusterCommand& command : commands) {
    node_.meta.Propose(command, MonotonicTime::max(),
                       [&refused](const absl::Status& status) { refused += status.ok() ? 0 : 1; });
  }
  EXPECT_EQ(refused, 2);
  ASSERT_EQ(node_.host.proposed.size(), 2u);
  EXPECT_TRUE(node_.host.proposed[0].has_upsert_node());
  EXPECT_TRUE(node_.host.proposed[1].set_node_state().removed());
}

TEST_F(ProposalsTest, AnOnlyVoterListensFirstButNotForEver) {
  node_.meta.Start(*node_.view.Get());
  Hear(2, /*epoch=*/4);
  EXPECT_FALSE(Proposes());
  node_.time.RunFor(std::chrono::seconds(4));
  EXPECT_TRUE(Proposes());
}

TEST_F(ProposalsTest, AnOnlyVoterMakesNoneWhileItHearsOfWhatItHasNotMade) {
  node_.meta.Start(*node_.view.Get());
  Hear(2, /*epoch=*/5);
  Hear(3, /*epoch=*/4);
  EXPECT_TRUE(Proposes());
  Hear(3, /*epoch=*/6);
  EXPECT_FALSE(Proposes());
  Hear(3, /*epoch=*/4, /*origin=*/8);
  EXPECT_FALSE(Proposes());
  EXPECT_FALSE(node_.meta.CanChange());
  EXPECT_TRUE(node_.meta.HasDiverged(NodeId(3)));
  EXPECT_TRUE(node_.meta.Divergence());
  node_.time.RunFor(std::chrono::seconds(4));
  EXPECT_TRUE(Proposes()) << "it was stopped";
}

TEST_F(ProposalsTest, SeveralVotersAreStoppedByAHigherLineAlone) {
  LetAllVote();
  Hear(2, /*epoch=*/9, /*origin=*/8);
  Hear(3, /*epoch=*/4, /*origin=*/8);
  EXPECT_TRUE(Proposes());
  EXPECT_FALSE(node_.meta.Divergence());
  Hear(3, /*epoch=*/100, /*origin=*/8, /*line=*/1);
  EXPECT_FALSE(Proposes());
}

TEST_F(ProposalsTest, ALeaderWhoseVotersAreSilentCannotChangeAnything) {
  LetAllVote();
  Hear(2, /*epoch=*/5);
  EXPECT_TRUE(node_.meta.CanChange());
  node_.time.RunFor(std::chrono::seconds(4));
  EXPECT_FALSE(node_.meta.CanChange());
}

TEST(MetaLinkOfAnUnjoinedNodeTest, NobodyLeadsAndNobodyIsTold) {
  fakes::TestNode node(0);
  EXPECT_EQ(node.meta.leader(), NodeId());
  EXPECT_FALSE(node.meta.IsLedHere()) << "no leader is not node 0";
  node.meta.SendToLeader({});
  EXPECT_TRUE(node.network.Take().empty());
}

}  // namespace
}  // namespace quorate
