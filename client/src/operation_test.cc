// What an operation reports while it is under way.
#include <optional>
#include <vector>

#include "client/src/client_core.h"
#include "client/src/test_transport.h"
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
    EXPECT_EQ(retry.spent + retry.left, seconds(8));
  }
  EXPECT_LT(retries.front().spent, seconds(1));
  EXPECT_GT(retries.back().spent, seconds(5));
}

}  // namespace
}  // namespace quorate::client
