#include "server/cluster/membership.h"

#include <memory>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cluster/test_node.h"

namespace quorate {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Node 1, which holds the meta group's only replica, through one state after another.
class NewStateTest : public ::testing::Test, public ViewListener {
 protected:
  NewStateTest() {
    node_.host.on_replicas = [this] {
      Note(fmt::format("replicas at level {}", node_.host.feature_level));
    };
  }

  void OnView(std::shared_ptr<const ClusterView> view) override {
    Note("listener");
    EXPECT_EQ(view, node_.view.Get());
    EXPECT_EQ(view->self(), NodeId(1));
    EXPECT_GE(view->epoch(), std::exchange(heard_, view->epoch()));
  }
  // What happened, and which state requests were served by at that moment.
  void Note(const std::string& what) {
    const auto view = node_.view.Get();
    seen_.push_back(fmt::format("{}, published {}", what, view == nullptr ? 0 : view->epoch()));
  }
  static internal::v1::ClusterState StateOf(uint64_t epoch, uint32_t level) {
    internal::v1::ClusterState state;
    state.set_cluster_id(fakes::ClusterId());
    state.set_epoch(epoch);
    internal::v1::NodeRecord& record = *state.add_nodes();
    record.mutable_node()->set_node_id(1);
    record.mutable_node()->set_feature_level(level);
    state.add_meta_replicas()->set_node_id(1);
    return state;
  }
  std::vector<std::string> Seen() {
    node_.time.RunFor(std::chrono::seconds(1));
    return std::exchange(seen_, {});
  }

  fakes::TestNode node_{1};
  Liveness liveness_{&node_.time, std::chrono::seconds(3)};
  Readiness readiness_{{.clock = &node_.time, .host = &node_.host, .view = &node_.view}};
  Membership membership_{node_.runtime,
                         {.messenger = &node_.messenger,
                          .addresses = &node_.addresses,
                          .records = &node_.records,
                          .publisher = node_.keeper.get(),
                          .host = &node_.host,
                          .view = &node_.view,
                          .liveness = &liveness_,
                          .meta = &node_.meta,
                          .readiness = &readiness_},
                         {},
                         node_.own->identity()};
  std::vector<std::string> seen_;
  uint64_t heard_ = 0;
};

TEST_F(NewStateTest, ReplicasGoByItBeforeRequestsAndThoseBeforeListeners) {
  membership_.Start(StateOf(/*epoch=*/5, /*level=*/5), this);
  EXPECT_THAT(Seen(), ElementsAre("replicas at level 5, published 5", "listener, published 5"));
  node_.keeper->Offer(StateOf(/*epoch=*/6, /*level=*/6));
  EXPECT_THAT(Seen(), ElementsAre("replicas at level 6, published 5", "listener, published 6"));
}

// The meta group's replica has applied more than the node had stored when it was killed.
TEST_F(NewStateTest, AStartTurnsBackNothingThatItsReplicasBring) {
  node_.host.on_replicas = [this] {
    if (node_.view.Get()->epoch() == 5) {
      node_.keeper->Offer(StateOf(/*epoch=*/6, /*level=*/5));
      node_.time.RunFor(std::chrono::seconds(1));
    }
  };
  membership_.Start(StateOf(/*epoch=*/5, /*level=*/5), this);
  Seen();
  EXPECT_EQ(heard_, 6u);
  EXPECT_EQ(node_.view.Get()->epoch(), 6u);
}

TEST_F(NewStateTest, AfterAStopItHasNoEffect) {
  membership_.Start(StateOf(/*epoch=*/5, /*level=*/5), this);
  Seen();
  membership_.StopOnLoop();
  node_.keeper->Offer(StateOf(/*epoch=*/6, /*level=*/5));
  EXPECT_THAT(Seen(), IsEmpty());
}

// Nobody sends it its own heartbeats.
TEST_F(NewStateTest, TheNodeSeemsAliveToItselfForEver) {
  internal::v1::ClusterState state = StateOf(/*epoch=*/5, /*level=*/5);
  state.add_nodes()->mutable_node()->set_node_id(2);
  membership_.Start(std::move(state), this);
  node_.time.RunFor(std::chrono::seconds(10));
  EXPECT_TRUE(liveness_.SeemsAlive(NodeId(1)));
  EXPECT_FALSE(liveness_.SeemsAlive(NodeId(2)));
}

}  // namespace
}  // namespace quorate
