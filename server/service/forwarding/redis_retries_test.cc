#include "server/service/forwarding/redis_retries.h"

#include <chrono>
#include <memory>
#include <utility>
#include <vector>

#include "common/testing/manual_loops.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"

namespace quorate {
namespace {

// The test is the leader, on the client's own node.
class RedisRetriesTest : public ::testing::Test, public KeyValueService {
 public:
  void Dispatch(const CallContext& /*call*/, const KeyValueRpc& rpc) override {
    const auto& execute = std::get<Rpc<internal::v1::ExecuteRequest>>(rpc);
    attempts_.push_back(execute.request);
    if (attempts_.size() <= errors_.size() && !errors_[attempts_.size() - 1].ok()) {
      execute.done(errors_[attempts_.size() - 1]);
      return;
    }
    internal::v1::ExecuteResponse response;
    response.set_cluster_time_us(7);
    response.set_answered(execute.request.header().request_id().cluster_time_us() == 0 ? 0 : 1);
    execute.done(response);
  }

 protected:
  RedisRetriesTest() {
    view_.Set(std::make_shared<const ClusterView>(internal::v1::ClusterState(), NodeId(1)));
  }

  // Sends a write whose attempts end with these errors, and then succeed.
  absl::Status Write(std::vector<absl::Status> errors, uint32_t slot = 0) {
    errors_ = std::move(errors);
    attempts_.clear();
    internal::v1::ExecuteRequest request;
    request.set_access(internal::v1::REDIS_ACCESS_STORE);
    request.mutable_header()->set_keyspace("redis");
    request.add_commands()->set_slot(slot);
    CallContext call;
    call.deadline = clock_.Now() + kTimeoutDefault;
    std::vector<absl::Status> results;
    retries_.Execute(call, request,
                     [&results](const auto& answer) { results.push_back(answer.status()); });
    EXPECT_TRUE(clock_.RunUntil([&results] { return !results.empty(); }, kTimeoutDefault));
    return results.at(0);
  }

  const absl::Status lost_ = MakeError(kv::v1::REASON_LEADER_LOST, kv::v1::OUTCOME_UNKNOWN, "");
  const absl::Status no_leader_ = MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE, "");
  const absl::Status full_ = MakeError(kv::v1::REASON_QUEUE_FULL, kv::v1::OUTCOME_NOT_DONE, "");
  ManualScheduler clock_;
  ManualLoop loop_{&clock_};
  PublishedView view_;
  ForwardingContext context_{
      {.clock = &clock_, .control = &loop_, .view = &view_, .client = nullptr}};
  RedisRetries retries_{this, &context_, 1};
  std::vector<absl::Status> errors_;
  std::vector<internal::v1::ExecuteRequest> attempts_;
};

TEST_F(RedisRetriesTest, RepeatsAnUnknownWriteUnderItsId) {
  EXPECT_TRUE(Write({}).ok());
  EXPECT_TRUE(Write({no_leader_, lost_, full_}).ok());
  ASSERT_EQ(attempts_.size(), 4u);
  EXPECT_FALSE(attempts_[1].retry());
  EXPECT_TRUE(attempts_[3].retry());
  EXPECT_EQ(attempts_[3].header().SerializeAsString(), attempts_[0].header().SerializeAsString());
}

TEST_F(RedisRetriesTest, WriteIsNotDoneOnlyIfNoAttemptWasUnknown) {
  std::vector<absl::Status> errors(1000, no_leader_);
  errors[0] = absl::OkStatus();
  EXPECT_EQ(OutcomeOf(Write(errors)), kv::v1::OUTCOME_NOT_DONE);
  errors[1] = lost_;
  EXPECT_EQ(OutcomeOf(Write(errors)), kv::v1::OUTCOME_UNKNOWN);
}

TEST_F(RedisRetriesTest, LeavesAnOverloadToTheCaller) {
  EXPECT_EQ(ReasonOf(Write({full_})), kv::v1::REASON_QUEUE_FULL);
}

TEST_F(RedisRetriesTest, IdleNodeFirstAsksForTheLeadersTime) {
  EXPECT_TRUE(Write({}).ok());
  clock_.RunFor(std::chrono::seconds(1));
  EXPECT_TRUE(Write({lost_}).ok());
  ASSERT_EQ(attempts_.size(), 3u);
  EXPECT_FALSE(attempts_[2].retry());
}

TEST_F(RedisRetriesTest, EachPartitionHasItsOwnTime) {
  internal::v1::ClusterState state;
  state.add_nodes()->mutable_node()->set_feature_level(23);
  kv::v1::Keyspace& keyspace = *state.add_keyspaces();
  keyspace.set_name("redis");
  keyspace.mutable_policy()->set_routing(kv::v1::ROUTING_REDIS_CLUSTER);
  keyspace.mutable_policy()->set_partitions(2);
  keyspace.add_partitions()->set_group_id(1);
  keyspace.add_partitions()->set_group_id(2);
  state.set_epoch(1);
  view_.Set(std::make_shared<const ClusterView>(state, NodeId(1)));
  for (const auto& [slot, attempts] : {std::pair(0u, 2u), {8191u, 1u}, {8192u, 2u}}) {
    EXPECT_TRUE(Write({}, slot).ok());
    EXPECT_EQ(attempts_.size(), attempts) << slot;
  }
}

}  // namespace
}  // namespace quorate
