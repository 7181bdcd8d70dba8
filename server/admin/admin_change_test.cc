// Changes of the cluster state at node 1, which leads the meta group, over a host that answers as
// the test says.
#include <atomic>
#include <chrono>
#include <initializer_list>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "server/admin/admin_service.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"
#include "server/cluster/test_node.h"
#include "server/service/service_context.h"

namespace quorate {
namespace {

using internal::v1::ClusterState;
using std::chrono::seconds;

constexpr char kOrders[] = "orders";

class AdminChangeTest : public ::testing::Test {
 protected:
  AdminChangeTest() {
    node_.Publish(/*epoch=*/5, /*nodes=*/3);
    ClusterState state = State();
    state.set_next_keyspace_id(1);
    for (internal::v1::NodeRecord& record : *state.mutable_nodes()) {
      record.mutable_node()->set_weight(1);
      record.mutable_node()->set_feature_level(100);
    }
    node_.Publish(std::move(state));
    node_.host.leaders[kMetaGroup] = NodeId(1);
    context_.clock = &node_.time;
    context_.control = &node_.control;
    context_.host = &node_.host;
    context_.view = &node_.view;
  }

  NodeAdminService::Parts PartsOfService() {
    NodeAdminService::Parts parts{};
    parts.context = &context_;
    parts.meta = &node_.meta;
    parts.applied_epoch = &applied_epoch_;
    parts.messenger = &node_.messenger;
    parts.liveness = &liveness_;
    return parts;
  }
  [[nodiscard]] ClusterState State() const { return node_.view.Get()->state(); }
  // In the place of any other one: a keyspace with one partition, on node 2.
  void PublishOrders(uint64_t keyspace_id) {
    ClusterState state = State();
    state.set_epoch(state.epoch() + 1);
    state.clear_keyspaces();
    kv::v1::Keyspace& keyspace = *state.add_keyspaces();
    keyspace.set_name(kOrders);
    keyspace.set_keyspace_id(keyspace_id);
    keyspace.set_policy_epoch(1);
    kv::v1::KeyspacePolicy policy;
    policy.set_replicas(1);
    policy.set_partitions(1);
    *keyspace.mutable_policy() = CompletePolicy(policy).value();
    kv::v1::PartitionPlacement& placement = *keyspace.add_partitions();
    placement.set_group_id(10 * keyspace_id);
    placement.set_epoch(1);
    kv::v1::ReplicaRef& replica = *placement.add_replicas();
    replica.set_node_id(2);
    replica.set_incarnation(100 * keyspace_id);
    node_.Publish(std::move(state));
  }
  // Calls with a second's time, and goes on until long after it. `meanwhile`: once the host has
  // answered.
  template <class Request, class Meanwhile, class Response = ResponseOf<Request>>
  absl::StatusOr<Response> Call(const Request& request, Meanwhile meanwhile) {
    CallContext call;
    call.deadline = node_.time.Now() + seconds(1);
    std::optional<absl::StatusOr<Response>> answer;
    service_.Call(call, request,
                  [&answer](absl::StatusOr<Response> got) { answer = std::move(got); });
    meanwhile();
    node_.time.RunFor(seconds(2));
    return std::move(answer).value_or(absl::UnknownError("no answer"));
  }
  template <class Meanwhile>
  auto Drain(Meanwhile meanwhile) {
    kv::v1::DrainNodeRequest request;
    request.set_node_id(2);
    return Call(request, meanwhile);
  }
  template <class Meanwhile>
  auto Move(Meanwhile meanwhile) {
    kv::v1::MovePartitionRequest request;
    request.set_keyspace(kOrders);
    request.set_from_node(2);
    request.set_to_node(3);
    return Call(request, meanwhile);
  }
  void AddNodeFour() {
    ClusterState state = State();
    state.set_epoch(state.epoch() + 1);
    internal::v1::NodeRecord& record = *state.add_nodes();
    record = state.nodes(2);
    record.set_disk_id(fakes::DiskOf(4));
    record.mutable_node()->set_node_id(4);
    record.mutable_node()->set_peer_address(fakes::AddressOf(4));
    node_.Publish(std::move(state));
  }
  // Of a new keyspace with 16 partitions.
  int WouldGet(NodeId node, uint32_t replicas_each = 1) {
    kv::v1::CreateKeyspaceRequest request;
    request.set_name(kOrders);
    request.mutable_policy()->set_replicas(replicas_each);
    request.mutable_policy()->set_partitions(16);
    request.set_dry_run(true);
    const auto planned = Call(request, [] {});
    EXPECT_TRUE(planned.ok()) << planned.status();
    int replicas = 0;
    for (const kv::v1::PartitionPlacement& placement : planned->keyspace().partitions()) {
      replicas += int{ReplicaOn(node, placement.replicas()) != nullptr};
    }
    return replicas;
  }

