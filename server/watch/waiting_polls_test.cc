#include "server/watch/waiting_polls.h"

#include "gtest/gtest.h"
#include "server/watch/test_rows.h"

namespace quorate {
namespace {

class WaitingPollsTest : public ::testing::Test {
 protected:
  static constexpr GroupId kGroup{1};

  WaitingPollsTest() {
    feed_.Want(kGroup);
    Wait("a", std::string("a\0", 2));
    Wait("b", std::string("b\0", 2));
    Wait("m", "p");
  }
  void Wait(const std::string& begin, const std::string& end) {
    auto poll = std::make_unique<ChangePoll>();
    poll->request = testing::PollAfter(5, begin, end);
    waiting_.Add(std::move(poll));
  }
  // Who is woken, and from where on it reads.
  std::string Write(uint64_t after, const std::vector<std::string>& keys) {
    const auto row = std::make_shared<internal::v1::ChangeRow>(testing::RowOfPuts(after + 1, keys));
    feed_.Publish({{.group = kGroup,
                    .after_stamp = after,
                    .head = {.era = 1, .stamp = after + 1},
                    .rows = {row}}});
    std::string woken;
    for (const OwnedPoll& poll : waiting_.TakeAffected(feed_, kGroup)) {
      woken += poll->request.begin() + std::to_string(poll->request.cursor().stamp()) + " ";
    }
    return woken;
  }

  ChangeFeed feed_{1, 1'000'000};  // holds one row
  WaitingPolls waiting_;
};

TEST_F(WaitingPollsTest, AWriteWakesWhomItConcernsFromWhereNothingDid) {
  EXPECT_EQ(Write(5, {"aa", "p"}), "");
  EXPECT_EQ(Write(6, {"z", "a"}), "a6 ");
  EXPECT_EQ(Write(7, {"n"}), "m7 ");
  EXPECT_EQ(Write(8, {"b", "b"}), "b8 ");
  EXPECT_TRUE(waiting_.empty());
}

TEST_F(WaitingPollsTest, AWatcherOfARoutingKeySleepsThroughOthers) {
  auto poll = std::make_unique<ChangePoll>();
  poll->request = testing::PollAfter(5);
  poll->request.set_routing_key("u");
  waiting_.Add(std::move(poll));
  EXPECT_EQ(Write(5, {"{v}1"}), "");
  EXPECT_EQ(Write(6, {"{u}1"}), "6 ");
}

TEST_F(WaitingPollsTest, NobodyIsCarriedOverAGap) {
  EXPECT_EQ(Write(5, {"z"}), "");
  EXPECT_EQ(Write(9, {"z"}), "a6 b6 m6 ");
}

}  // namespace
}  // namespace quorate
