#include "server/cluster/startup/cluster_bootstrap.h"

#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "server/cluster/state/replica_specs.h"
#include "server/cluster/state/state_lookup.h"
#include "server/cluster/test_node.h"

namespace quorate {
namespace {

using std::chrono::seconds;

// A node that names no other in --join, so nobody is to be asked.
class FoundingTest : public ::testing::Test {
 protected:
  FoundingTest() { node_.host.leaders[kMetaGroup] = kFounderNode; }

  void Init() {
    bootstrap_.Init(/*force=*/false, node_.time.Now() + seconds(10),
                    [this](absl::StatusOr<InitAnswer> answer) { answers_.push_back(answer); });
  }

  fakes::TestNode node_{0};
  ClusterBootstrap bootstrap_{node_.runtime,
                              {.own = node_.own.get(),
                               .messenger = &node_.messenger,
                               .host = &node_.host,
                               .view = &node_.view},
                              {},
                              {}};
  std::vector<absl::StatusOr<InitAnswer>> answers_;
};

TEST_F(FoundingTest, WhoeverAsksMeanwhileGetsTheSameCluster) {
  Init();
  node_.time.RunFor(seconds(1));
  Init();
  node_.time.RunFor(seconds(1));
  EXPECT_TRUE(answers_.empty()) << "there is no cluster state yet";
  bootstrap_.Answer(absl::OkStatus());
  ASSERT_EQ(answers_.size(), 2u);
  EXPECT_TRUE(answers_[0]->created);
  EXPECT_FALSE(answers_[1]->created);
  EXPECT_EQ(answers_[0]->cluster_id, answers_[1]->cluster_id);
  EXPECT_EQ(answers_[0]->node_id, kFounderNode);
}

TEST_F(FoundingTest, TheFirstEntryIsProposedUntilThereIsAState) {
  Init();
  node_.time.RunFor(seconds(1));
  const size_t proposed = node_.host.proposed.size();
  ASSERT_GT(proposed, 1u);
  EXPECT_EQ(node_.host.proposed[0].init().cluster_id(), node_.own->identity().cluster_id);
  node_.Publish(/*epoch=*/1, /*nodes=*/1);
  node_.time.RunFor(seconds(1));
  EXPECT_EQ(node_.host.proposed.size(), proposed);
}

TEST_F(FoundingTest, ItGoesOnWhenItsAskersTimeIsUp) {
  Init();
  node_.time.RunFor(seconds(11));
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_EQ(ReasonOf(answers_[0].status()), kv::v1::REASON_DEADLINE);
  EXPECT_EQ(DetailOf(answers_[0].status())->outcome(), kv::v1::OUTCOME_UNKNOWN);
  const size_t proposed = node_.host.proposed.size();
  node_.time.RunFor(seconds(1));
  EXPECT_GT(node_.host.proposed.size(), proposed);
}

}  // namespace
}  // namespace quorate
