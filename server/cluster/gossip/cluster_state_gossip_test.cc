#include "server/cluster/gossip/cluster_state_gossip.h"

#include <set>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cluster/test_node.h"

namespace quorate {
namespace {

using ::testing::UnorderedElementsAre;

class StateNewsTest : public ::testing::Test {
 protected:
  StateNewsTest() { node_.Publish(/*epoch=*/5, /*nodes=*/3); }

  [[nodiscard]] const ClusterView* View() const { return node_.view.Get().get(); }

  fakes::TestNode node_{1};
  Readiness readiness_{{.clock = &node_.time, .host = &node_.host, .view = &node_.view}};
  Liveness liveness_{&node_.time, std::chrono::seconds(3)};
  const MembershipTiming timing_;
  ClusterStateGossip news_{node_.runtime,
                           {.own = node_.own.get(),
                            .messenger = &node_.messenger,
                            .addresses = &node_.addresses,
                            .host = &node_.host,
                            .meta = &node_.meta,
                            .readiness = &readiness_,
                            .liveness = &liveness_,
                            .publisher = node_.keeper.get()},
                           timing_};
};

// A node that lives at another's old address would else hear what was meant for that one.
TEST_F(StateNewsTest, KnownNodesAreToldByIdAndOtherAddressesOnce) {
  news_.SendHeartbeats(View(), {fakes::AddressOf(2), "new address"});
  std::set<std::string> to;
  for (const auto& [address, envelope] : node_.network.Take()) {
    to.insert(address + " " + std::to_string(envelope.to_node()));
    EXPECT_EQ(envelope.heartbeat().epoch(), 5u);
    EXPECT_EQ(envelope.heartbeat().has_quiet(), envelope.to_node() != 0);
  }
  EXPECT_THAT(to, UnorderedElementsAre("peer-2 2", "peer-3 3", "new address 0"));
}

// Node 5 has taken the address of node 2. Node 4 has taken that of node 3, and may still be
// running.
TEST_F(StateNewsTest, ARemovedNodeGetsHeartbeatsUntilAnotherHasItsAddress) {
  node_.Publish(/*epoch=*/6, /*nodes=*/5);
  internal::v1::ClusterState state = View()->state();
  for (const int index : {1, 3}) {
    state.mutable_nodes(index)->mutable_node()->set_removed(true);
  }
  state.mutable_nodes(3)->mutable_node()->set_peer_address(fakes::AddressOf(3));
  state.mutable_nodes(4)->mutable_node()->set_peer_address(fakes::AddressOf(2));
  node_.Publish(state);
  news_.SendHeartbeats(View(), {});
  std::set<uint64_t> to;
  for (const auto& sent : node_.network.Take()) {
    to.insert(sent.envelope.to_node());
  }
  EXPECT_THAT(to, UnorderedElementsAre(3, 4, 5));
}

TEST_F(StateNewsTest, ANewerStateIsPulledFromWhoeverHasIt) {
  internal::v1::Envelope heartbeat = fakes::TestNode::From(3);
  heartbeat.mutable_heartbeat()->set_epoch(5);
  news_.OnHeartbeat(heartbeat, View());
  EXPECT_TRUE(node_.network.Take().empty());
  EXPECT_TRUE(liveness_.IsAlive(NodeId(3)));
  heartbeat.mutable_heartbeat()->set_epoch(6);
  news_.OnHeartbeat(heartbeat, View());
  const auto sent = node_.network.Take();
  ASSERT_EQ(sent.size(), 1u);
  EXPECT_EQ(sent[0].address, fakes::AddressOf(3));
  EXPECT_EQ(sent[0].envelope.pull_request().known_epoch(), 5u);
}

// Else a node that needs everything gets it from each of a hundred others.
TEST_F(StateNewsTest, OfAllThatTellTheSameNewsOneIsAskedAtATime) {
  node_.Publish(/*epoch=*/5, /*nodes=*/10);
  const auto asked = [&](uint64_t from, uint64_t epoch) {
    internal::v1::Envelope heartbeat = fakes::TestNode::From(from);
    heartbeat.mutable_heartbeat()->set_epoch(epoch);
    news_.OnHeartbeat(heartbeat, View());
    return !node_.network.Take().empty();
  };
  EXPECT_TRUE(asked(2, 6));
  for (uint64_t from = 3; from <= 10; ++from) {
    EXPECT_FALSE(asked(from, 6));
  }
  node_.time.RunFor(timing_.heartbeat_interval);
  EXPECT_FALSE(asked(2, 6)) << "who may be out of reach comes last";
  EXPECT_TRUE(asked(3, 6)) << "question or answer was lost";
  EXPECT_TRUE(asked(4, 7)) << "there is more to ask for";
  EXPECT_FALSE(asked(5, 7));
}

TEST_F(StateNewsTest, OnlyWhoKnowsLessIsSentTheState) {
  internal::v1::Envelope pull = fakes::TestNode::From(3);
  pull.mutable_pull_request()->set_known_epoch(5);
  news_.OnPullRequest(pull, View());
  news_.OnPullRequest(pull, nullptr);
  EXPECT_TRUE(node_.network.Take().empty());
  pull.mutable_pull_request()->set_known_epoch(4);
  news_.OnPullRequest(pull, View());
  const auto sent = node_.network.Take();
  ASSERT_EQ(sent.size(), 1u);
  EXPECT_EQ(sent[0].envelope.pull_response().state().epoch(), 5u);
}

}  // namespace
}  // namespace quorate
