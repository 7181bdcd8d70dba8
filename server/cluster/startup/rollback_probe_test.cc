#include "server/cluster/startup/rollback_probe.h"

#include "gtest/gtest.h"
#include "server/cluster/test_node.h"

namespace quorate {
namespace {

TEST(StartQuestionsTest, EachNodeIsAskedUntilItHasAnsweredThisLife) {
  fakes::TestNode node(1);
  node.Publish(/*epoch=*/5, /*nodes=*/3);
  RollbackProbe questions({.own = node.own.get(),
                           .messenger = &node.messenger,
                           .addresses = &node.addresses,
                           .host = &node.host});
  const auto asked = [&] {
    questions.Ask(*node.view.Get());
    return node.network.Take().size();
  };
  EXPECT_EQ(asked(), 2u);
  internal::v1::Envelope answer = fakes::TestNode::From(3);
  answer.mutable_start_response()->set_boot(2);
  questions.OnAnswer(answer);
  EXPECT_EQ(asked(), 2u) << "that was an answer to an earlier life";
  answer.mutable_start_response()->set_boot(3);
  answer.mutable_start_response()->set_batch(70);
  questions.OnAnswer(answer);
  questions.OnAnswer(answer);
  EXPECT_EQ(asked(), 1u);
  ASSERT_EQ(node.host.remembered.size(), 1u);
  EXPECT_EQ(node.host.remembered[0].node, NodeId(3));
  EXPECT_EQ(node.host.remembered[0].batch, 70u);
}

}  // namespace
}  // namespace quorate
