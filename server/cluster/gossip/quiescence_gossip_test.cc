#include "server/cluster/gossip/quiescence_gossip.h"

#include "gtest/gtest.h"
#include "server/cluster/test_node.h"

namespace quorate {
namespace {

// This node follows nothing quietly, and leads nothing.
TEST(QuietTalkTest, WhoSaysTwiceThatItLeadsMoreIsAskedWhichAndWhatIsNotLedIsDenied) {
  fakes::TestNode node(1);
  node.Publish(/*epoch=*/5, /*nodes=*/2);
  QuiescenceGossip talk(node.runtime, &node.messenger, &node.host, MembershipTiming());
  internal::v1::Envelope heartbeat = fakes::TestNode::From(2);
  talk.OnHeartbeat(heartbeat);
  talk.OnHeartbeat(heartbeat);
  EXPECT_TRUE(node.network.Take().empty()) << "sent by address it says nothing of groups";
  heartbeat.mutable_heartbeat()->mutable_quiet()->set_groups(1);
  talk.OnHeartbeat(heartbeat);  // the first of its life
  talk.OnHeartbeat(heartbeat);
  EXPECT_TRUE(node.network.Take().empty());
  talk.OnHeartbeat(heartbeat);
  auto sent = node.network.Take();
  ASSERT_EQ(sent.size(), 1u);
  EXPECT_TRUE(sent[0].envelope.has_quiet_request());

  internal::v1::Envelope question = fakes::TestNode::From(2);
  question.mutable_quiet_request()->add_groups()->set_group_id(9);
  talk.OnRequest(question);
  sent = node.network.Take();
  ASSERT_EQ(sent.size(), 1u);
  ASSERT_EQ(sent[0].envelope.quiet_response().groups_size(), 1);
  EXPECT_EQ(sent[0].envelope.quiet_response().groups(0).group_id(), 9u);
}

}  // namespace
}  // namespace quorate
