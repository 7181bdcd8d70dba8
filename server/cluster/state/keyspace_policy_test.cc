#include "server/cluster/state/keyspace_policy.h"

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "proto/feature_level.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

using kv::v1::KeyspacePolicy;

TEST(KeyspacePolicyTest, FillsDefaults) {
  const auto policy = CompletePolicy(KeyspacePolicy());
  ASSERT_TRUE(policy.ok());
  EXPECT_EQ(policy->replication(), kv::v1::REPLICATION_RAFT);
  EXPECT_EQ(policy->replicas(), 3u);
  EXPECT_EQ(policy->partitions(), 16u);
  EXPECT_EQ(policy->routing(), kv::v1::ROUTING_TAG);
  EXPECT_EQ(policy->read(), kv::v1::READ_MODE_LINEARIZABLE);
  EXPECT_EQ(policy->durability(), kv::v1::DURABILITY_FSYNC);
  EXPECT_EQ(policy->value_bytes_max(), 1u << 20);
  EXPECT_EQ(policy->lease(), kv::v1::LEASE_USE_ON);
}

struct Bad {
  std::function<void(KeyspacePolicy*)> set;
  kv::v1::Reason reason;
  std::string field;
};

TEST(KeyspacePolicyTest, RefusesByFieldAndNeverWeakens) {
  using namespace kv::v1;  // NOLINT: many enumerators
  const std::vector<Bad> bad = {
      {[](auto* p) { p->set_replication(static_cast<Replication>(77)); }, REASON_INVALID_FIELD,
       "policy.replication"},
      {[](auto* p) { p->set_atomic(true); }, REASON_INVALID_FIELD, "policy.atomic"},
      {[](auto* p) { p->set_write_quorum(QUORUM_SIZE_ONE); }, REASON_INVALID_FIELD,
       "policy.write_quorum"},
      {[](auto* p) { p->set_replicas(2); }, REASON_INVALID_FIELD, "policy.replicas"},
      {[](auto* p) { p->set_replicas(9); }, REASON_INVALID_FIELD, "policy.replicas"},
      {[](auto* p) { p->set_partitions(3); }, REASON_INVALID_FIELD, "policy.partitions"},
      {[](auto* p) { p->set_partitions(8192); }, REASON_INVALID_FIELD, "policy.partitions"},
      {[](auto* p) { p->set_staleness_bound_ms(5); }, REASON_INVALID_FIELD,
       "policy.staleness_bound_ms"},
      {[](auto* p) { p->set_durability(static_cast<Durability>(77)); }, REASON_INVALID_FIELD,
       "policy.durability"},
      {[](auto* p) { p->set_value_bytes_max((16u << 20) + 1); }, REASON_INVALID_FIELD,
       "policy.value_bytes_max"},
      {[](auto* p) { p->set_routing(static_cast<Routing>(77)); }, REASON_INVALID_FIELD,
       "policy.routing"},
      {[](auto* p) { p->set_lease(static_cast<LeaseUse>(77)); }, REASON_INVALID_FIELD,
       "policy.lease"},
  };
  for (const Bad& row : bad) {
    KeyspacePolicy policy;
    row.set(&policy);
    const auto result = CompletePolicy(policy);
    ASSERT_FALSE(result.ok()) << row.field;
    const auto detail = DetailOf(result.status());
    ASSERT_TRUE(detail.has_value());
    EXPECT_EQ(detail->reason(), row.reason) << result.status();
    EXPECT_EQ(detail->field(), row.field);
    EXPECT_EQ(detail->outcome(), OUTCOME_NOT_DONE);
    if (row.reason == REASON_NOT_AVAILABLE_YET) {
      EXPECT_THAT(std::string(result.status().message()), testing::HasSubstr("not yet available"));
    }
  }
}

