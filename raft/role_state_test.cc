#include "raft/role_state.h"

#include "gtest/gtest.h"

namespace quorate::raft {
namespace {

constexpr ReplicaId kSelf(1);
constexpr ReplicaId kOther(2);
constexpr ReplicaId kThird(3);

RoleState InTerm(uint64_t term) {
  HardState stored;
  stored.term = Term(term);
  return RoleState(kSelf, stored);
}

TEST(StandingTest, OneVoteATermAndNoneOnceALeaderIsKnown) {
  RoleState standing = InTerm(4);
  EXPECT_TRUE(standing.IsVoteFree(kOther, Term(4)));
  standing.Vote(kOther);
  EXPECT_TRUE(standing.IsVoteFree(kOther, Term(4))) << "its answer may have got lost";
  EXPECT_FALSE(standing.IsVoteFree(kThird, Term(4)));
  EXPECT_TRUE(standing.IsVoteFree(kThird, Term(5)));
  EXPECT_TRUE(standing.Follow(Term(5), ReplicaId()));
  EXPECT_TRUE(standing.voted_for().IsZero());
  EXPECT_TRUE(standing.Follow(Term(5), kOther));
  EXPECT_FALSE(standing.IsVoteFree(kThird, Term(5)));
}

TEST(StandingTest, OnlyACampaignEntersATermByItself) {
  RoleState standing = InTerm(4);
  standing.Follow(Term(4), kOther);
  EXPECT_TRUE(standing.PreCampaign());
  EXPECT_EQ(standing.term(), Term(4));
  EXPECT_TRUE(standing.leader().IsZero());
  standing.Campaign();
  EXPECT_EQ(standing.term(), Term(5));
  EXPECT_EQ(standing.voted_for(), kSelf);
  standing.Lead();
  EXPECT_TRUE(standing.leads());
  EXPECT_EQ(standing.leader(), kSelf);
}

TEST(StandingTest, TellsOnlyOfWhatChanges) {
  RoleState standing = InTerm(4);
  EXPECT_FALSE(standing.Follow(Term(4), ReplicaId()));
  EXPECT_TRUE(standing.Follow(Term(4), kOther));
  EXPECT_FALSE(standing.Follow(Term(4), kOther)) << "each message of a leader comes by here";
  EXPECT_TRUE(standing.Follow(Term(5), kOther));
  EXPECT_TRUE(standing.PreCampaign());
  EXPECT_FALSE(standing.PreCampaign());
}

}  // namespace
}  // namespace quorate::raft
