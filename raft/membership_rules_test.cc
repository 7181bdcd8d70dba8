#include "raft/membership_rules.h"

#include <initializer_list>

#include "gtest/gtest.h"

namespace quorate::raft {
namespace {

constexpr uint64_t kLagMax = 2;
constexpr MonotonicTime kAllHeard{std::chrono::seconds(100)};
const RaftConfig kOfLeaderOne = [] {
  RaftConfig config;
  config.self = ReplicaId(1);
  return config;
}();

std::vector<ReplicaId> Replicas(std::initializer_list<uint64_t> ids) {
  return {ids.begin(), ids.end()};
}

// Leader 1 with voters 2 and 3 and learner 4, all of which hold its ten entries.
class MembershipRulesTest : public testing::Test {
 protected:
  MembershipRulesTest() : replication_(kOfLeaderOne) {
    replication_.Start(now_, LogIndex(10), kAllHeard);
    for (auto& [replica, progress] : replication_.followers()) {
      progress.Accepted(LogIndex(10));
    }
  }

  Progress& Of(uint64_t id) { return *replication_.Find(ReplicaId(id)); }
  absl::StatusCode Ask(const Configuration& target, uint64_t last_index = 10,
                       MonotonicTime alive_since = kAllHeard - Duration(1)) const {
    return CheckMembershipChange({.from = now_, .to = target},
                                 {.replication = replication_,
                                  .last_index = LogIndex(last_index),
                                  .alive_since = alive_since},
                                 kLagMax)
        .code();
  }

  const Configuration now_{
      .voters = Replicas({1, 2, 3}), .outgoing = {}, .learners = Replicas({4}), .epoch = 5};
  const Configuration four_votes_{
      .voters = Replicas({1, 2, 4}), .outgoing = {}, .learners = {}, .epoch = 5};
  Replication replication_;
};

TEST_F(MembershipRulesTest, OlderWishUndoesNoNewerOne) {
  Configuration older = four_votes_;
  older.epoch = 4;
  EXPECT_EQ(Ask(older), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(Ask(now_), absl::StatusCode::kAlreadyExists);
  EXPECT_EQ(Ask(four_votes_), absl::StatusCode::kOk);
}

TEST_F(MembershipRulesTest, NewVoterHasCaughtUpAndIsHeardOf) {
  EXPECT_EQ(Ask(four_votes_, 10 + kLagMax), absl::StatusCode::kOk);
  EXPECT_EQ(Ask(four_votes_, 10 + kLagMax + 1), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(Ask(four_votes_, 10, kAllHeard), absl::StatusCode::kFailedPrecondition);
  Configuration stranger = four_votes_;
  stranger.voters.emplace_back(9);
  EXPECT_EQ(Ask(stranger), absl::StatusCode::kFailedPrecondition);
}

TEST_F(MembershipRulesTest, MostVotersAreWhole) {
  const Configuration pair{.voters = Replicas({1, 2}), .outgoing = {}, .learners = {}, .epoch = 5};
  EXPECT_EQ(Ask(pair), absl::StatusCode::kOk);
  Of(2).BeginLife(1, LogIndex(11));
  EXPECT_EQ(Ask(pair), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(Ask(four_votes_), absl::StatusCode::kOk) << "one of three may return";
}

TEST_F(MembershipRulesTest, MostOfThoseWhoStayAreHeardOf) {
  const auto keep = [](std::initializer_list<uint64_t> voters) {
    return Configuration{
        .voters = Replicas(voters), .outgoing = {}, .learners = Replicas({4}), .epoch = 5};
  };
  const MonotonicTime later = kAllHeard + Duration(2);
  Of(3).Heard(1, later);
  EXPECT_EQ(Ask(keep({2}), 10, later - Duration(1)), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(Ask(keep({3}), 10, later - Duration(1)), absl::StatusCode::kOk);
  // A leader that was elected just now has heard of nobody, and counts on all.
  replication_.Start(now_, LogIndex(10), later);
  EXPECT_EQ(Ask(keep({2})), absl::StatusCode::kFailedPrecondition);
  Of(2).Accepted(LogIndex(10));
  EXPECT_EQ(Ask(keep({2})), absl::StatusCode::kOk);
}

TEST(CheckTargetTest, NobodyAsksForAJointConfiguration) {
  Configuration target{.voters = Replicas({1, 2}), .outgoing = {}, .learners = {}, .epoch = 0};
  EXPECT_TRUE(CheckTarget(target).ok());
  target.outgoing = Replicas({1, 2, 3});
  EXPECT_EQ(CheckTarget(target).code(), absl::StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace quorate::raft
