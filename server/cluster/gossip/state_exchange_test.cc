// Two nodes that tell each other of the cluster state over a network that loses, repeats and
// delays.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/random.h"
#include "gtest/gtest.h"
#include "server/cluster/gossip/cluster_state_gossip.h"
#include "server/cluster/state/drawn_changes.h"
#include "server/cluster/state/meta_group.h"
#include "server/cluster/test_node.h"

namespace quorate {
namespace {

using internal::v1::ClusterState;
using internal::v1::Envelope;

// Goes by whatever its keeper has made durable, as Membership does.
class NewsNode : public ViewListener {
 public:
  explicit NewsNode(uint64_t self) : node_(self) {}

  void Start(const ClusterState& stored) {
    node_.keeper->Start(std::make_shared<const SharedState>(stored), this);
    node_.Publish(stored);
  }
  void OnView(std::shared_ptr<const ClusterView> view) override { node_.view.Set(std::move(view)); }

  void Run() { node_.time.RunFor(std::chrono::seconds(1)); }
  [[nodiscard]] std::string State() const { return node_.view.Get()->state().SerializeAsString(); }
  StatePublisher* keeper() { return node_.keeper.get(); }

  // What it sends when this arrives from `from`.
  std::vector<Envelope> Hear(uint64_t from, Envelope envelope) {
    envelope.set_from_node(from);
    const auto view = node_.view.Get();
    if (envelope.has_heartbeat()) {
      news_.OnHeartbeat(envelope, view.get());
    } else if (envelope.has_pull_request()) {
      news_.OnPullRequest(envelope, view.get());
    } else {
      news_.OnPullResponse(envelope);
    }
    Run();
    std::vector<Envelope> answers;
    for (auto& sent : node_.network.Take()) {
      answers.push_back(std::move(sent.envelope));
    }
    return answers;
  }
  [[nodiscard]] Envelope Heartbeat() const {
    Envelope envelope = fakes::TestNode::From(node_.own->id().value());
    envelope.mutable_heartbeat()->set_epoch(node_.view.Get()->epoch());
    return envelope;
  }

 private:
  fakes::TestNode node_;
  Readiness readiness_{{.clock = &node_.time, .host = &node_.host, .view = &node_.view}};
  Liveness liveness_{&node_.time, std::chrono::seconds(3)};
  ClusterStateGossip news_{node_.runtime,
                           {.own = node_.own.get(),
                            .messenger = &node_.messenger,
                            .addresses = &node_.addresses,
                            .host = &node_.host,
                            .meta = &node_.meta,
                            .readiness = &readiness_,
                            .liveness = &liveness_,
                            .publisher = node_.keeper.get()},
                           MembershipTiming{}};
};

class StateExchangeTest : public ::testing::Test {
 protected:
  // Both have the same state.
  void Begin(uint64_t seed) {
    changes_ = std::make_unique<fakes::DrawnChanges>(seed);
    for (int i = 0; i < 60; ++i) {
      (void)changes_->Next();
    }
    meta_ = std::make_unique<MetaGroup>(ahead_.keeper());
    ahead_.Start(changes_->state());
    behind_.Start(changes_->state());
    meta_->RestoreCluster(changes_->state().SerializeAsString());
  }
  void Change() {
    std::string stored;
    ASSERT_TRUE(meta_->ApplyCluster(changes_->Next(), &stored).ok());
    ahead_.Run();
    ASSERT_EQ(ahead_.State(), changes_->state().SerializeAsString());
  }
  // The answer to the pull that a heartbeat causes.
  Envelope Pull() {
    const auto pulls = behind_.Hear(1, ahead_.Heartbeat());
    EXPECT_EQ(pulls.size(), 1u);
    const auto answers = ahead_.Hear(2, pulls.at(0));
    EXPECT_EQ(answers.size(), 1u);
    return answers.at(0);
  }

  std::unique_ptr<fakes::DrawnChanges> changes_;
  NewsNode ahead_{1};
  NewsNode behind_{2};
  std::unique_ptr<MetaGroup> meta_;
};

TEST_F(StateExchangeTest, WhateverIsLostRepeatedOrLateBothEndWithTheSameState) {
  Begin(1);
  SeededRandom random(1);
  std::vector<Envelope> on_the_way;
  int deltas = 0;
  for (int i = 0; i < 150; ++i) {
    for (uint64_t changes = UniformBelow(random, 3); changes > 0; --changes) {
      Change();
    }
    for (const Envelope& pull : behind_.Hear(1, ahead_.Heartbeat())) {
      for (Envelope& answer : ahead_.Hear(2, pull)) {
        deltas += answer.pull_response().deltas().empty() ? 0 : 1;
        on_the_way.push_back(std::move(answer));
      }
    }
    if (!on_the_way.empty() && UniformBelow(random, 2) == 0) {
      const size_t which = UniformBelow(random, on_the_way.size());
      behind_.Hear(1, on_the_way[which]);
      if (UniformBelow(random, 3) != 0) {  // else it comes again
        on_the_way.erase(on_the_way.begin() + static_cast<std::ptrdiff_t>(which));
      }
    }
  }
  Change();
  behind_.Hear(1, Pull());
  EXPECT_EQ(behind_.State(), ahead_.State());
  EXPECT_GT(deltas, 20);
}

// It would else keep its own past for ever, and each change on top of it.
TEST_F(StateExchangeTest, ANodeWithAnotherPastOfTheSameEpochGetsEverything) {
  Begin(2);
  ClusterState other = changes_->state();
  other.mutable_nodes(0)->mutable_node()->set_zone("elsewhere");
  behind_.Start(other);
  Change();
  const Envelope changes = Pull();
  EXPECT_GT(changes.pull_response().deltas_size(), 0);
  behind_.Hear(1, changes);
  EXPECT_EQ(behind_.State(), other.SerializeAsString());
  const Envelope everything = Pull();
  EXPECT_TRUE(everything.pull_response().has_state());
  behind_.Hear(1, everything);
  EXPECT_EQ(behind_.State(), ahead_.State());
}

TEST_F(StateExchangeTest, WhoIsFarBehindGetsEverything) {
  Begin(3);
  for (int i = 0; i < 100; ++i) {
    Change();
  }
  const Envelope everything = Pull();
  EXPECT_TRUE(everything.pull_response().has_state());
  EXPECT_TRUE(everything.pull_response().deltas().empty());
  behind_.Hear(1, everything);
  EXPECT_EQ(behind_.State(), ahead_.State());
}

// It does not say that it takes changes, and would make nothing of them.
TEST_F(StateExchangeTest, AReleasedVersionGetsEverything) {
  Begin(4);
  Change();
  Envelope pull = fakes::TestNode::From(2);
  pull.mutable_pull_request()->set_known_epoch(changes_->state().epoch() - 1);
  const auto answers = ahead_.Hear(2, pull);
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_TRUE(answers[0].pull_response().has_state());
  EXPECT_TRUE(answers[0].pull_response().deltas().empty());
}

}  // namespace
}  // namespace quorate
