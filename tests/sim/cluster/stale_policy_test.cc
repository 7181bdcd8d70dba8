// Nodes and clients that go by a policy which the keyspace no longer has.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

#include "tests/sim/cluster/expiring_nodes.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class StalePolicyTest : public testing::Test, protected ExpiringNodes {
 protected:
  StalePolicyTest() : ExpiringNodes(31, 3) { FoundWith({.replicas = 3, .partitions = 1}); }

  void AlterTtl(milliseconds ttl) {
    const auto altered = Await<client::AlterKeyspaceResult>(
        [&](auto done) { client_.core().AlterKnobs(kExpiring, {.ttl = ttl}, {}, done); });
    ASSERT_TRUE(altered.ok()) << altered.status;
    EXPECT_NE(altered.from.ttl.value_or(milliseconds(0)), ttl);
    scheduler_.RunFor(seconds(5));
  }
  kv::v1::Keyspace KeyspaceOn(uint32_t machine) {
    return *cluster_.node(machine)->cluster_view()->keyspace(kExpiring);
  }
  // Another client does it, so that `client_` does not learn of it.
  void RecreateAsQuorum() {
    const auto dropped = Await<client::DropKeyspaceResult>(
        [&](auto done) { admin_.core().DropKeyspace(kExpiring, {}, done); });
    ASSERT_TRUE(dropped.ok()) << dropped.status;
    client::Policy policy{.replicas = 3, .partitions = 1};
    policy.replication = client::Replication::kQuorum;
    policy.atomic = false;
    const auto created = Await<client::CreateKeyspaceResult>(
        [&](auto done) { admin_.core().CreateKeyspace(kExpiring, policy, {}, done); });
    ASSERT_TRUE(created.ok()) << created.status;
    scheduler_.RunFor(seconds(2));
  }

  SimClient admin_{&scheduler_, &network_, &cluster_, "admin", cluster_.Addresses(), 32};
};

TEST_F(StalePolicyTest, TakingATtlBackWaitsForEveryNode) {
  network_.Isolate(SimCluster::AddressOf(3));
  AlterTtl(seconds(1));
  AlterTtl(milliseconds(0));
  EXPECT_EQ(KeyspaceOn(1).policy().ttl_ms(), 0U);
  EXPECT_TRUE(KeyspaceOn(1).has_change());
  network_.HealAll();
  scheduler_.RunFor(seconds(5));
  EXPECT_EQ(KeyspaceOn(3).policy().ttl_ms(), 0U);
  EXPECT_FALSE(KeyspaceOn(3).has_change());
}

TEST_F(StalePolicyTest, AClientLearnsThatItsKeyspaceHasBecomeQuorumBeforeItWrites) {
  ASSERT_TRUE(Write(kExpiring, "k", "old").ok());
  RecreateAsQuorum();
  const auto written = Write(kExpiring, "k", "new");
  EXPECT_TRUE(written.ok()) << written.status;
  EXPECT_EQ(written.attempts, 2);
  EXPECT_EQ(Write(kExpiring, "k", "newer").attempts, 1);
}

TEST_F(StalePolicyTest, AnUnansweredWriteIsNotRepeatedInAQuorumKeyspace) {
  ASSERT_TRUE(Write(kExpiring, "k", "old").ok());
  for (const auto& address : cluster_.Addresses()) {
    network_.Cut(address, "client");
  }
  const auto written = Await<client::WriteResult>([&](auto done) {
    client_.core().Put(kExpiring, "k", "new", {.timeout = kTimeout}, done);
    RecreateAsQuorum();
    network_.HealAll();
  });
  EXPECT_EQ(written.outcome, client::Outcome::kUnknown) << written.status;
  EXPECT_TRUE(Read(kExpiring, "k").absent());
}

}  // namespace
}  // namespace quorate::sim
