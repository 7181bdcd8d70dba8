// What an operation reports while it is under way.
#include <optional>
#include <vector>

#include "client/src/client_core.h"
#include "client/src/transport/test_transport.h"
#include "gtest/gtest.h"

namespace quorate::client {
namespace {

TEST(OperationTest, ReportsEachPauseWithItsCauseAndItsTimes) {
  using std::chrono::seconds;
  ManualScheduler time;
  ManualLoop loop(&time);
  TestTransport transport(&time);
  transport.state = [](const std::string&, const kv::v1::GetClusterStateRequest&) {
    return Behaviour<kv::v1::GetClusterStateResponse>{.answer = NeverSent("cannot connect")};
  };
  std::vector<Retry> retries;
  ClientCoreOptions options;
  options.endpoints = {"n1"};
  options.transport = &transport;
  options.clock = &time;
  options.executor = &loop;
  options.on_retry = [&retries](const Retry& retry) { retries.push_back(retry); };
  ClientCore core(options);
  std::optional<WriteResult> result;
  core.Put("orders", "k", "v", {.timeout = seconds(8)},
           [&](WriteResult r) { result = std::move(r); });
  ASSERT_TRUE(time.RunUntil([&] { return result.has_value(); }));

  ASSERT_GT(retries.size(), 3u);
  for (const Retry& retry : retries) {
    EXPECT_TRUE(std::string(retry.cause.message()).ends_with("cannot connect")) << retry.cause;
    EXPECT_TRUE(IsNeverSent(retry.cause));
    EXPECT_EQ(retry.spent + retry.left, seconds(8));
  }
  EXPECT_LT(retries.front().spent, seconds(1));
  EXPECT_GT(retries.back().spent, seconds(5));
}

// The name n1 leads to a follower until it is resolved again.
TEST(OperationTest, ReconnectsWhereANodeNamesItsOwnAddressAsTheLeader) {
  ManualScheduler time;
  ManualLoop loop(&time);
  TestTransport transport(&time);
  transport.state = [](const std::string&, const kv::v1::GetClusterStateRequest&) {
    kv::v1::GetClusterStateResponse state;
    state.set_epoch(1);
    state.add_keyspaces()->set_name("orders");
    kv::v1::PartitionPlacement& partition = *state.mutable_keyspaces(0)->add_partitions();
    for (const uint64_t id : {2, 1}) {
      kv::v1::Node& node = *state.add_nodes();
      node.set_node_id(id);
      node.set_address("n" + std::to_string(id));
      partition.add_replicas()->set_node_id(id);
    }
    return Behaviour<kv::v1::GetClusterStateResponse>{.answer = state};
  };
  transport.put = [&](const std::string& address, const kv::v1::PutRequest&) {
    kv::v1::ErrorDetail detail;
    detail.set_reason(kv::v1::REASON_NOT_LEADER);
    detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
    detail.mutable_leader()->set_node_id(1);
    detail.mutable_leader()->set_address("n1");
    return address == "n1" && !transport.reconnected.empty()
               ? Behaviour<kv::v1::PutResponse>()
               : Behaviour<kv::v1::PutResponse>{.answer = MakeError(detail, "ask node 1")};
  };
  ClientCoreOptions options;
  options.endpoints = {"n2"};
  options.transport = &transport;
  options.clock = &time;
  options.executor = &loop;
  ClientCore core(options);
  std::optional<WriteResult> result;
  core.Put("orders", "k", "v", {}, [&](WriteResult r) { result = std::move(r); });
  ASSERT_TRUE(time.RunUntil([&] { return result.has_value(); }));
  EXPECT_TRUE(result->ok()) << result->status;
  EXPECT_EQ(transport.reconnected, std::vector<std::string>{"n1"});
}

}  // namespace
}  // namespace quorate::client
