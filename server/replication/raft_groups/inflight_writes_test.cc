#include "server/replication/raft_groups/inflight_writes.h"

#include "gtest/gtest.h"

namespace quorate {
namespace {

using raft::LogIndex;
using raft::Term;

constexpr MonotonicTime kWrittenAt{std::chrono::seconds(1)};

// Writes of one replica, which tell how they ended.
class OpenWritesTest : public ::testing::Test {
 protected:
  std::shared_ptr<WriteRequest> Propose(uint64_t term, uint64_t index) {
    auto write = std::make_shared<WriteRequest>(
        GroupId(1), internal::v1::Command(),
        CallOptions{.deadline = kWrittenAt + std::chrono::seconds(1)},
        [this](const absl::StatusOr<WriteAnswer>& answer) { refused_ += answer.ok() ? 0 : 1; });
    write->MarkProposed(Term(term), LogIndex(index));
    writes_.Add(write);
    return write;
  }
  static raft::Entry EntryAt(uint64_t term, uint64_t index) {
    return {.term = Term(term), .index = LogIndex(index), .payload = nullptr};
  }

  DeadlineQueue deadlines_;
  InflightWrites writes_{&deadlines_};
  int refused_ = 0;
};

TEST_F(OpenWritesTest, WriteLeavesWithItsOwnEntry) {
  Propose(2, 4);
  const auto second = Propose(2, 6);
  Propose(2, 7);
  const auto committed =
      writes_.TakeCommitted({EntryAt(2, 4), EntryAt(2, 5), EntryAt(2, 6)}, kWrittenAt);
  ASSERT_EQ(committed.size(), 2U);
  EXPECT_EQ(committed[1], second);
  EXPECT_EQ(writes_.size(), 3U) << "none has its answer yet";
  writes_.Finish(*second);
  EXPECT_EQ(writes_.size(), 2U);
  EXPECT_EQ(deadlines_.size(), 2U);
  EXPECT_EQ(refused_, 0);
}

TEST_F(OpenWritesTest, WriteWhosePlaceAnotherTookIsNotAnsweredAsDone) {
  Propose(2, 4);
  Propose(2, 5);
  EXPECT_TRUE(writes_.TakeCommitted({EntryAt(3, 4)}, kWrittenAt).empty());
  EXPECT_EQ(refused_, 1);
  EXPECT_EQ(writes_.size(), 1U);
}

TEST_F(OpenWritesTest, WritesOfEarlierTermsEndWithTheirLeader) {
  Propose(2, 4);
  Propose(2, 5);
  writes_.OnRoleChanged(Term(2));
  EXPECT_EQ(refused_, 0) << "it still leads in that term";
  writes_.OnRoleChanged(Term(3));
  EXPECT_EQ(refused_, 2);
  Propose(3, 6);
  writes_.OnRoleChanged(Term());
  EXPECT_EQ(refused_, 3);
  EXPECT_EQ(writes_.size(), 0U);
  EXPECT_EQ(deadlines_.size(), 0U);
}

TEST_F(OpenWritesTest, WriteIsMarkedWhenItsEntryIsDurable) {
  const auto first = Propose(2, 4);
  const auto second = Propose(2, 5);
  writes_.MarkDurable(LogIndex(4), kWrittenAt);
  writes_.MarkDurable(LogIndex(5), kWrittenAt + std::chrono::seconds(1));
  EXPECT_EQ(first->stages.At(RequestStage::kDurable), kWrittenAt);
  EXPECT_EQ(second->stages.At(RequestStage::kDurable), kWrittenAt + std::chrono::seconds(1));
}

}  // namespace
}  // namespace quorate