TEST(KeyspacePolicyTest, QuorumsMustMeetWhereKeysAreAtomic) {
  using namespace kv::v1;  // NOLINT: many enumerators
  KeyspacePolicy asked;
  asked.set_replication(REPLICATION_QUORUM);
  asked.set_replicas(5);
  const auto complete = CompletePolicy(asked);
  ASSERT_TRUE(complete.ok()) << complete.status();
  EXPECT_EQ(OwnersIn(complete->read_quorum(), 5), 3);
  EXPECT_EQ(OwnersIn(complete->write_quorum(), 5), 3);
  asked.set_read_quorum(QUORUM_SIZE_ONE);
  asked.set_write_quorum(QUORUM_SIZE_FOUR);
  EXPECT_TRUE(CompletePolicy(asked).ok()) << "whoever wants them may have weak reads";
  asked.set_atomic(true);
  EXPECT_EQ(DetailOf(CompletePolicy(asked).status())->field(), "policy.atomic");
  asked.set_write_quorum(QUORUM_SIZE_ALL);
  EXPECT_TRUE(CompletePolicy(asked).ok()) << "every read meets every write";
  asked.set_write_quorum(QUORUM_SIZE_TWO);
  asked.set_read_quorum(QUORUM_SIZE_ALL);
  EXPECT_EQ(DetailOf(CompletePolicy(asked).status())->field(), "policy.atomic")
      << "two writes may miss each other";
  asked.set_atomic(false);
  asked.set_read_quorum(QUORUM_SIZE_SEVEN);
  EXPECT_EQ(DetailOf(CompletePolicy(asked).status())->field(), "policy.read_quorum");
}

TEST(KeyspacePolicyTest, AtomicKeysHaveOneValueOnOneSideOfAPartition) {
  KeyspacePolicy atomic;
  atomic.set_replication(kv::v1::REPLICATION_QUORUM);
  atomic.set_atomic(true);
  ASSERT_TRUE(CompletePolicy(atomic).ok());
  KeyspacePolicy sloppy = atomic;
  sloppy.set_on_partition(kv::v1::ON_PARTITION_SLOPPY);
  KeyspacePolicy siblings = atomic;
  siblings.set_conflict(kv::v1::CONFLICT_SIBLINGS);
  for (const auto& [policy, instead] :
       {std::pair(sloppy, "on_partition = strict"), std::pair(siblings, "conflict = lww")}) {
    const absl::Status refused = CompletePolicy(policy).status();
    ASSERT_FALSE(refused.ok()) << instead;
    EXPECT_EQ(DetailOf(refused)->field(), "policy.atomic");
    EXPECT_THAT(std::string(refused.message()), testing::HasSubstr(instead));
    KeyspacePolicy loose = policy;
    loose.set_atomic(false);
    EXPECT_TRUE(CompletePolicy(loose).ok()) << instead;
  }
}

TEST(KeyspacePolicyTest, DurabilityIsAsAskedFor) {
  KeyspacePolicy asked;
  asked.set_durability(kv::v1::DURABILITY_BUFFERED);
  const auto policy = CompletePolicy(asked);
  ASSERT_TRUE(policy.ok()) << policy.status();
  EXPECT_EQ(policy->durability(), kv::v1::DURABILITY_BUFFERED);

  asked.set_replication(kv::v1::REPLICATION_QUORUM);
  EXPECT_TRUE(CompletePolicy(asked).ok());
  asked.set_conflict(kv::v1::CONFLICT_SIBLINGS);
  EXPECT_EQ(DetailOf(CompletePolicy(asked).status())->field(), "policy.durability");
  asked.clear_conflict();
  asked.set_atomic(true);
  EXPECT_EQ(DetailOf(CompletePolicy(asked).status())->field(), "policy.durability");
  kv::v1::KeyspacePolicy synced = asked;
  synced.set_durability(kv::v1::DURABILITY_FSYNC);
  EXPECT_EQ(StricterOf(synced, asked).durability(), kv::v1::DURABILITY_FSYNC);
  EXPECT_EQ(StricterOf(asked, synced).durability(), kv::v1::DURABILITY_FSYNC);
}

