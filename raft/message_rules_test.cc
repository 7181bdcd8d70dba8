#include "raft/message_rules.h"

#include <utility>

#include "gtest/gtest.h"
#include "raft/testing/memory_log.h"

namespace quorate::raft {
namespace {

constexpr ReplicaId kLeaderOfThree(2);
constexpr ReplicaId kStranger(9);

// Replica 1 of three follows 2 in term 5; its log ends with entry 1 of term 4.
class MessageRulesTest : public testing::Test {
 protected:
  MessageRulesTest() {
    role_state_.Follow(Term(5), kLeaderOfThree);
    log_.Append(Entry{Term(4), LogIndex(1), EntryKind::kNoop, nullptr});
  }

  [[nodiscard]] bool Takes(ReplicaId from, MessageBody body, uint64_t term = 5) const {
    return AcceptsSender(Message{from, ReplicaId(1), Term(term), std::move(body)},
                         {role_state_, group_, log_});
  }

  MemoryLog storage_;
  RaftLog log_{&storage_, LogIndex(0)};
  RoleState role_state_{ReplicaId(1), HardState{}};
  Configuration group_{
      .voters = {ReplicaId(1), ReplicaId(2), ReplicaId(3)}, .outgoing = {}, .learners = {}};
};

TEST_F(MessageRulesTest, StrangersAreHeardWhereTheyMayBeNewerMembers) {
  EXPECT_TRUE(Takes(ReplicaId(3), VoteRequest{}));
  EXPECT_FALSE(Takes(kStranger, VoteRequest{LogIndex(9), Term(3)})) << "it lacks an entry";
  EXPECT_TRUE(Takes(kStranger, VoteRequest{LogIndex(1), Term(4)}));
  EXPECT_FALSE(Takes(kStranger, PreVoteRequest{}));
  EXPECT_TRUE(Takes(kStranger, PreVoteRequest{LogIndex(1), Term(4)}));
  EXPECT_TRUE(Takes(kStranger, AppendRequest{}));
  EXPECT_FALSE(Takes(kStranger, AppendResponse{}));
  group_ = {};
  EXPECT_TRUE(Takes(kStranger, AppendResponse{})) << "who knows no group knows no strangers";
}

TEST_F(MessageRulesTest, RemovedLeaderMayNameItsSuccessor) {
  group_.voters = {ReplicaId(1), ReplicaId(3)};
  EXPECT_TRUE(Takes(kLeaderOfThree, TimeoutNowRequest{}));
  EXPECT_FALSE(Takes(kLeaderOfThree, TimeoutNowRequest{}, 6));
  EXPECT_FALSE(Takes(kStranger, TimeoutNowRequest{}));
}

TEST_F(MessageRulesTest, LaterTermIsEnteredUnlessItIsOnlyAskedFor) {
  constexpr bool kProtects = true;
  EXPECT_EQ(ClassifyLaterTerm(PreVoteRequest{}, !kProtects), LaterTerm::kKeepsTerm);
  EXPECT_EQ(ClassifyLaterTerm(PreVoteResponse{true}, !kProtects), LaterTerm::kKeepsTerm);
  EXPECT_EQ(ClassifyLaterTerm(PreVoteResponse{false}, !kProtects), LaterTerm::kEnters);
  EXPECT_EQ(ClassifyLaterTerm(AppendResponse{}, kProtects), LaterTerm::kEnters);
  EXPECT_EQ(ClassifyLaterTerm(AppendRequest{}, kProtects), LaterTerm::kFollows);
  EXPECT_EQ(ClassifyLaterTerm(HeartbeatRequest{}, kProtects), LaterTerm::kFollows);
  EXPECT_EQ(ClassifyLaterTerm(TimeoutNowRequest{}, kProtects), LaterTerm::kFollows);
}

TEST_F(MessageRulesTest, RivalIsRefusedWhileALeaderIsProtected) {
  VoteRequest rival;
  EXPECT_EQ(ClassifyLaterTerm(rival, /*protects_leader=*/true), LaterTerm::kRefused);
  EXPECT_EQ(ClassifyLaterTerm(rival, /*protects_leader=*/false), LaterTerm::kEnters);
  rival.leadership_transfer = true;
  EXPECT_EQ(ClassifyLaterTerm(rival, /*protects_leader=*/true), LaterTerm::kEnters);
}

TEST_F(MessageRulesTest, RequestsOfOlderTermsAreAnsweredAndAnswersAreNot) {
  const auto answer = AnswerToOlderTerm(AppendRequest{LogIndex(7), Term(3), {}, {}}, LogIndex(1));
  ASSERT_TRUE(answer && std::holds_alternative<AppendResponse>(*answer));
  EXPECT_FALSE(std::get<AppendResponse>(*answer).accepted);
  EXPECT_EQ(std::get<AppendResponse>(*answer).rejected_index, LogIndex(7));
  EXPECT_EQ(std::get<AppendResponse>(*answer).conflict_index, LogIndex(2));
  EXPECT_TRUE(AnswerToOlderTerm(HeartbeatRequest{}, LogIndex(1)));
  EXPECT_TRUE(AnswerToOlderTerm(VoteRequest{}, LogIndex(1)));
  EXPECT_TRUE(AnswerToOlderTerm(PreVoteRequest{}, LogIndex(1)));
  EXPECT_FALSE(AnswerToOlderTerm(AppendResponse{}, LogIndex(1)));
  EXPECT_FALSE(AnswerToOlderTerm(TimeoutNowRequest{}, LogIndex(1)));
}

}  // namespace
}  // namespace quorate::raft
