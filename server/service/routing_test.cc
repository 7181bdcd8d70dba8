#include "server/service/routing.h"

#include <memory>
#include <string>

#include "common/testing/manual_loops.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "proto/feature_level.h"
#include "server/service/key_value_service.h"
#include "server/service/test_service_context.h"
#include "server/service/transaction_plan.h"

namespace quorate {
namespace {

// Method: a node of a cluster without keyspaces. Oracle: only who means this cluster, or any, gets
// as far as that his keyspace is missing.
TEST(RoutingTest, ARequestForAnotherClusterIsRefusedBeforeAllElse) {
  ManualScheduler time;
  internal::v1::ClusterState state;
  state.set_cluster_id("\x01\x23\x45\x67\x89\xab\xcd\xef-more-!!");
  state.set_epoch(3);
  PublishedView view;
  view.Set(std::make_shared<const ClusterView>(state, NodeId(1)));
  fakes::FakeServiceContext context;
  context.clock = &time;
  context.view = &view;
  NodeKeyValueService service(&context);
  const auto reason_for = [&](uint64_t cluster) {
    kv::v1::PutRequest request;
    request.mutable_header()->set_keyspace("orders");
    request.mutable_header()->set_cluster(cluster);
    request.set_key("k");
    absl::Status status;
    service.Call(CallContext(), request,
                 [&](const absl::StatusOr<kv::v1::PutResponse>& got) { status = got.status(); });
    EXPECT_EQ(OutcomeOf(status), kv::v1::OUTCOME_NOT_DONE);
    return ReasonOf(status);
  };
  EXPECT_EQ(reason_for(0x0123456789abcdef), kv::v1::REASON_KEYSPACE_NOT_FOUND);
  EXPECT_EQ(reason_for(0), kv::v1::REASON_KEYSPACE_NOT_FOUND);
  EXPECT_EQ(reason_for(0x0123456789abcdee), kv::v1::REASON_WRONG_CLUSTER);
}

TEST(RoutingTest, ARedisKeyspaceRefusesNativeRequests) {
  for (const kv::v1::Routing routing : {kv::v1::ROUTING_TAG, kv::v1::ROUTING_REDIS}) {
    internal::v1::ClusterState state;
    state.add_nodes()->mutable_node()->set_feature_level(kFeatureLevelKnown);
    kv::v1::Keyspace& keyspace = *state.add_keyspaces();
    keyspace.set_name("k");
    keyspace.add_partitions();
    keyspace.mutable_policy()->set_partitions(1);
    keyspace.mutable_policy()->set_routing(routing);
    const ClusterView view(state, NodeId(1));
    kv::v1::TransactRequest request;
    request.mutable_header()->set_keyspace("k");
    request.add_operations()->mutable_get()->set_key("a");
    EXPECT_EQ(KeyspaceOfRequest(view, request.header()).ok(), routing == kv::v1::ROUTING_TAG);
    EXPECT_EQ(PlanTransaction(view, request).ok(), routing == kv::v1::ROUTING_TAG);
  }
}

}  // namespace
}  // namespace quorate
