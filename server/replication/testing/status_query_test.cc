#include "server/replication/raft_groups/status_query.h"

#include <optional>
#include <string>
#include <utility>

#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "server/replication/testing/test_cluster.h"

namespace quorate::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// The node has more data than is read at a time, and its background loop stands still.
class StatusQueryTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.Begin();
    for (int i = 0; i < kKeys; ++i) {
      const std::string key = "k" + std::to_string(i);
      ASSERT_TRUE(
          cluster_.Await(cluster_.Put(1, {.key = key, .value = std::string(100'000, 'v')})).ok());
    }
    node_.background_loop->Pause();
  }

  // The answer comes to answer_.
  void Ask(StatusQuery::Options question) {
    node_.host->ListReplicasFor(
        std::move(question),
        [this](absl::StatusOr<StatusQuery::Answers> answer) { answer_ = std::move(answer); });
    cluster_.scheduler.RunFor(milliseconds(10));
  }
  bool GoOnUntilAnswered() {
    node_.background_loop->Resume();
    return cluster_.scheduler.RunUntil([this] { return answer_.has_value(); });
  }

  static constexpr int kKeys = 30;
  TestCluster cluster_{1};
  TestNode& node_ = cluster_.node(1);
  std::optional<absl::StatusOr<StatusQuery::Answers>> answer_;
};

TEST_F(StatusQueryTest, OthersHaveTheirTurnBeforeAllIsSummedUp) {
  Ask({.checksum = true});
  const auto page = cluster_.ReadPage(1, {.begin = "", .end = "", .limit = 1, .bytes_max = 1000});
  cluster_.scheduler.RunFor(milliseconds(10));
  node_.background_loop->Resume();
  ASSERT_TRUE(cluster_.Await(page).ok());
  EXPECT_FALSE(answer_.has_value());
  ASSERT_TRUE(GoOnUntilAnswered());
  ASSERT_TRUE(answer_->ok()) << answer_->status();
  EXPECT_EQ((*answer_)->at(0).records(), uint64_t{kKeys});
}

TEST_F(StatusQueryTest, NothingIsSummedUpForWhoHasLeft) {
  Ask({.checksum = true, .deadline = cluster_.scheduler.Now() + seconds(1)});
  cluster_.scheduler.RunFor(seconds(1));
  ASSERT_TRUE(GoOnUntilAnswered());
  EXPECT_EQ(ReasonOf(answer_->status()), kv::v1::REASON_DEADLINE) << answer_->status();
}

TEST_F(StatusQueryTest, AHostThatStopsWaitsForOnePart) {
  Ask({.checksum = true});
  node_.background_loop->Post([this] { node_.background_loop->Pause(); });
  cluster_.scheduler.RunFor(milliseconds(10));
  node_.background_loop->Resume();
  cluster_.scheduler.RunFor(milliseconds(10));
  EXPECT_FALSE(answer_.has_value());
  node_.Stop();
  ASSERT_TRUE(answer_.has_value());
  EXPECT_EQ(ReasonOf(answer_->status()), kv::v1::REASON_SHUTTING_DOWN) << answer_->status();
}

TEST_F(StatusQueryTest, WhoAsksForOneKeyspaceHearsOfNoOther) {
  Ask({.keyspace = "others", .checksum = true});
  ASSERT_TRUE(GoOnUntilAnswered());
  ASSERT_TRUE(answer_->ok()) << answer_->status();
  EXPECT_TRUE((*answer_)->empty());
  answer_.reset();
  Ask({.keyspace = "orders", .checksum = true});
  ASSERT_TRUE(GoOnUntilAnswered());
  ASSERT_TRUE(answer_->ok()) << answer_->status();
  EXPECT_EQ((*answer_)->size(), 1U);
}

}  // namespace
}  // namespace quorate::testing