  fakes::TestNode node_{1};
  ServiceContext context_;
  std::atomic<uint64_t> applied_epoch_ = 0;
  Liveness liveness_{&node_.time, seconds(3)};
  NodeAdminService service_{PartsOfService()};
};

TEST_F(AdminChangeTest, WhatWasMadeIsToldAsDoneWhileTheNodeStops) {
  const auto drained = Drain([this] {
    node_.view.Stop();
    ClusterState state = State();
    ASSERT_EQ(node_.host.proposed.size(), 1u);
    ASSERT_TRUE(ApplyClusterCommand(&state, node_.host.proposed[0]).ok());
    node_.Publish(std::move(state));
  });
  ASSERT_TRUE(drained.ok()) << drained.status();
  EXPECT_TRUE(drained->changed());
  EXPECT_TRUE(drained->node().drained());
}

TEST_F(AdminChangeTest, ThatNothingIsToDoIsNotToldFromAnOldView) {
  ClusterState state = State();
  state.set_epoch(state.epoch() + 1);
  state.mutable_nodes(1)->mutable_node()->set_drained(true);
  node_.Publish(state);
  EXPECT_TRUE(Drain([] {}).ok());
  node_.host.errors.push_back(
      MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE, "deposed"));
  EXPECT_EQ(ReasonOf(Drain([] {}).status()), kv::v1::REASON_NO_LEADER);
  // The drain was taken back, and the view does not show that yet.
  state.set_epoch(state.epoch() + 1);
  state.mutable_nodes(1)->mutable_node()->set_drained(false);
  applied_epoch_ = state.epoch();
  EXPECT_EQ(OutcomeOf(Drain([] {}).status()), kv::v1::OUTCOME_NOT_DONE);
  EXPECT_TRUE(node_.host.proposed.empty());
  EXPECT_FALSE(Drain([&] { node_.Publish(state); }).ok());
  EXPECT_EQ(node_.host.proposed.size(), 1u) << "it was planned anew";
}

TEST_F(AdminChangeTest, WhatWasMadeAndIsNotSeenIsUnknown) {
  const auto drained = Drain([] {});
  EXPECT_EQ(OutcomeOf(drained.status()), kv::v1::OUTCOME_UNKNOWN);
  EXPECT_EQ(node_.host.proposed.size(), 1u) << "again it could undo what came after it";
}

TEST_F(AdminChangeTest, WhatWasMadeIsNeverToldAsNotDoneWhenItsKeyspaceIsDropped) {
  PublishOrders(/*keyspace_id=*/5);
  const auto moved = Move([this] {
    ClusterState state = State();
    state.clear_keyspaces();
    node_.Publish(std::move(state));
  });
  EXPECT_EQ(ReasonOf(moved.status()), kv::v1::REASON_KEYSPACE_NOT_FOUND);
  EXPECT_EQ(OutcomeOf(moved.status()), kv::v1::OUTCOME_UNKNOWN);
}

TEST_F(AdminChangeTest, WhatWasPlannedOnThePastEachTimeIsNotDone) {
  node_.host.errors.assign(1000, absl::AbortedError("planned on another epoch"));
  const auto drained = Drain([] {});
  EXPECT_GT(node_.host.proposed.size(), 10u);
  EXPECT_EQ(ReasonOf(drained.status()), kv::v1::REASON_DEADLINE);
  EXPECT_EQ(OutcomeOf(drained.status()), kv::v1::OUTCOME_NOT_DONE) << drained.status();
}

TEST_F(AdminChangeTest, WhatIsPlannedAnewIsAboutTheSamePartition) {
  PublishOrders(/*keyspace_id=*/5);
  node_.host.errors = {absl::AbortedError("planned on another epoch")};
  const auto moved = Move([this] { PublishOrders(/*keyspace_id=*/6); });
  EXPECT_EQ(node_.host.proposed.size(), 1u) << "another keyspace of that name is another one";
  EXPECT_EQ(ReasonOf(moved.status()), kv::v1::REASON_KEYSPACE_NOT_FOUND);
  EXPECT_EQ(OutcomeOf(moved.status()), kv::v1::OUTCOME_NOT_DONE);
}

// Who names the epoch of the policy that he has read overwrites nobody's change.
TEST_F(AdminChangeTest, AnAlterationThatComesBehindAnotherOneIsRefused) {
  PublishOrders(/*keyspace_id=*/5);
  node_.host.errors = {absl::AbortedError("planned on another epoch")};
  kv::v1::AlterKeyspaceRequest request;
  request.set_name(kOrders);
  *request.mutable_policy() = State().keyspaces(0).policy();
  request.mutable_policy()->set_lease(kv::v1::LEASE_USE_OFF);
  request.set_policy_epoch(1);
  const auto altered = Call(request, [this] {
    ClusterState state = State();
    state.mutable_keyspaces(0)->mutable_policy()->set_value_bytes_max(1000);
    state.mutable_keyspaces(0)->set_policy_epoch(2);
    node_.Publish(std::move(state));
  });
  EXPECT_EQ(ReasonOf(altered.status()), kv::v1::REASON_STALE_EPOCH);
  EXPECT_EQ(OutcomeOf(altered.status()), kv::v1::OUTCOME_NOT_DONE);
  EXPECT_EQ(node_.host.proposed.size(), 1u);
}

TEST_F(AdminChangeTest, AKeyspaceIsCreatedOnceThisNodeShowsIt) {
  kv::v1::CreateKeyspaceRequest request;
  request.set_name(kOrders);
  request.mutable_policy()->set_replicas(1);
  node_.host.errors = {absl::AbortedError("planned on another epoch")};
  const auto created = Call(request, [this] {
    node_.control.PostAt(node_.time.Now() + std::chrono::milliseconds(100),
                         [this] { PublishOrders(/*keyspace_id=*/7); });
  });
  ASSERT_TRUE(created.ok()) << created.status();
  EXPECT_EQ(node_.host.proposed.size(), 2u);
  EXPECT_TRUE(created->created());
  EXPECT_EQ(created->keyspace().keyspace_id(), 7u);
}

TEST_F(AdminChangeTest, ACreationPlannedOnThePastEachTimeIsNotDone) {
  kv::v1::CreateKeyspaceRequest request;
  request.set_name(kOrders);
  node_.host.errors.assign(1000, absl::AbortedError("planned on another epoch"));
  const auto created = Call(request, [] {});
  EXPECT_EQ(OutcomeOf(created.status()), kv::v1::OUTCOME_NOT_DONE) << created.status();
}

TEST_F(AdminChangeTest, ADryRunOfACreationSaysWhereItsReplicasWouldBe) {
  kv::v1::CreateKeyspaceRequest request;
  request.set_name(kOrders);
  request.set_dry_run(true);
  const auto planned = Call(request, [] {});
  ASSERT_TRUE(planned.ok()) << planned.status();
  EXPECT_TRUE(node_.host.proposed.empty());
  EXPECT_TRUE(planned->created());
  EXPECT_EQ(planned->keyspace().partitions(0).replicas_size(), 3);
  EXPECT_EQ(planned->keyspace().keyspace_id(), 0u) << "ids are given when it is made";
}

// Its first heartbeat is still to come. A share is 5.3.
TEST_F(AdminChangeTest, ANodeThatJustJoinedGetsItsShareOfANewKeyspace) {
  liveness_.Heard(NodeId(2), /*epoch=*/5, /*ready=*/true);
  liveness_.Knows(NodeId(3));
  EXPECT_GE(WouldGet(NodeId(3)), 5);
  node_.time.RunFor(seconds(4));
  liveness_.Heard(NodeId(2), /*epoch=*/5, /*ready=*/true);
  EXPECT_EQ(WouldGet(NodeId(3)), 0) << "it is silent";
}

// Its replicas would only move there later, or never.
TEST_F(AdminChangeTest, ANodeThatRestartsGetsItsShareWhereOneReplicaIsNotMissed) {
  AddNodeFour();
  const auto hear = [this](std::initializer_list<uint64_t> nodes) {
    for (const uint64_t node : nodes) {
      liveness_.Heard(NodeId(node), /*epoch=*/6, /*ready=*/true);
    }
  };
  hear({2, 3, 4});
  node_.time.RunFor(seconds(10));
  hear({2, 3});
  EXPECT_GE(WouldGet(NodeId(4), /*replicas_each=*/3), 11) << "a share is 12";
  hear({2, 3});
  EXPECT_EQ(WouldGet(NodeId(4), /*replicas_each=*/1), 0) << "nobody could serve for it";
  node_.time.RunFor(seconds(60));
  hear({2, 3});
  EXPECT_EQ(WouldGet(NodeId(4), /*replicas_each=*/3), 0) << "that is no restart";
}

// Other keyspaces, with fewer replicas, can be made whole by that.
TEST_F(AdminChangeTest, ALostNodeIsDrainedThoughSomeReplicaHasNoPlaceYet) {
  AddNodeFour();
  PublishOrders(/*keyspace_id=*/5);
  ClusterState state = State();
  kv::v1::Keyspace& keyspace = *state.mutable_keyspaces(0);
  keyspace.mutable_policy()->set_replicas(3);
  for (const uint64_t node : {1, 3}) {
    kv::v1::ReplicaRef& replica = *keyspace.mutable_partitions(0)->add_replicas();
    replica.set_node_id(node);
    replica.set_incarnation(500 + node);
  }
  node_.Publish(std::move(state));
  for (const uint64_t node : {2, 3, 4}) {
    liveness_.Heard(NodeId(node), /*epoch=*/6, /*ready=*/true);
  }
  node_.time.RunFor(seconds(10));
  liveness_.Heard(NodeId(2), /*epoch=*/6, /*ready=*/true);
  liveness_.Heard(NodeId(3), /*epoch=*/6, /*ready=*/true);
  (void)Drain([] {});
  EXPECT_TRUE(node_.host.proposed.empty()) << "it is alive, and would drain for ever";
  node_.time.RunFor(seconds(10));
  liveness_.Heard(NodeId(3), /*epoch=*/6, /*ready=*/true);
  (void)Drain([] {});
  ASSERT_FALSE(node_.host.proposed.empty());
  EXPECT_EQ(node_.host.proposed[0].set_node_state().node_id(), 2u);
}

TEST_F(AdminChangeTest, ADroppedKeyspaceIsGoneAlsoWhenAnotherOneHasItsName) {
  PublishOrders(/*keyspace_id=*/5);
  kv::v1::DropKeyspaceRequest request;
  request.set_name(kOrders);
  const auto dropped = Call(request, [this] { PublishOrders(/*keyspace_id=*/6); });
  ASSERT_TRUE(dropped.ok()) << dropped.status();
  EXPECT_EQ(dropped->keyspace().keyspace_id(), 5u);
  EXPECT_EQ(node_.host.proposed.size(), 1u);
}

TEST_F(AdminChangeTest, ADryRunPromisesNothingThatTheMetaGroupCannotDo) {
  ClusterState state = State();
  state.set_epoch(state.epoch() + 1);
  state.clear_meta_replicas();
  for (uint64_t id = 1; id <= 3; ++id) {
    kv::v1::ReplicaRef& voter = *state.add_meta_replicas();
    voter.set_node_id(id);
    voter.set_incarnation(id);
  }
  node_.Publish(std::move(state));
  PublishOrders(1);
  kv::v1::RecoverPartitionRequest request;
  request.set_keyspace(kOrders);
  request.set_from_node(2);
  request.set_incarnation(100);
  request.set_dry_run(true);
  const auto answer = Call(request, [] {});
  EXPECT_EQ(ReasonOf(answer.status()), kv::v1::REASON_NO_LEADER) << answer.status();
}

}  // namespace
}  // namespace quorate
