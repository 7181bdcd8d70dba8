// Changes of a keyspace's policy as the cluster state goes through them.
#include "server/cluster/state/cluster_state_policy.h"

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "server/cluster/state/keyspace_policy.h"

namespace quorate {
namespace {

using internal::v1::AdvanceAlter;
using internal::v1::AlterKeyspace;
using internal::v1::ClusterState;
using kv::v1::KeyspacePolicy;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

KeyspacePolicy Quorum(kv::v1::QuorumSize read, kv::v1::QuorumSize write,
                      kv::v1::OnPartition on_partition = kv::v1::ON_PARTITION_STRICT) {
  KeyspacePolicy policy;
  policy.set_replication(kv::v1::REPLICATION_QUORUM);
  policy.set_partitions(1);
  policy.set_read_quorum(read);
  policy.set_write_quorum(write);
  policy.set_on_partition(on_partition);
  return *CompletePolicy(policy);
}

KeyspacePolicy Raft(kv::v1::ReadMode read) {
  KeyspacePolicy policy;
  policy.set_partitions(1);
  policy.set_read(read);
  return *CompletePolicy(policy);
}

// Keyspace 7 with one partition on nodes 1 to 3 of four.
ClusterState StateWith(const KeyspacePolicy& policy) {
  ClusterState state;
  state.set_epoch(10);
  for (uint64_t node = 1; node <= 4; ++node) {
    state.add_nodes()->mutable_node()->set_node_id(node);
  }
  kv::v1::Keyspace& keyspace = *state.add_keyspaces();
  keyspace.set_keyspace_id(7);
  keyspace.set_name("orders");
  keyspace.set_policy_epoch(1);
  *keyspace.mutable_policy() = policy;
  kv::v1::PartitionPlacement& placement = *keyspace.add_partitions();
  placement.set_group_id(5);
  placement.set_epoch(1);
  for (uint64_t node = 1; node <= 3; ++node) {
    placement.add_replicas()->set_node_id(node);
  }
  return state;
}

absl::Status Alter(ClusterState* state, const KeyspacePolicy& policy, uint64_t policy_epoch) {
  AlterKeyspace alter;
  alter.set_keyspace_id(7);
  *alter.mutable_policy() = policy;
  alter.set_policy_epoch(policy_epoch);
  return ApplyAlterKeyspace(state, alter);
}

absl::Status Advance(ClusterState* state, uint64_t policy_epoch) {
  AdvanceAlter advance;
  advance.set_keyspace_id(7);
  advance.set_policy_epoch(policy_epoch);
  return ApplyAdvanceAlter(state, advance);
}

TEST(ClusterStatePolicyTest, TheStricterOfBothIsInForceUntilAllHaveCaughtUp) {
  const KeyspacePolicy from = Quorum(kv::v1::QUORUM_SIZE_ALL, kv::v1::QUORUM_SIZE_ONE);
  const KeyspacePolicy to = Quorum(kv::v1::QUORUM_SIZE_QUORUM, kv::v1::QUORUM_SIZE_QUORUM);
  ClusterState state = StateWith(from);
  const kv::v1::Keyspace& keyspace = state.keyspaces(0);

  ASSERT_TRUE(Alter(&state, to, 1).ok());
  EXPECT_EQ(keyspace.policy().read_quorum(), kv::v1::QUORUM_SIZE_ALL);
  EXPECT_EQ(keyspace.policy().write_quorum(), kv::v1::QUORUM_SIZE_QUORUM);
  EXPECT_FALSE(keyspace.change().catching_up());
  EXPECT_EQ(keyspace.partitions(0).epoch(), 3u) << "owners refuse who goes by the old policy";
  EXPECT_EQ(state.epoch(), 11u);

  ASSERT_TRUE(Alter(&state, to, 1).ok()) << "a repeat";
  EXPECT_EQ(state.epoch(), 11u);

  ASSERT_TRUE(Advance(&state, 2).ok());
  EXPECT_TRUE(keyspace.change().catching_up());
  EXPECT_EQ(keyspace.policy().read_quorum(), kv::v1::QUORUM_SIZE_ALL) << "old writes are on one";
  ASSERT_TRUE(Advance(&state, 2).ok()) << "a repeat must not skip the second step";
  EXPECT_TRUE(keyspace.has_change());

  ASSERT_TRUE(Advance(&state, 3).ok());
  EXPECT_FALSE(keyspace.has_change());
  EXPECT_TRUE(SamePolicy(keyspace.policy(), to));
  EXPECT_EQ(keyspace.policy_epoch(), 4u);
}

TEST(ClusterStatePolicyTest, GoingBackEndsItAtOnceAndAThirdPolicyWaits) {
  const KeyspacePolicy from = Raft(kv::v1::READ_MODE_ANY);
  ClusterState state = StateWith(from);
  ASSERT_TRUE(Alter(&state, Raft(kv::v1::READ_MODE_LINEARIZABLE), 1).ok());
  const absl::Status third = Alter(&state, Raft(kv::v1::READ_MODE_BOUNDED), 2);
  EXPECT_THAT(std::string(third.message()), HasSubstr("being altered already"));
  ASSERT_TRUE(Alter(&state, from, 2).ok());
  EXPECT_FALSE(state.keyspaces(0).has_change());
  EXPECT_TRUE(SamePolicy(state.keyspaces(0).policy(), from));
}

TEST(ClusterStatePolicyTest, RaftIsThroughWhenAllHaveStoredThatTheyAreSynced) {
  ClusterState state = StateWith(Raft(kv::v1::READ_MODE_ANY));
  ASSERT_TRUE(Alter(&state, Raft(kv::v1::READ_MODE_LINEARIZABLE), 1).ok());
  ASSERT_TRUE(Advance(&state, 2).ok());
  EXPECT_TRUE(state.keyspaces(0).has_change());
  ASSERT_TRUE(Advance(&state, 3).ok());
  EXPECT_FALSE(state.keyspaces(0).has_change());
  EXPECT_EQ(state.keyspaces(0).partitions(0).epoch(), 1u) << "leases go on";
}

TEST(ClusterStatePolicyTest, PlannedOnAnotherPolicyItIsRefused) {
  ClusterState state = StateWith(Raft(kv::v1::READ_MODE_ANY));
  EXPECT_EQ(Alter(&state, Raft(kv::v1::READ_MODE_SESSION), 0).code(), absl::StatusCode::kAborted);
  KeyspacePolicy raft = Raft(kv::v1::READ_MODE_ANY);
  raft.set_partitions(2);
  const absl::Status fixed = Alter(&state, raft, 1);
  EXPECT_EQ(DetailOf(fixed)->field(), "policy.partitions");
  raft = Raft(kv::v1::READ_MODE_ANY);
  raft.set_replicas(5);
  EXPECT_EQ(DetailOf(Alter(&state, raft, 1))->reason(), kv::v1::REASON_NOT_AVAILABLE_YET);
  EXPECT_EQ(state.epoch(), 10u);
}

TEST(ClusterStatePolicyTest, FresherReadsWaitForFormerHoldersUnlessTheyAreDrained) {
  ClusterState state = StateWith(Raft(kv::v1::READ_MODE_ANY));
  ASSERT_TRUE(Alter(&state, Raft(kv::v1::READ_MODE_LINEARIZABLE), 1).ok());
  EXPECT_EQ(NodesOfChange(state, state.keyspaces(0)).size(), 4U);
  state.mutable_nodes(3)->mutable_node()->set_drained(true);
  EXPECT_EQ(NodesOfChange(state, state.keyspaces(0)).size(), 3U);

  state = StateWith(Raft(kv::v1::READ_MODE_LINEARIZABLE));
  ASSERT_TRUE(Alter(&state, Raft(kv::v1::READ_MODE_ANY), 1).ok());
  EXPECT_EQ(NodesOfChange(state, state.keyspaces(0)).size(), 3U);
}

TEST(ClusterStatePolicyTest, ToLeaveSloppyEveryNodeCountsButThoseThatWereRemoved) {
  const auto one = kv::v1::QUORUM_SIZE_ONE;
  ClusterState state = StateWith(Quorum(one, one, kv::v1::ON_PARTITION_SLOPPY));
  ASSERT_TRUE(Alter(&state, Quorum(one, one), 1).ok());
  EXPECT_EQ(state.keyspaces(0).policy().on_partition(), kv::v1::ON_PARTITION_STRICT);
  EXPECT_THAT(NodesOfChange(state, state.keyspaces(0)),
              ElementsAre(NodeId(1), NodeId(2), NodeId(3), NodeId(4)));
  state.mutable_nodes(3)->mutable_node()->set_removed(true);
  EXPECT_THAT(NodesOfChange(state, state.keyspaces(0)),
              ElementsAre(NodeId(1), NodeId(2), NodeId(3)));

  state = StateWith(Quorum(one, one));
  ASSERT_TRUE(Alter(&state, Quorum(one, kv::v1::QUORUM_SIZE_ALL), 1).ok());
  EXPECT_THAT(NodesOfChange(state, state.keyspaces(0)),
              ElementsAre(NodeId(1), NodeId(2), NodeId(3)));
}

absl::Status BeginPurge(ClusterState* state, uint64_t floor, uint64_t policy_epoch) {
  internal::v1::BeginPurge purge;
  purge.set_keyspace_id(7);
  purge.set_floor(floor);
  purge.set_policy_epoch(policy_epoch);
  return ApplyBeginPurge(state, purge);
}

TEST(ClusterStatePolicyTest, APurgeFencesBeforeAndAfterOwnersWereMadeEqual) {
  const KeyspacePolicy policy = Quorum(kv::v1::QUORUM_SIZE_ONE, kv::v1::QUORUM_SIZE_ONE);
  ClusterState state = StateWith(policy);
  const kv::v1::Keyspace& keyspace = state.keyspaces(0);
  ASSERT_TRUE(BeginPurge(&state, 500, 1).ok());
  ASSERT_TRUE(BeginPurge(&state, 600, 1).ok()) << "a repeat";
  EXPECT_EQ(keyspace.change().purge_floor(), 500u);
  EXPECT_EQ(keyspace.purge_floor(), 0u);
  EXPECT_EQ(keyspace.partitions(0).epoch(), 3u);
  ASSERT_TRUE(Advance(&state, 2).ok());
  EXPECT_EQ(keyspace.purge_floor(), 0u);
  ASSERT_TRUE(Advance(&state, 3).ok());
  EXPECT_EQ(keyspace.purge_floor(), 500u);
  EXPECT_FALSE(keyspace.has_change());
  EXPECT_EQ(keyspace.partitions(0).epoch(), 5u) << "nothing from before finds a mark gone";
  ASSERT_TRUE(BeginPurge(&state, 500, 4).ok());
  EXPECT_FALSE(keyspace.has_change()) << "never back";
}

TEST(ClusterStatePolicyTest, ChangesOfThePolicyDoNotWaitForAPurge) {
  ClusterState state = StateWith(Quorum(kv::v1::QUORUM_SIZE_ONE, kv::v1::QUORUM_SIZE_ONE));
  ASSERT_TRUE(BeginPurge(&state, 500, 1).ok());
  const KeyspacePolicy to = Quorum(kv::v1::QUORUM_SIZE_ALL, kv::v1::QUORUM_SIZE_ONE);
  ASSERT_TRUE(Alter(&state, to, 2).ok());
  EXPECT_EQ(state.keyspaces(0).change().purge_floor(), 0u);
  ASSERT_TRUE(Advance(&state, 3).ok());
  ASSERT_TRUE(Advance(&state, 4).ok());
  EXPECT_TRUE(SamePolicy(state.keyspaces(0).policy(), to));
  EXPECT_EQ(state.keyspaces(0).purge_floor(), 0u);
}

struct ReadModes {
  kv::v1::ReadMode a, b, stricter;
};

TEST(ClusterStatePolicyTest, OfTwoWaysToReadTheStricterOne) {
  using namespace kv::v1;  // NOLINT: many enumerators
  for (const auto& [a, b, stricter] :
       {ReadModes{READ_MODE_ANY, READ_MODE_SESSION, READ_MODE_SESSION},
        ReadModes{READ_MODE_BOUNDED, READ_MODE_ANY, READ_MODE_BOUNDED},
        ReadModes{READ_MODE_BOUNDED, READ_MODE_SESSION, READ_MODE_LINEARIZABLE},
        ReadModes{READ_MODE_LINEARIZABLE, READ_MODE_ANY, READ_MODE_LINEARIZABLE}}) {
    EXPECT_EQ(StricterOf(Raft(a), Raft(b)).read(), stricter);
    EXPECT_EQ(StricterOf(Raft(b), Raft(a)).read(), stricter);
  }
  KeyspacePolicy slow = Raft(READ_MODE_BOUNDED);
  slow.set_staleness_bound_ms(60'000);
  slow.set_lease(LEASE_USE_OFF);
  const KeyspacePolicy both = StricterOf(slow, Raft(READ_MODE_BOUNDED));
  EXPECT_EQ(both.staleness_bound_ms(), 5000u);
  EXPECT_EQ(both.lease(), LEASE_USE_OFF);
}

TEST(ClusterStatePolicyTest, LeasesThatNobodyChoseAreTurnedOffAndAChosenOneStays) {
  ClusterState state = StateWith(Raft(kv::v1::READ_MODE_ANY));
  ASSERT_TRUE(Alter(&state, Raft(kv::v1::READ_MODE_SESSION), 1).ok());
  kv::v1::Keyspace& keyspace = *state.mutable_keyspaces(0);
  *keyspace.mutable_copy()->mutable_from() = keyspace.policy();
  *keyspace.mutable_copy()->mutable_to() = keyspace.policy();
  ASSERT_TRUE(AwaitsLeaseOff(keyspace));
  internal::v1::TurnLeasesOff turn;
  turn.add_keyspace_ids(7);
  turn.add_keyspace_ids(8);
  ApplyTurnLeasesOff(&state, turn);
  for (const KeyspacePolicy& policy :
       {keyspace.policy(), keyspace.change().from(), keyspace.change().to(), keyspace.copy().from(),
        keyspace.copy().to()}) {
    EXPECT_EQ(policy.lease(), kv::v1::LEASE_USE_OFF);
  }
  EXPECT_EQ(keyspace.policy_epoch(), 3U);
  EXPECT_EQ(state.epoch(), 12U);

  keyspace.mutable_policy()->set_lease(kv::v1::LEASE_USE_ON);
  keyspace.mutable_policy()->set_lease_chosen(true);
  const std::string before = state.SerializeAsString();
  ApplyTurnLeasesOff(&state, turn);
  EXPECT_EQ(state.SerializeAsString(), before);
}

}  // namespace
}  // namespace quorate
