#include "server/quorum/quorum_view.h"

#include "gtest/gtest.h"
#include "server/cluster/state/keyspace_policy.h"

namespace quorate {
namespace {

using kv::v1::KeyspacePolicy;

// R and W of three owners.
KeyspacePolicy OwnedBy(kv::v1::QuorumSize read, kv::v1::QuorumSize write) {
  KeyspacePolicy policy;
  policy.set_replication(kv::v1::REPLICATION_QUORUM);
  policy.set_replicas(3);
  policy.set_read_quorum(read);
  policy.set_write_quorum(write);
  const auto complete = CompletePolicy(policy);
  EXPECT_TRUE(complete.ok()) << complete.status();
  return complete.value_or(policy);
}

bool IsUpToDate(const kv::v1::Keyspace& keyspace,
                kv::v1::QuorumSize asked = kv::v1::QUORUM_SIZE_UNSPECIFIED) {
  const ClusterView view(internal::v1::ClusterState(), NodeId(1));
  return QuorumPartitionIn(view, keyspace, kv::v1::PartitionPlacement(), {asked}).up_to_date;
}

bool IsUpToDate(const KeyspacePolicy& policy,
                kv::v1::QuorumSize asked = kv::v1::QUORUM_SIZE_UNSPECIFIED) {
  kv::v1::Keyspace keyspace;
  *keyspace.mutable_policy() = policy;
  return IsUpToDate(keyspace, asked);
}

TEST(QuorumViewTest, AScanLooksForHintsUntilAChangeToStrictCatchesUp) {
  internal::v1::ClusterState state;
  state.add_nodes()->mutable_node()->set_node_id(1);
  state.add_nodes()->mutable_node()->set_node_id(2);
  const ClusterView view(state, NodeId(1));
  kv::v1::Keyspace keyspace;
  *keyspace.mutable_policy() = OwnedBy(kv::v1::QUORUM_SIZE_QUORUM, kv::v1::QUORUM_SIZE_QUORUM);
  kv::v1::PolicyChange& change = *keyspace.mutable_change();
  *change.mutable_from() = *change.mutable_to() = keyspace.policy();
  change.mutable_from()->set_on_partition(kv::v1::ON_PARTITION_SLOPPY);
  const auto holders = [&] {
    return QuorumPartitionIn(view, keyspace, {}, {.size = kv::v1::QUORUM_SIZE_ALL, .scans = true})
        .hint_holders.size();
  };
  EXPECT_EQ(holders(), 1U) << "node 2 has taken the address of node 1";
  change.set_catching_up(true);
  EXPECT_EQ(holders(), 0U);
}

TEST(QuorumViewTest, ReadsAreUpToDateWhereTheyMeetEachWriteAndNoneIsLost) {
  const KeyspacePolicy half = OwnedBy(kv::v1::QUORUM_SIZE_QUORUM, kv::v1::QUORUM_SIZE_QUORUM);
  EXPECT_TRUE(IsUpToDate(half));
  KeyspacePolicy sloppy = half;
  sloppy.set_on_partition(kv::v1::ON_PARTITION_SLOPPY);
  EXPECT_FALSE(IsUpToDate(sloppy)) << "others may have taken a write";
  KeyspacePolicy buffered = half;
  buffered.set_durability(kv::v1::DURABILITY_BUFFERED);
  EXPECT_FALSE(IsUpToDate(buffered)) << "an owner may have forgotten it";

  const KeyspacePolicy one = OwnedBy(kv::v1::QUORUM_SIZE_ONE, kv::v1::QUORUM_SIZE_QUORUM);
  EXPECT_FALSE(IsUpToDate(one));
  EXPECT_TRUE(IsUpToDate(one, kv::v1::QUORUM_SIZE_QUORUM)) << "the request asks more owners";

  KeyspacePolicy one_write = OwnedBy(kv::v1::QUORUM_SIZE_ALL, kv::v1::QUORUM_SIZE_ONE);
  EXPECT_FALSE(IsUpToDate(one_write)) << "it may have lost to an earlier one, by a clock";
  one_write.set_conflict(kv::v1::CONFLICT_SIBLINGS);
  EXPECT_TRUE(IsUpToDate(one_write));
}

TEST(QuorumViewTest, WhileAPolicyChangesBothMustHoldIt) {
  const KeyspacePolicy one = OwnedBy(kv::v1::QUORUM_SIZE_ONE, kv::v1::QUORUM_SIZE_ONE);
  const KeyspacePolicy half = OwnedBy(kv::v1::QUORUM_SIZE_QUORUM, kv::v1::QUORUM_SIZE_QUORUM);
  kv::v1::Keyspace keyspace;
  *keyspace.mutable_policy() = StricterOf(one, half);
  *keyspace.mutable_change()->mutable_from() = one;
  *keyspace.mutable_change()->mutable_to() = half;
  EXPECT_FALSE(IsUpToDate(keyspace)) << "what was written before is on one owner";
  *keyspace.mutable_change()->mutable_from() = half;
  EXPECT_TRUE(IsUpToDate(keyspace));
}

TEST(QuorumViewTest, ARequestGetsMoreOwnersThanThePolicyWantsAndNeverFewer) {
  internal::v1::ClusterState state;
  kv::v1::Keyspace* const keyspace = state.add_keyspaces();
  keyspace->set_name("orders");
  keyspace->mutable_policy()->set_replication(kv::v1::REPLICATION_QUORUM);
  keyspace->mutable_policy()->set_replicas(3);
  keyspace->mutable_policy()->set_read_quorum(kv::v1::QUORUM_SIZE_ONE);
  keyspace->mutable_policy()->set_write_quorum(kv::v1::QUORUM_SIZE_QUORUM);
  keyspace->add_partitions();
  const ClusterView view(state, NodeId(1));
  const auto asking = [&view](kv::v1::QuorumSize asked) {
    const kv::v1::Keyspace& orders = *view.keyspace("orders");
    return QuorumPartitionIn(view, orders, orders.partitions(0), {asked});
  };
  EXPECT_EQ(asking(kv::v1::QUORUM_SIZE_UNSPECIFIED).read_quorum, 1u);
  EXPECT_EQ(asking(kv::v1::QUORUM_SIZE_UNSPECIFIED).write_quorum, 2u);
  EXPECT_EQ(asking(kv::v1::QUORUM_SIZE_ONE).write_quorum, 2u) << "fewer change nothing";
  EXPECT_EQ(asking(kv::v1::QUORUM_SIZE_ALL).read_quorum, 3u);
  EXPECT_EQ(asking(kv::v1::QUORUM_SIZE_ALL).write_quorum, 3u);
}

}  // namespace
}  // namespace quorate
