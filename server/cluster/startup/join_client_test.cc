#include "server/cluster/startup/join_client.h"

#include "gtest/gtest.h"
#include "server/cluster/test_node.h"

namespace quorate {
namespace {

class JoiningTest : public ::testing::Test {
 protected:
  // An answer to what this node asked in its present life.
  static internal::v1::Envelope Answer() {
    internal::v1::Envelope answer = fakes::TestNode::From(1);
    answer.mutable_join_response()->set_rpc_id(30);
    return answer;
  }

  fakes::TestNode node_{0};
  JoinClient join_client_{
      node_.runtime, {.own = node_.own.get(), .messenger = &node_.messenger, .meta = &node_.meta}};
};

TEST_F(JoiningTest, OneRedirectIsFollowedInATurn) {
  internal::v1::Envelope redirect = Answer();
  redirect.mutable_join_response()->set_leader_peer_address("leader");
  join_client_.Ask({"a", "b"});
  EXPECT_EQ(node_.network.Take().size(), 2u);
  EXPECT_FALSE(join_client_.OnResponse(redirect, /*free=*/true));
  EXPECT_FALSE(join_client_.OnResponse(redirect, /*free=*/true));
  const auto sent = node_.network.Take();
  ASSERT_EQ(sent.size(), 1u);
  EXPECT_EQ(sent[0].address, "leader");
  EXPECT_TRUE(sent[0].envelope.has_join_request());
}

TEST_F(JoiningTest, OnlyAFreeNodeIsLetInAndOnlyByWhatItAskedInThisLife) {
  internal::v1::Envelope let_in = Answer();
  let_in.mutable_join_response()->set_node_id(4);
  EXPECT_TRUE(join_client_.OnResponse(let_in, /*free=*/true));
  EXPECT_FALSE(join_client_.OnResponse(let_in, /*free=*/false)) << "it is about to found a cluster";
  let_in.mutable_join_response()->set_rpc_id(29);
  EXPECT_FALSE(join_client_.OnResponse(let_in, /*free=*/true));
}

TEST(AnnouncingTest, AnAnnouncementWithoutTheRedisPortDoesNotRemoveIt) {
  const internal::v1::NodeRecord after = fakes::TestNode(1).own->Announcement();
  internal::v1::NodeRecord before = after;
  before.mutable_node()->clear_resp_address();
  EXPECT_EQ(after.node().resp_address(), "me:6379");
  EXPECT_FALSE(SameAnnouncement(before, after));
  EXPECT_TRUE(SameAnnouncement(after, after));
  EXPECT_TRUE(SameAnnouncement(after, before)) << "a late one changes nothing";
}

}  // namespace
}  // namespace quorate
