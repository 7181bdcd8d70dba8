#include "server/cluster/local_member.h"

#include <optional>

#include "gtest/gtest.h"
#include "server/cluster/test_node.h"

namespace quorate {
namespace {

class OwnNodeTest : public ::testing::Test {
 protected:
  void Join(LocalMember::Announce told) {
    node_.own->Join(fakes::ClusterId(), NodeId(7), told,
                    [this](const absl::Status& status) { joined_ = status; });
  }

  fakes::TestNode node_{0};
  std::optional<absl::Status> joined_;
};

TEST_F(OwnNodeTest, IsNoMemberBeforeThatIsDurable) {
  EXPECT_TRUE(node_.own->IsUnjoined());
  Join(LocalMember::Announce::kOnceSaved);
  EXPECT_FALSE(node_.own->IsUnjoined());
  EXPECT_FALSE(node_.own->IsMember());
  EXPECT_EQ(node_.messenger.node_id(), NodeId());
  node_.time.RunFor(std::chrono::seconds(1));
  ASSERT_TRUE(joined_.has_value());
  EXPECT_TRUE(joined_->ok()) << *joined_;
  EXPECT_TRUE(node_.own->IsMember());
  EXPECT_EQ(node_.messenger.node_id(), NodeId(7));
  EXPECT_EQ(node_.records.LoadIdentity().value().value(), node_.own->identity());
  EXPECT_EQ(node_.own->Announcement().node().node_id(), 7u);
}

TEST_F(OwnNodeTest, WhoeverFoundsAClusterSaysSoBeforeItIsDurable) {
  Join(LocalMember::Announce::kAtOnce);
  EXPECT_EQ(node_.messenger.self().cluster_id, fakes::ClusterId());
  EXPECT_FALSE(node_.own->IsMember());
}

TEST_F(OwnNodeTest, AfterAStopNothingFollowsFromJoining) {
  Join(LocalMember::Announce::kOnceSaved);
  node_.own->Stop();
  node_.time.RunFor(std::chrono::seconds(1));
  EXPECT_FALSE(joined_.has_value());
  EXPECT_FALSE(node_.own->IsMember());
}

}  // namespace
}  // namespace quorate