TEST(KeyspacePolicyTest, WhatANewerClientAsksForIsNotLeftOut) {
  KeyspacePolicy asked;
  EXPECT_TRUE(CompleteRequestedPolicy(asked, kFeatureLevelKnown).ok());
  asked.GetReflection()->MutableUnknownFields(&asked)->AddVarint(99, 1);
  const absl::Status refused = CompleteRequestedPolicy(asked, kFeatureLevelKnown).status();
  EXPECT_EQ(DetailOf(refused)->reason(), kv::v1::REASON_NOT_AVAILABLE_YET);
  EXPECT_THAT(std::string(refused.message()), testing::HasSubstr("99"));
}

TEST(KeyspacePolicyTest, TooFewNodesNamesBothNumbers) {
  const auto policy = CompletePolicy(KeyspacePolicy());
  EXPECT_TRUE(CheckEnoughNodes(*policy, 3).ok());
  const absl::Status status = CheckEnoughNodes(*policy, 2);
  EXPECT_THAT(std::string(status.message()), testing::HasSubstr("3 replicas"));
  EXPECT_THAT(std::string(status.message()), testing::HasSubstr("has 2"));
}

TEST(KeyspacePolicyTest, DrainedNodesDoNotCountForReplicas) {
  internal::v1::ClusterState state;
  for (const bool drained : {false, true, false}) {
    state.add_nodes()->mutable_node()->set_drained(drained);
  }
  EXPECT_EQ(UndrainedNodeCount(state), 2U);
}

TEST(KeyspacePolicyTest, TargetPolicyFollowsARunningChange) {
  kv::v1::Keyspace keyspace;
  keyspace.mutable_policy()->set_ttl_ms(1);
  EXPECT_EQ(TargetPolicy(keyspace).ttl_ms(), 1U);
  keyspace.mutable_change()->mutable_to()->set_ttl_ms(2);
  EXPECT_EQ(TargetPolicy(keyspace).ttl_ms(), 2U);
}

TEST(KeyspacePolicyTest, Names) {
  for (const char* good : {"a", "orders.v2", "A-b_c", "0"}) {
    EXPECT_TRUE(CheckKeyspaceName("name", good).ok()) << good;
  }
  for (const std::string& bad :
       {std::string(), std::string("a b"), std::string("a/b"), std::string(".."), std::string("."),
        std::string(65, 'x'), std::string("\xc3\xa4")}) {
    EXPECT_FALSE(CheckKeyspaceName("name", bad).ok()) << bad;
  }
}

KeyspacePolicy RedisPolicyWith(std::string_view setting, uint64_t value) {
  KeyspacePolicy policy;
  policy.set_routing(kv::v1::ROUTING_REDIS);
  KeyspaceSettingNamed(setting).Set(value, &policy);
  return policy;
}

TEST(KeyspacePolicyTest, ARedisKeyspaceIsOneRaftPartition) {
  EXPECT_EQ(CompletePolicy(RedisPolicyWith("partitions", 0))->partitions(), 1U);
  for (const auto& [setting, value] :
       std::vector<std::pair<std::string, uint64_t>>{{"replication", kv::v1::REPLICATION_QUORUM},
                                                     {"partitions", 16},
                                                     {"ttl_ms", 1000},
                                                     {"changes_ms", 1000},
                                                     {"split_above_bytes", 1 << 30},
                                                     {"scripts", 3}}) {
    EXPECT_THAT(std::string(CompletePolicy(RedisPolicyWith(setting, value)).status().message()),
                testing::HasSubstr("policy." + setting));
  }
}

TEST(KeyspacePolicyTest, ARedisClusterHasPartitionsAndMaySplit) {
  KeyspacePolicy policy = RedisPolicyWith("split_above_bytes", 1 << 30);
  policy.set_routing(kv::v1::ROUTING_REDIS_CLUSTER);
  EXPECT_GT(CompletePolicy(policy)->partitions(), 1U);
  policy.set_ttl_ms(1000);
  EXPECT_FALSE(CompletePolicy(policy).ok());
}

