#include "raft/role_state.h"

#include "gtest/gtest.h"

namespace quorate::raft {
namespace {

constexpr ReplicaId kSelf(1);
constexpr ReplicaId kOther(2);
constexpr ReplicaId kThird(3);

RoleState StateInTerm(uint64_t term) {
  HardState stored;
  stored.term = Term(term);
  return RoleState(kSelf, stored);
}

TEST(StandingTest, OneVoteATermAndNoneOnceALeaderIsKnown) {
  RoleState role_state = StateInTerm(4);
  EXPECT_TRUE(role_state.IsVoteFree(kOther, Term(4)));
  role_state.Vote(kOther);
  EXPECT_TRUE(role_state.IsVoteFree(kOther, Term(4))) << "its answer may have got lost";
  EXPECT_FALSE(role_state.IsVoteFree(kThird, Term(4)));
  EXPECT_TRUE(role_state.IsVoteFree(kThird, Term(5)));
  EXPECT_TRUE(role_state.Follow(Term(5), ReplicaId()));
  EXPECT_TRUE(role_state.voted_for().IsZero());
  EXPECT_TRUE(role_state.Follow(Term(5), kOther));
  EXPECT_FALSE(role_state.IsVoteFree(kThird, Term(5)));
}

TEST(StandingTest, OnlyACampaignEntersATermByItself) {
  RoleState role_state = StateInTerm(4);
  role_state.Follow(Term(4), kOther);
  EXPECT_TRUE(role_state.PreCampaign());
  EXPECT_EQ(role_state.term(), Term(4));
  EXPECT_TRUE(role_state.leader().IsZero());
  role_state.Campaign();
  EXPECT_EQ(role_state.term(), Term(5));
  EXPECT_EQ(role_state.voted_for(), kSelf);
  role_state.Lead();
  EXPECT_TRUE(role_state.leads());
  EXPECT_EQ(role_state.leader(), kSelf);
}

TEST(StandingTest, TellsOnlyOfWhatChanges) {
  RoleState role_state = StateInTerm(4);
  EXPECT_FALSE(role_state.Follow(Term(4), ReplicaId()));
  EXPECT_TRUE(role_state.Follow(Term(4), kOther));
  EXPECT_FALSE(role_state.Follow(Term(4), kOther)) << "each message of a leader comes by here";
  EXPECT_TRUE(role_state.Follow(Term(5), kOther));
  EXPECT_TRUE(role_state.PreCampaign());
  EXPECT_FALSE(role_state.PreCampaign());
}

}  // namespace
}  // namespace quorate::raft
