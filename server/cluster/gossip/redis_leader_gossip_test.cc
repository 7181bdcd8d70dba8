#include "server/cluster/gossip/redis_leader_gossip.h"

#include "gtest/gtest.h"
#include "server/cluster/test_node.h"

namespace quorate {
namespace {

class RedisLeaderGossipTest : public ::testing::Test {
 protected:
  // The node claims the groups from 1 to `groups`. Returns the leader of group 1.
  NodeId Hear(NodeId node, uint64_t term, int groups = 1) {
    internal::v1::NodeHeartbeat heartbeat;
    for (int group = 1; group <= groups; ++group) {
      internal::v1::QuietGroup* const claim = heartbeat.add_redis_groups();
      claim->set_group_id(group);
      claim->set_term(term);
    }
    gossip_.OnHeartbeat(node, heartbeat);
    return gossip_.LeaderOf(GroupId(1));
  }

  ManualScheduler time_;
  fakes::FakeReplicaHost host_{NodeId(1)};
  RedisLeaderGossip gossip_{&time_, &host_, std::chrono::seconds(3)};
};

TEST_F(RedisLeaderGossipTest, TheHighestTermStandsUntilItExpires) {
  EXPECT_EQ(Hear(NodeId(2), 5), NodeId(2));
  EXPECT_EQ(Hear(NodeId(3), 6), NodeId(3));
  time_.RunFor(std::chrono::seconds(2));
  EXPECT_EQ(Hear(NodeId(3), 6), NodeId(3));
  time_.RunFor(std::chrono::seconds(2));
  EXPECT_EQ(Hear(NodeId(3), 6, /*groups=*/0), NodeId(3));
  EXPECT_EQ(Hear(NodeId(2), 5), NodeId(3));
  time_.RunFor(std::chrono::seconds(2));
  EXPECT_EQ(gossip_.LeaderOf(GroupId(1)), NodeId());
  EXPECT_EQ(Hear(NodeId(2), 5), NodeId(2));
}

TEST_F(RedisLeaderGossipTest, ClaimsBeyondTheLimitAreIgnored) {
  Hear(NodeId(2), 5, RedisLeaderGossip::kClaimsMax + 1);
  EXPECT_EQ(gossip_.LeaderOf(GroupId(RedisLeaderGossip::kClaimsMax)), NodeId(2));
  EXPECT_EQ(gossip_.LeaderOf(GroupId(RedisLeaderGossip::kClaimsMax + 1)), NodeId());
}

}  // namespace
}  // namespace quorate
