#include <algorithm>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "server/replication/testing/test_cluster.h"

namespace quorate::testing {
namespace {

// Writes that take several log entries, and what happens between their chunks.
class LargeWriteTest : public ::testing::Test {
 protected:
  static constexpr size_t kChunkBytes = 1000;

  LargeWriteTest()
      : cluster_(3, {.log_keep_bytes = 2 * kChunkBytes, .chunks = {kChunkBytes, kChunkBytes}}) {
    cluster_.Begin();
    while (value_.size() < 40 * kChunkBytes) {
      value_ += std::to_string(value_.size());
    }
  }

  kv::v1::ReplicaStatus StatusOf(uint64_t node) {
    return cluster_.Status(node, /*checksum=*/true).at(0);
  }
  PendingAnswer<WriteAnswer> PutLarge(const std::string& key) {
    return cluster_.Put(1,
                        {.key = key, .value = value_ + key, .timeout = std::chrono::seconds(30)});
  }
  // Returns once about half of the chunks are applied. The leader's disk holds up the rest.
  PendingAnswer<WriteAnswer> PutHalf() {
    cluster_.on_message = [this, half = StatusOf(1).last_index() + 20](const auto& message) {
      if (message.append_request().previous_index() >= half) {
        cluster_.node(1).writer->Hold();
      }
    };
    auto put = PutLarge("a");
    cluster_.scheduler.RunFor(std::chrono::milliseconds(300));
    cluster_.on_message = nullptr;
    EXPECT_FALSE(put->answer);
    EXPECT_GT(StatusOf(2).applied_index(), 10);
    return put;
  }
  void ExpectEverywhere(uint64_t records) {
    ASSERT_TRUE(cluster_.AwaitConvergence());
    for (uint64_t node = 1; node <= 3; ++node) {
      EXPECT_EQ(StatusOf(node).records(), records) << node;
      EXPECT_EQ(StatusOf(node).checksum(), StatusOf(1).checksum()) << node;
    }
  }

  TestCluster cluster_;
  std::string value_;
};

TEST_F(LargeWriteTest, TravelsInSmallMessagesAndKeepsItsPlaceAmongOtherWrites) {
  size_t largest = 0;
  cluster_.on_message = [&](const auto& message) {
    largest = std::max(largest, message.ByteSizeLong());
  };
  PutLarge("a");
  PutLarge("b");
  ASSERT_TRUE(cluster_.Await(cluster_.Put(1, {.key = "b", .value = "later"})).ok());
  EXPECT_EQ(cluster_.Await(cluster_.Get(1, "a"))->value, value_ + "a");
  EXPECT_EQ(cluster_.Await(cluster_.Get(1, "b"))->value, "later");
  ExpectEverywhere(2);
  cluster_.on_message = nullptr;
  EXPECT_LT(largest, 4 * kChunkBytes);
}

TEST_F(LargeWriteTest, HasNoEffectIfItsLeaderStopsHalfway) {
  const auto put = PutHalf();
  EXPECT_FALSE(cluster_.Await(cluster_.Get(1, "a"))->found);
  cluster_.node(1).Stop();
  EXPECT_EQ(OutcomeOf(cluster_.Await(put).status()), kv::v1::OUTCOME_UNKNOWN);
  const uint64_t leader = cluster_.AwaitLeader(1);
  ASSERT_TRUE(cluster_.Await(cluster_.Put(leader, {.key = "b", .value = value_})).ok());
  EXPECT_EQ(cluster_.Await(cluster_.Get(leader, "b"))->value, value_);
  cluster_.node(1).Start();
  ExpectEverywhere(1);
}

TEST_F(LargeWriteTest, DoesNotTurnBackTheTimeOfExpiringKeys) {
  internal::v1::Command expiring;
  expiring.mutable_put()->set_key("b");
  expiring.mutable_put()->set_ttl_ms(60'000);
  ASSERT_TRUE(cluster_.Await(cluster_.Write(1, expiring)).ok());
  cluster_.scheduler.RunFor(std::chrono::seconds(50));
  PutHalf();
  EXPECT_NEAR(static_cast<double>(cluster_.Await(cluster_.Get(1, "b"))->ttl_ms), 10'000, 1000);
}

TEST_F(LargeWriteTest, ABackupsPauseReleasesAllChunks) {
  PutHalf();
  ASSERT_LT(StatusOf(2).last_index(), StatusOf(1).last_index());
  internal::v1::Command pause;
  pause.mutable_pause();
  cluster_.Write(1, pause);
  cluster_.scheduler.RunFor(std::chrono::milliseconds(50));
  EXPECT_EQ(StatusOf(2).last_index(), StatusOf(1).last_index());
}

TEST_F(LargeWriteTest, AFollowerThatRestartsHalfwayBeginsBeforeTheChunks) {
  const auto put = PutHalf();
  cluster_.node(2).Stop();
  cluster_.node(2).Start();
  EXPECT_EQ(cluster_.node(2)
                .data->LoadMeta(cluster_.SpecOf(2).self)
                .value()
                .value_or(internal::v1::ReplicaMeta())
                .applied_index(),
            1);
  cluster_.node(1).writer->Release();
  ASSERT_TRUE(cluster_.Await(put).ok());
  ExpectEverywhere(1);
}

TEST_F(LargeWriteTest, ASnapshotThatIsTakenHalfwayLeavesTheChunksToTheLog) {
  cluster_.Isolate(3);
  ASSERT_TRUE(cluster_.Await(PutLarge("b")).ok());
  cluster_.scheduler.RunFor(std::chrono::seconds(5));
  const auto put = PutHalf();
  cluster_.Heal(3);
  ASSERT_TRUE(cluster_.scheduler.RunUntil(
      [&] { return cluster_.node(3).metrics->Sum("quorate_snapshots_installed_total") > 0; }));
  cluster_.node(1).writer->Release();
  ASSERT_TRUE(cluster_.Await(put).ok());
  ExpectEverywhere(2);
}

TEST_F(LargeWriteTest, ALeaderThatIsCutOffHalfwayFollowsItsSuccessor) {
  PutHalf();
  cluster_.Isolate(1);
  cluster_.node(1).writer->Release();
  const uint64_t leader = cluster_.AwaitLeader(1);
  cluster_.Heal(1);
  ASSERT_TRUE(cluster_.Await(cluster_.Put(leader, {.key = "b", .value = value_})).ok());
  ExpectEverywhere(1);
}

}  // namespace
}  // namespace quorate::testing
