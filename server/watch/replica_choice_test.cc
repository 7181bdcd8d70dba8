#include "server/watch/replica_choice.h"

#include "gtest/gtest.h"
#include "server/watch/watch_loop.h"

namespace quorate {
namespace {

class ReplicaChoiceTest : public ::testing::Test {
 protected:
  using Verdict = ReplicaChoice::Verdict;

  ReplicaChoiceTest() {
    for (const uint64_t node : {1, 2, 3}) {
      placement_.add_replicas()->set_node_id(node);
    }
  }
  NodeId Next() {
    return choice_.Next(placement_, NodeId(2), [this](NodeId node) { return node != dead_; });
  }
  // All say that they have a gap, but one that does not serve.
  Verdict Round(Duration at, NodeId refusing = {}) {
    for (NodeId node = Next(); !node.IsZero(); node = Next()) {
      choice_.Failed(node, node != refusing);
    }
    return choice_.EndRound(MonotonicTime(at));
  }

  kv::v1::PartitionPlacement placement_;
  ReplicaChoice choice_;
  NodeId dead_;
};

TEST_F(ReplicaChoiceTest, AsksWhoServedLastThenItsOwnThenTheLiving) {
  EXPECT_EQ(Next(), NodeId(2));
  choice_.Served(NodeId(3));
  EXPECT_EQ(Next(), NodeId(3));
  choice_.Failed(NodeId(3), false);
  EXPECT_EQ(Next(), NodeId(2));
  choice_.Failed(NodeId(2), false);
  dead_ = NodeId(1);
  EXPECT_EQ(Next(), NodeId());
}

TEST_F(ReplicaChoiceTest, ANodeWithoutAReplicaAsksTheNearest) {
  RoundTrips trips;
  trips.Record(NodeId(1), std::chrono::milliseconds(60));
  EXPECT_EQ(choice_.Next(placement_, NodeId(4), [](NodeId) { return true; }, trips), NodeId(2));
}

TEST_F(ReplicaChoiceTest, AGapIsBelievedWhenAllWhoLiveHaveIt) {
  dead_ = NodeId(3);
  EXPECT_EQ(Round({}), Verdict::kGap);
}

TEST_F(ReplicaChoiceTest, WhoDoesNotServeForAMomentMayStillHaveTheChanges) {
  EXPECT_EQ(Round({}, NodeId(3)), Verdict::kAgain);
  EXPECT_EQ(Round(kWatchGracePeriod / 2, NodeId(3)), Verdict::kAgain);
  EXPECT_EQ(Round(kWatchGracePeriod, NodeId(3)), Verdict::kGap);
}

TEST_F(ReplicaChoiceTest, PatienceBeginsWithTheGapAndIsLongerForWhoServedLast) {
  choice_.Served(NodeId(3));
  choice_.Failed(NodeId(3), false);
  EXPECT_EQ(choice_.EndRound(MonotonicTime()), Verdict::kAgain);
  EXPECT_EQ(Round(10 * kWatchGracePeriod, NodeId(3)), Verdict::kAgain);
  EXPECT_EQ(Round(11 * kWatchGracePeriod, NodeId(3)), Verdict::kAgain);
  EXPECT_EQ(Round(12 * kWatchGracePeriod, NodeId(3)), Verdict::kGap);
}

TEST_F(ReplicaChoiceTest, ForMessagesAsksTheLeaderFirstAndAFormerReplicaLast) {
  choice_.Served(NodeId(9));
  for (const uint64_t node : {3, 2, 1, 9, 0}) {
    EXPECT_EQ(choice_.NextForMessages(
                  placement_, NodeId(2), [](NodeId) { return true; }, NodeId(3)),
              NodeId(node));
    choice_.Failed(NodeId(node), /*gap=*/true);
  }
}

}  // namespace
}  // namespace quorate
