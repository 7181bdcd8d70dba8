#include "server/replication/raft_groups/leadership_control.h"

#include <optional>
#include <utility>

#include "server/replication/raft_groups/test_parts.h"

namespace quorate {
namespace {

class OfficeTest : public GroupPartTest {
 protected:
  std::shared_ptr<TransferRequest> TransferTo(uint64_t node) {
    answer_.reset();
    return std::make_shared<TransferRequest>(
        spec_.group, NodeId(node), CallOptions{.deadline = raft_.now() + std::chrono::seconds(9)},
        [this](absl::Status status) { answer_ = std::move(status); });
  }

  DeadlineQueue deadlines_;
  ImpairedNodes impaired_;
  LeadershipControl leadership_{&context_, &deadlines_, &impaired_};
  std::optional<absl::Status> answer_;
};

TEST_F(OfficeTest, WhoeverWaitsForATransferHearsWhenAnotherLeads) {
  leadership_.Transfer(TransferTo(3), spec_, &raft_.node(1), raft_.now());
  leadership_.Check(raft_.node(1));
  EXPECT_EQ(answer_, std::nullopt) << "it is under way";
  raft_.Pump(1);
  raft_.DeliverAll();
  EXPECT_EQ(raft_.Leader(), 3U);
  leadership_.Check(raft_.node(1));
  EXPECT_EQ(answer_, absl::OkStatus());
  EXPECT_EQ(deadlines_.size(), 0U);
}

TEST_F(OfficeTest, SecondTransferDoesNotTakeThePlaceOfTheFirst) {
  auto hold = std::make_shared<int>();
  const std::weak_ptr<int> held = hold;
  leadership_.HandOver(spec_, std::move(hold), &raft_.node(1), raft_.now());
  EXPECT_TRUE(leadership_.IsHandingOver());
  const uint64_t successor = raft_.node(1).Status().transfer_target.value();
  leadership_.Transfer(TransferTo(successor), spec_, &raft_.node(1), raft_.now());
  ASSERT_TRUE(answer_);
  EXPECT_FALSE(answer_->ok());
  EXPECT_FALSE(held.expired());
  leadership_.Stop({.reason = kv::v1::REASON_SHUTTING_DOWN, .message = "bye"});
  EXPECT_TRUE(held.expired());
}

TEST_F(OfficeTest, StuckLeaderTriesEachVoterInTurn) {
  impaired_[NodeId(2)].slow = true;
  for (const uint64_t expected : {3U, 2U, 3U, 2U}) {
    leadership_.YieldIfImpaired(spec_, /*is_stuck=*/true, &raft_.node(1), raft_.now(), [] {});
    EXPECT_EQ(raft_.node(1).Status().transfer_target.value(), expected);
    raft_.Pump(1);
    raft_.network().clear();  // as a replica does that is stuck too
    raft_.Run(2 * context_.options.election_timeout_min);
    ASSERT_EQ(raft_.Leader(), 1U);
  }
}

TEST_F(OfficeTest, LeaderThatIsStuckAgainBeginsWithTheBestVoter) {
  impaired_[NodeId(2)].slow = true;
  for (int time = 0; time < 2; ++time) {
    leadership_.YieldIfImpaired(spec_, /*is_stuck=*/true, &raft_.node(1), raft_.now(), [] {});
    EXPECT_EQ(raft_.node(1).Status().transfer_target.value(), 3U);
    raft_.Pump(1);
    raft_.network().clear();
    raft_.Run(2 * context_.options.election_timeout_min);
    leadership_.YieldIfImpaired(spec_, /*is_stuck=*/false, &raft_.node(1), raft_.now(), [] {});
  }
}

TEST_F(OfficeTest, LeaderYieldsOncePerDamage) {
  context_.damaged.Add(GroupId(8), {.replica = ReplicaId(80)});
  leadership_.YieldIfDamaged(spec_, &raft_.node(1), raft_.now());
  EXPECT_TRUE(raft_.node(1).Status().transfer_target.IsZero()) << "another group's";
  context_.damaged.Add(spec_.group, {.replica = spec_.self});
  leadership_.YieldIfDamaged(spec_, &raft_.node(1), raft_.now());
  EXPECT_FALSE(raft_.node(1).Status().transfer_target.IsZero());
  raft_.Pump(1);
  raft_.DeliverAll();
  const uint64_t successor = raft_.Leader();
  EXPECT_NE(successor, 1U);
  EXPECT_TRUE(raft_.Transfer(successor, 1).ok());
  raft_.DeliverAll();
  EXPECT_EQ(raft_.Leader(), 1U);
  context_.damaged.Add(GroupId(8), {.replica = ReplicaId(80)});
  leadership_.YieldIfDamaged(spec_, &raft_.node(1), raft_.now());
  EXPECT_TRUE(raft_.node(1).Status().transfer_target.IsZero());
}

}  // namespace
}  // namespace quorate
