#include "tools/kvctl/admin/cluster_survivor.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace quorate::kvctl {
namespace {

using ::testing::HasSubstr;

// Six nodes, of which 4 to 6 are voters with 1 and 2, and do not answer.
class ClusterSurvivorTest : public ::testing::Test {
 protected:
  ClusterSurvivorTest() {
    for (uint64_t id = 1; id <= 6; ++id) {
      answers_.state.nodes.emplace_back().id = id;
      answers_.statuses.emplace_back().outcome =
          id <= 3 ? client::Outcome::kDone : client::Outcome::kNotDone;
      Node(id).node_id = id;
      Node(id).epoch = 10;
      if (id != 3) {
        answers_.state.meta.replicas.push_back({.node_id = id});
      }
    }
  }
  client::NodeStatus& Node(uint64_t id) { return answers_.statuses[id - 1].node; }
  [[nodiscard]] Survivor Chosen(uint64_t requested = 0) const {
    return ChooseSurvivor(answers_, requested);
  }

  NodeStatuses answers_;
};

TEST_F(ClusterSurvivorTest, TheNewestStateGoesOn) {
  EXPECT_EQ(Chosen().node_id, 1);
  Node(2).ready = true;
  EXPECT_EQ(Chosen().node_id, 2);
  Node(3).epoch = 11;
  EXPECT_EQ(Chosen().node_id, 3);
  Node(1).line = 1;
  EXPECT_EQ(Chosen().node_id, 1);
  EXPECT_EQ(Chosen(2).node_id, 2);
  EXPECT_EQ(Chosen(4).code, kExitUnreachable);
}

TEST_F(ClusterSurvivorTest, ANodeWhoseStoreHasFailedIsNeverChosen) {
  Node(3).store_failed = true;
  EXPECT_EQ(Chosen().node_id, 1);
  EXPECT_EQ(Chosen(3).reason, "STORE_FAILED");
  Node(3).epoch = 11;
  EXPECT_EQ(Chosen().reason, "STORE_FAILED") << "only it has the newest state";
  EXPECT_EQ(Chosen(1).node_id, 1);
}

TEST_F(ClusterSurvivorTest, NothingIsGivenUpWhileTheMetaGroupHasAMajority) {
  EXPECT_THAT(WhyNoMetaMajority(answers_), HasSubstr("node 4, 5, 6"));
  EXPECT_THAT(ClusterStateNotes(answers_), testing::Contains(HasSubstr("state cannot be changed")));
  Node(2).leads_meta = true;
  EXPECT_EQ(WhyNoMetaMajority(answers_), "");
  EXPECT_EQ(Chosen(1).reason, "NOT_LOST");
  Node(2).leads_meta = false;
  answers_.statuses[3].outcome = client::Outcome::kDone;
  EXPECT_EQ(WhyNoMetaMajority(answers_), "");
  EXPECT_EQ(Chosen().reason, "NOT_LOST");
  EXPECT_EQ(Chosen(1).node_id, 1);
}

TEST_F(ClusterSurvivorTest, BetweenHistoriesTheOperatorChooses) {
  Node(1).epoch = 99;
  Node(1).leads_meta = true;
  Node(2).peers.push_back({.node_id = 1, .other_history = true});
  EXPECT_EQ(Chosen().node_id, 0);
  EXPECT_THAT(Chosen().why_not, HasSubstr("node 1 holds line 0, epoch 99"));
  EXPECT_THAT(ClusterStateNotes(answers_),
              testing::Contains(HasSubstr("OTHER HISTORY: the cluster state of node 1")));
  EXPECT_EQ(Chosen(2).node_id, 2);
}

}  // namespace
}  // namespace quorate::kvctl
