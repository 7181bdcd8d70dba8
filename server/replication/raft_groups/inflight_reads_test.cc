#include "server/replication/raft_groups/inflight_reads.h"

#include <utility>

#include "gtest/gtest.h"

namespace quorate {
namespace {

using raft::LogIndex;

constexpr MonotonicTime kReadAt{std::chrono::seconds(1)};

// Reads of one replica, which tell how they ended.
class OpenReadsTest : public ::testing::Test {
 protected:
  std::shared_ptr<ReadRequest> MakeRead() {
    return std::make_shared<ReadRequest>(
        GroupId(1), CallOptions{.deadline = kReadAt + std::chrono::seconds(1)},
        ReadRequest::Get{.key = "key", .done = [this](const absl::StatusOr<ReadAnswer>& answer) {
                           refused_ += answer.ok() ? 0 : 1;
                         }});
  }

  DeadlineQueue deadlines_;
  InflightReads reads_{&deadlines_};
  int refused_ = 0;
};

TEST_F(OpenReadsTest, ReadWaitsForItsRoundAndThenForItsIndex) {
  EXPECT_EQ(reads_.BeginRound(), 0U) << "nobody waits for one";
  reads_.Gather(MakeRead());
  reads_.Gather(MakeRead());
  const uint64_t round = reads_.BeginRound();
  EXPECT_NE(round, 0U);
  EXPECT_EQ(reads_.BeginRound(), 0U) << "both are in the first";
  EXPECT_TRUE(reads_.TakeServable(LogIndex(9), kReadAt).empty()) << "it is not confirmed";
  reads_.Confirm(round, LogIndex(5));
  EXPECT_TRUE(reads_.TakeServable(LogIndex(4), kReadAt).empty());
  const auto servable = reads_.TakeServable(LogIndex(5), kReadAt);
  EXPECT_EQ(servable.size(), 2U);
  EXPECT_TRUE(reads_.TakeServable(LogIndex(5), kReadAt).empty()) << "they were taken";
  EXPECT_EQ(reads_.size(), 2U) << "they have no answer yet";
  for (const auto& read : servable) {
    reads_.Finish(*read);
  }
  EXPECT_EQ(reads_.size(), 0U);
  EXPECT_EQ(deadlines_.size(), 0U);
}

TEST_F(OpenReadsTest, OnlyWhatIsAskedOfTheLogWaitsForIt) {
  reads_.ServeUnderLease(MakeRead());
  auto later = MakeRead();
  later->applied_from = LogIndex(3);
  reads_.ServeAsApplied(std::move(later));
  const auto first = reads_.TakeServable(LogIndex(2), kReadAt);
  ASSERT_EQ(first.size(), 1U);
  EXPECT_EQ(first[0]->served_by, kv::v1::SERVED_BY_LEADER_LEASE);
  const auto second = reads_.TakeServable(LogIndex(3), kReadAt);
  ASSERT_EQ(second.size(), 1U);
  EXPECT_EQ(second[0]->served_by, kv::v1::SERVED_BY_REPLICA);
}

TEST_F(OpenReadsTest, RefusedRoundTakesItsReadsAlone) {
  reads_.Gather(MakeRead());
  const uint64_t refused = reads_.BeginRound();
  reads_.Gather(MakeRead());
  const uint64_t confirmed = reads_.BeginRound();
  reads_.RefuseRound(refused, {.reason = kv::v1::REASON_NO_LEADER, .message = "none"});
  EXPECT_EQ(refused_, 1);
  EXPECT_EQ(reads_.size(), 1U);
  reads_.Confirm(refused, LogIndex(1));
  reads_.Confirm(confirmed, LogIndex(1));
  EXPECT_EQ(reads_.TakeServable(LogIndex(1), kReadAt).size(), 1U);
}

TEST_F(OpenReadsTest, AllAreRefusedWhereverTheyAre) {
  reads_.Gather(MakeRead());
  reads_.Confirm(reads_.BeginRound(), LogIndex(7));
  reads_.Gather(MakeRead());
  EXPECT_NE(reads_.BeginRound(), 0U);
  reads_.Gather(MakeRead());
  reads_.ServeUnderLease(MakeRead());
  reads_.RefuseAll({.reason = kv::v1::REASON_SHUTTING_DOWN, .message = "bye"});
  EXPECT_EQ(refused_, 4);
  EXPECT_EQ(reads_.size(), 0U);
  EXPECT_EQ(deadlines_.size(), 0U);
}

}  // namespace
}  // namespace quorate
