#include "server/service/admitted_service.h"

#include <memory>
#include <utility>

#include "common/testing/manual_loops.h"
#include "gtest/gtest.h"
#include "server/cluster/state/cluster_view.h"

namespace quorate {
namespace {

// Counts its requests, and never answers.
struct SilentService final : KeyValueService {
  void Dispatch(const CallContext& /*call*/, const KeyValueRpc& /*rpc*/) override { ++requests; }

  int requests = 0;
};

TEST(AdmittedServiceTest, ASingleRedisCommandPassesWaitingPipelinesAndBlockedClients) {
  ManualScheduler time;
  ManualLoop loop(&time);
  AdmissionWindow window({.clock = &time, .workers = {&loop}, .boot_id = ""});
  internal::v1::ClusterState state;
  state.add_keyspaces()->set_name("redis");
  PublishedView view;
  view.Set(std::make_shared<const ClusterView>(std::move(state), NodeId(1)));
  ServiceContext context;
  context.clock = &time;
  context.view = &view;
  SilentService inner;
  AdmittedService service(&context, &window, &inner, /*forwarded=*/false);
  const auto is_admitted = [&](int commands, const char* cursor = "") {
    internal::v1::ExecuteRequest request;
    request.mutable_header()->set_keyspace("redis");
    request.mutable_waiter()->set_id(1);
    request.set_cursor(cursor);
    while (request.commands_size() < commands) {
      request.add_commands();
    }
    service.Call(CallContext(), request, [](const auto& /*response*/) {});
    return std::exchange(inner.requests, 0) == 1;
  };
  for (int i = 0; i < 200; ++i) {
    is_admitted(100);
  }
  EXPECT_FALSE(is_admitted(100));
  for (int i = 0; i < 3000; ++i) {
    is_admitted(1, "blocked");
  }
  EXPECT_FALSE(is_admitted(1, "blocked"));
  EXPECT_TRUE(is_admitted(1));
}

}  // namespace
}  // namespace quorate
