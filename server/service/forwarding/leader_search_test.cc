#include "server/service/forwarding/leader_search.h"

#include <chrono>
#include <cstdint>
#include <set>

#include "gtest/gtest.h"
#include "proto/error_detail.h"

namespace quorate {
namespace {

class LeaderSearchTest : public testing::Test {
 protected:
  void Refuse(uint64_t by, kv::v1::Reason reason, uint64_t named = 0) {
    kv::v1::ErrorDetail detail;
    detail.set_reason(reason);
    detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
    detail.mutable_leader()->set_node_id(named);
    search_.Refused(NodeId(by), MakeError(detail, "no"));
  }
  LeaderSearch::Step Next() {
    return search_.Next(
        {NodeId(1), NodeId(2), NodeId(3)},
        [this](NodeId node) { return !silent_.contains(node.value()); }, now_);
  }
  // How long it goes on where nobody ever leads.
  Duration SearchInVain() {
    const MonotonicTime begin = now_;
    for (auto step = Next(); !step.ask.IsZero() || step.pause > Duration::zero(); step = Next()) {
      now_ += step.pause;
      if (!step.ask.IsZero()) {
        Refuse(step.ask.value(), kv::v1::REASON_NO_LEADER);
      }
    }
    return now_ - begin;
  }

  MonotonicTime now_{std::chrono::hours(1)};
  std::set<uint64_t> silent_;
  LeaderSearch search_{now_, now_ + std::chrono::minutes(1)};
};

TEST_F(LeaderSearchTest, FollowsWhatFollowersNameButNotInACircle) {
  Refuse(1, kv::v1::REASON_NOT_LEADER, 3);
  EXPECT_EQ(Next().ask, NodeId(3));
  Refuse(3, kv::v1::REASON_NOT_LEADER, 1);
  EXPECT_EQ(Next().ask, NodeId(2));
  Refuse(2, kv::v1::REASON_NOT_LEADER, 3);
  EXPECT_EQ(Next().pause, LeaderSearch::kPauseFirst);
  EXPECT_EQ(Next().ask, NodeId(3));
}

TEST_F(LeaderSearchTest, AsksNobodyWhoIsSilent) {
  silent_ = {1, 3};
  Refuse(4, kv::v1::REASON_NOT_LEADER, 3);
  EXPECT_EQ(Next().ask, NodeId(2));
}

TEST_F(LeaderSearchTest, LeavesTheClientHalfOfItsTime) {
  const Duration of_a_minute = SearchInVain();
  EXPECT_LE(of_a_minute, LeaderSearch::kTimeMax);
  EXPECT_GT(of_a_minute, LeaderSearch::kTimeMax - LeaderSearch::kPauseMax);
  search_ = LeaderSearch(now_, now_ + std::chrono::seconds(1));
  EXPECT_LE(SearchInVain(), std::chrono::milliseconds(500));
}

TEST_F(LeaderSearchTest, DoesNotWaitForWhatStays) {
  Refuse(1, kv::v1::REASON_CORRUPT);
  Refuse(2, kv::v1::REASON_STORE_POISONED);
  Refuse(3, kv::v1::REASON_TOO_STALE);
  EXPECT_EQ(SearchInVain(), Duration::zero());
}

}  // namespace
}  // namespace quorate