TEST(KeyspacePolicyTest, ScriptsAreOffByDefaultAndDuringAChange) {
  const KeyspacePolicy off = *CompletePolicy(RedisPolicyWith("scripts", 0));
  KeyspacePolicy on = *CompletePolicy(RedisPolicyWith("scripts", kv::v1::SCRIPT_USE_ON));
  EXPECT_EQ(StricterOf(off, on).scripts(), kv::v1::SCRIPT_USE_OFF);
  EXPECT_EQ(StricterOf(on, off).scripts(), kv::v1::SCRIPT_USE_OFF);
  on.clear_routing();
  EXPECT_FALSE(CompletePolicy(on).ok());
}

TEST(KeyspacePolicyTest, AReleasedClientKeepsRedisRoutingAndScripts) {
  const KeyspacePolicy current = *CompletePolicy(RedisPolicyWith("scripts", kv::v1::SCRIPT_USE_ON));
  KeyspacePolicy asked;
  KeepMissingSettings(current, &asked);
  EXPECT_TRUE(SamePolicy(current, CompletePolicy(asked).value_or(KeyspacePolicy())));
}

TEST(KeyspacePolicyTest, ARequestGetsALeaseOnlyByAskingForIt) {
  KeyspacePolicy asked;
  asked.set_lease_chosen(true);  // only nodes say so
  EXPECT_EQ(CompleteRequestedPolicy(asked, kSafeDefaultsFrom)->lease(), kv::v1::LEASE_USE_OFF);
  EXPECT_TRUE(HasUnchosenLease(*CompleteRequestedPolicy(asked, kSafeDefaultsFrom - 1)));
  asked.set_lease(kv::v1::LEASE_USE_ON);
  const KeyspacePolicy chosen = *CompleteRequestedPolicy(asked, kSafeDefaultsFrom);
  EXPECT_EQ(chosen.lease(), kv::v1::LEASE_USE_ON);
  EXPECT_FALSE(HasUnchosenLease(*CompletePolicy(chosen)));
}

TEST(KeyspacePolicyTest, AQuorumKeyspaceIsAtomicUnlessItsSettingsOrItsClusterRuleThatOut) {
  KeyspacePolicy asked;
  asked.set_replication(kv::v1::REPLICATION_QUORUM);
  asked.set_ttl_ms(1000);
  const KeyspacePolicy atomic = CompleteRequestedPolicy(asked, kSafeDefaultsFrom).value();
  EXPECT_TRUE(atomic.atomic());
  EXPECT_FALSE(CompleteRequestedPolicy(asked, kSafeDefaultsFrom - 1)->atomic());
  EXPECT_FALSE(CompleteRequestedPolicy(atomic, kSafeDefaultsFrom - 1).ok());
  EXPECT_FALSE(CompletePolicy(asked)->atomic()) << "old commands keep their defaults";
  for (const auto& [name, value] : std::vector<std::pair<std::string, uint64_t>>{
           {"atomic", 0},
           {"read_quorum", kv::v1::QUORUM_SIZE_ALL},
           {"write_quorum", kv::v1::QUORUM_SIZE_ONE},
           {"durability", kv::v1::DURABILITY_BUFFERED},
           {"on_partition", kv::v1::ON_PARTITION_SLOPPY}}) {
    KeyspacePolicy other = asked;
    KeyspaceSettingNamed(name).Set(value, &other);
    const KeyspacePolicy plain = CompleteRequestedPolicy(other, kSafeDefaultsFrom).value();
    EXPECT_FALSE(plain.has_atomic()) << name;
    EXPECT_EQ(StricterOf(atomic, plain).ttl_ms(), 1000U) << name;
    EXPECT_EQ(StricterOf(plain, atomic).ttl_ms(), 1000U) << name;
  }
}

}  // namespace
}  // namespace quorate
