#include "server/replication/raft_groups/group_publisher.h"

#include "gtest/gtest.h"
#include "server/replication/raft_groups/test_parts.h"

namespace quorate {
namespace {

using raft::Role;
using raft::Term;

class GroupFaceTest : public GroupPartTest {
 protected:
  [[nodiscard]] const GroupSlot& slot() const { return *context_.directory.Find(spec_.group); }
  [[nodiscard]] uint64_t Elections() const { return context_.metrics.elections_started.value(); }

  GroupPublisher publisher_{&context_, spec_.group, /*self_node=*/NodeId(1)};
};

TEST_F(GroupFaceTest, ElectionIsCountedOnceHoweverItIsSeen) {
  publisher_.PublishRole(Role::kPreCandidate, Term(4));
  EXPECT_EQ(Elections(), 0U);
  publisher_.PublishRole(Role::kCandidate, Term(5));
  publisher_.PublishRole(Role::kLeader, Term(5));
  EXPECT_EQ(Elections(), 1U);
  publisher_.PublishRole(Role::kLeader, Term(6));
  EXPECT_EQ(Elections(), 2U) << "of one voter: nobody saw the candidate";
}

TEST_F(GroupFaceTest, QuietLeaderIsListedForEachMember) {
  const QuietGroup listed{.group = spec_.group, .term = 5};
  publisher_.List(Term(5), /*leader_node=*/NodeId(), {NodeId(2), NodeId(3)});
  EXPECT_TRUE(publisher_.IsListed(Term(5), NodeId()));
  EXPECT_TRUE(context_.led_quietly.Holds(NodeId(3), listed));
  publisher_.List(Term(6), /*leader_node=*/NodeId(2), {});
  EXPECT_FALSE(publisher_.IsListed(Term(5), NodeId()));
  EXPECT_TRUE(context_.led_quietly.Nodes().empty());
  EXPECT_EQ(context_.followed_quietly.Nodes(), std::vector<NodeId>{NodeId(2)});
  publisher_.Unlist();
  EXPECT_TRUE(context_.followed_quietly.Nodes().empty());
}

TEST_F(GroupFaceTest, NothingIsLeftOfAReplicaThatIsGone) {
  raft::RaftStatus returning;
  returning.returning = true;
  publisher_.PublishStats(returning, {});
  publisher_.PublishStats(returning, {});
  EXPECT_EQ(context_.starting.load(), 1U);
  publisher_.PublishLeader(NodeId(1), Term(1));
  publisher_.PublishLease(spec_, raft::Lease{.term = Term(1), .expires = raft_.now()});
  publisher_.PublishQuarantined();
  publisher_.List(Term(1), /*leader_node=*/NodeId(), {NodeId(2), NodeId(3)});
  publisher_.Withdraw();
  EXPECT_EQ(context_.starting.load(), 0U);
  EXPECT_EQ(slot().leader_node.load(), NodeId());
  EXPECT_FALSE(slot().lease.published());
  EXPECT_FALSE(slot().stats.quarantined);
  EXPECT_TRUE(context_.led_quietly.Nodes().empty());
}

}  // namespace
}  // namespace quorate
