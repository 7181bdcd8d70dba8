#include "server/watch/watch_plan.h"

#include "common/routing_key.h"
#include "gtest/gtest.h"

namespace quorate {
namespace {

class WatchPlanTest : public ::testing::Test {
 protected:
  WatchPlanTest() {
    keyspace_.set_name("k");
    keyspace_.set_keyspace_id(5);
    keyspace_.mutable_policy()->set_partitions(16);
  }
  absl::StatusOr<WatchPlan> Plan(std::string_view cluster = "c") {
    return PlanWatch(cluster, keyspace_, request_);
  }

  kv::v1::Keyspace keyspace_;
  kv::v1::WatchRequest request_;
};

TEST_F(WatchPlanTest, KeysOfOneRoutingKeyCostOnePartition) {
  request_.set_prefix("user/");
  EXPECT_EQ(Plan()->token.cursors.size(), 16u);
  EXPECT_EQ(Plan()->poll.end(), "user0");
  request_.set_prefix("{u}/");
  EXPECT_EQ(Plan()->token.cursors.size(), 1u);
  EXPECT_EQ(Plan()->first_partition, PartitionOfKey("{u}/x", RoutingRule::kTag, 16));
  keyspace_.mutable_policy()->set_routing(kv::v1::ROUTING_WHOLE);
  EXPECT_EQ(Plan()->token.cursors.size(), 16u);
  request_.Clear();
  request_.set_routing_key("u");
  EXPECT_EQ(Plan()->poll.end(), std::string("u\0", 2));
}

TEST_F(WatchPlanTest, ATokenComesBackAsItWasAndNoDamagedOne) {
  WatchToken token = Plan()->token;
  token.ready = true;
  token.cursors[3].set_phase(internal::v1::WatchCursor::PHASE_PAGES);
  token.cursors[3].set_era(7);
  token.cursors[3].set_stamp(uint64_t{1} << 60);
  token.cursors[3].set_next_key("next");
  const std::string bytes = EncodeWatchToken(token);
  request_.set_resume_token(bytes);
  EXPECT_EQ(Plan()->token.cursors[3].SerializeAsString(), token.cursors[3].SerializeAsString());
  EXPECT_TRUE(Plan()->token.ready);
  for (size_t i = 0; i < bytes.size(); ++i) {
    std::string damaged = bytes;
    damaged[i] ^= 1;
    EXPECT_FALSE(DecodeWatchToken(damaged).ok()) << i;
    EXPECT_FALSE(DecodeWatchToken(bytes.substr(0, i)).ok()) << i;
  }
}

TEST_F(WatchPlanTest, ATokenIsOfOneWatchInOneKeyspace) {
  request_.set_resume_token(EncodeWatchToken(Plan()->token));
  EXPECT_FALSE(Plan()->begins_with_gap);
  EXPECT_TRUE(absl::IsInvalidArgument(Plan("another cluster").status()));
  keyspace_.set_keyspace_id(6);
  EXPECT_TRUE(Plan()->begins_with_gap);
  keyspace_.set_keyspace_id(4);
  EXPECT_TRUE(absl::IsUnavailable(Plan().status()));
  request_.set_prefix("p");
  EXPECT_TRUE(absl::IsInvalidArgument(Plan().status()));
}

}  // namespace
}  // namespace quorate
