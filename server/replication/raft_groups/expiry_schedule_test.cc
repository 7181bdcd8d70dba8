#include "server/replication/raft_groups/expiry_schedule.h"

#include <chrono>

#include "gtest/gtest.h"

namespace quorate {
namespace {

constexpr MonotonicTime kDueAt{std::chrono::seconds(9)};

TEST(ExpiryScheduleTest, TheEarliestThatIsDueComesFirst) {
  ExpirySchedule schedule;
  schedule.Report(GroupId(1), ExpiryRequest{.at = kDueAt + Duration(1), .rows = 1});
  schedule.Report(GroupId(2), ExpiryRequest{.at = kDueAt, .rows = 1});
  EXPECT_EQ(schedule.Next(kDueAt - Duration(1)), std::nullopt);
  EXPECT_EQ(schedule.Next(kDueAt + Duration(1)), GroupId(2));
  schedule.Report(GroupId(2), std::nullopt);
  EXPECT_EQ(schedule.Next(kDueAt + Duration(1)), GroupId(1));
}

TEST(ExpiryScheduleTest, AllGroupsTogetherHaveSoManyRowsUnderWay) {
  ExpirySchedule schedule;
  for (uint64_t group = 1; group <= 100; ++group) {
    schedule.Report(GroupId(group), ExpiryRequest{.at = kDueAt, .rows = 1000});
  }
  uint32_t rows = 0;
  while (const auto next = schedule.Next(kDueAt)) {
    schedule.Report(*next, ExpiryRequest{.rows = 1000, .inflight = true});
    rows += 1000;
  }
  EXPECT_EQ(rows, ExpirySchedule::kInflightRowsMax);
  schedule.Report(GroupId(1), std::nullopt);
  EXPECT_EQ(schedule.Next(kDueAt), GroupId(5));
}

TEST(ExpiryPaceTest, ACommandOfAnEarlierTermIsNotWaitedFor) {
  ExpiryPace pace;
  pace.OnApplied({.index = raft::LogIndex(1), .due_at = kDueAt}, kDueAt);
  pace.OnProposed(raft::Term(1), raft::LogIndex(9), kDueAt);
  EXPECT_EQ(pace.NextRequest(raft::Term(1), kDueAt, ExpiryPace::Membership::kStable, kDueAt),
            (ExpiryRequest{.rows = 16, .inflight = true}));
  EXPECT_EQ(pace.NextRequest(raft::Term(2), kDueAt, ExpiryPace::Membership::kStable, kDueAt),
            (ExpiryRequest{.at = kDueAt, .rows = 16}));
}

TEST(ExpiryPaceTest, ACommandThatIsStuckCountsForNoRows) {
  ExpiryPace pace;
  pace.OnProposed(raft::Term(1), raft::LogIndex(9), kDueAt);
  EXPECT_EQ(pace.NextRequest(raft::Term(1), kDueAt, ExpiryPace::Membership::kStable,
                             kDueAt + ExpiryPace::kStuckAfter),
            (ExpiryRequest{.rows = 0, .inflight = true}));
}

TEST(ExpiryPaceTest, ATrickleIsGathered) {
  ExpiryPace pace;
  pace.OnProposed(raft::Term(1), raft::LogIndex(9), kDueAt);
  pace.OnApplied({.index = raft::LogIndex(9), .due_at = kDueAt + Duration(1)}, kDueAt);
  EXPECT_EQ(pace.NextRequest(raft::Term(1), kDueAt, ExpiryPace::Membership::kStable, kDueAt),
            (ExpiryRequest{.at = kDueAt + ExpiryPace::kPause, .rows = 16}));
}

TEST(ExpiryPaceTest, WritesPayForTwiceTheirRowsWhileExpiryIsBehind) {
  ExpiryPace pace;
  pace.OnApplied({.index = raft::LogIndex(1), .due_at = kDueAt}, kDueAt);
  EXPECT_EQ(pace.OnWritten(1000, 0, kDueAt), 0u);
  const MonotonicTime late = kDueAt + 2 * ExpiryPace::kPause;
  EXPECT_EQ(pace.OnWritten(1000, 0, late), 2u);
  EXPECT_EQ(pace.OnWritten(250, 0, late), 0u);
  EXPECT_EQ(pace.OnWritten(250, 0, late), 1u);
  EXPECT_EQ(pace.OnWritten(1, size_t{4} << 20, late), 1u);
}

}  // namespace
}  // namespace quorate
