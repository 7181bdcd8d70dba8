// Balancing, repair, replica counts and what-if, on whole nodes.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "common/routing_key.h"
#include "tests/sim/cluster/meta_call.h"
#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {
namespace {

class BalanceTest : public ::testing::Test, protected WholeNodes {
 protected:
  BalanceTest() : WholeNodes(/*seed=*/48, /*nodes=*/5) {}

  template <class Request>
  ResponseOf<Request> Ask(const Request& request) {
    const auto result = Await<client::AdminResult<Request>>(
        [&](auto done) { CallMetaLeader(&client_, request, kTimeout, done); });
    EXPECT_TRUE(result.ok()) << result.status;
    return result.response;
  }
  void TurnOn(uint64_t replace_after_ms) {
    kv::v1::ChangeSettingsRequest request;
    request.mutable_settings()->set_balance(true);
    request.mutable_settings()->set_replace_after_ms(replace_after_ms);
    Ask(request);
  }
  void Resize(uint32_t replicas) {
    kv::v1::ResizeKeyspaceRequest request;
    request.set_name("t");
    request.set_replicas(replicas);
    Ask(request);
  }
  void Create(const std::string& name, client::Policy policy) {
    policy.partitions = kPartitions;
    ASSERT_TRUE(Await<client::CreateKeyspaceResult>([&](auto done) {
                  client_.core().CreateKeyspace(name, policy, {}, done);
                }).ok());
  }
  void AwaitRest() {
    for (int polls = 0; !Ask(kv::v1::GetBalanceRequest()).finished(); ++polls) {
      ASSERT_LT(polls, 2000) << "moves do not end";
      scheduler_.RunFor(std::chrono::milliseconds(100));
    }
  }
  std::vector<client::Partition> Partitions() {
    return Await<client::ClusterStateResult>(
               [&](auto done) { client_.core().GetClusterState({}, done); })
        .state.keyspaces.back()
        .partitions;
  }
  // Returns how long it takes to move the only partition of "t", with 3 MiB, to another node.
  Duration TimeOfAMove() {
    for (int i = 0; i < 12; ++i) {
      EXPECT_TRUE(Write("t", KeyOf(i), std::string(256 << 10, 'v')).ok());
    }
    AwaitRest();
    const uint64_t from = Partitions()[0].replicas.back().node_id;
    const MonotonicTime began = scheduler_.Now();
    EXPECT_TRUE(Await<client::DrainNodeResult>([&](auto done) {
                  client_.core().DrainNode(from, false, {}, done);
                }).ok());
    AwaitRest();
    return scheduler_.Now() - began;
  }
  // Returns how many partitions serve a read, and how many a write.
  std::pair<uint32_t, uint32_t> Serving(const std::string& keyspace) {
    std::map<uint32_t, std::string> keys;
    for (int i = 0; keys.size() < kPartitions; ++i) {
      keys.emplace(PartitionOfKey(KeyOf(i), RoutingRule::kTag, kPartitions), KeyOf(i));
    }
    std::pair<uint32_t, uint32_t> serving;
    for (const auto& [partition, key] : keys) {
      serving.first += Read(keyspace, key, std::chrono::seconds(2)).ok() ? 1 : 0;
      serving.second += Write(keyspace, key, "new", std::chrono::seconds(2)).ok() ? 1 : 0;
    }
    return serving;
  }

  static constexpr uint32_t kPartitions = 8;
};

TEST_F(BalanceTest, ARollingRestartMovesNothing) {
  Found("t", kPartitions);
  TurnOn(/*replace_after_ms=*/20'000);
  AwaitRest();
  const std::vector<client::Partition> before = Partitions();
  for (uint32_t machine = 1; machine <= 5; ++machine) {
    cluster_.Crash(machine, CrashKind::kProcess);
    scheduler_.RunFor(std::chrono::seconds(15));
    ASSERT_TRUE(cluster_.Start(machine).ok());
    scheduler_.RunFor(std::chrono::seconds(25));
  }
  const std::vector<client::Partition> after = Partitions();
  for (uint32_t i = 0; i < kPartitions; ++i) {
    EXPECT_EQ(after[i].epoch, before[i].epoch) << i;
  }
}

TEST_F(BalanceTest, ADeadNodeIsReplacedWhileNothingElseChanges) {
  Found("t", kPartitions);
  WriteKeys("t", 40, "v");
  TurnOn(/*replace_after_ms=*/20'000);
  AwaitRest();
  const NodeId dead = cluster_.node(1)->identity().node_id;
  cluster_.Crash(1, CrashKind::kProcess);
  scheduler_.RunFor(std::chrono::seconds(45));
  for (const client::Partition& partition : Partitions()) {
    for (const client::ReplicaRef& replica : partition.replicas) {
      EXPECT_NE(replica.node_id, dead.value());
    }
  }
  cluster_.Crash(2, CrashKind::kProcess);
  ExpectKeys("t", 40, "v");
}

TEST_F(BalanceTest, AReplicaCountGoesDownAndUpWithAllWrites) {
  Found("t", 4);
  for (const uint32_t replicas : {1, 5, 3}) {
    Resize(replicas);
    WriteKeys("t", 100, std::to_string(replicas));
    AwaitRest();
    for (const client::Partition& partition : Partitions()) {
      EXPECT_EQ(partition.replicas.size(), replicas);
    }
    CrashAll(CrashKind::kProcess);
    StartAll();
    ExpectKeys("t", 100, std::to_string(replicas));
  }
}

TEST_F(BalanceTest, ARaftPartitionMovesWithinTheByteRate) {
  cluster_.replication().snapshot_bytes_per_second = 128 << 10;
  Found("t", 1);
  EXPECT_GT(TimeOfAMove(), std::chrono::seconds(15));
}

TEST_F(BalanceTest, AQuorumPartitionMovesWithinTheByteRate) {
  cluster_.replication().snapshot_bytes_per_second = 128 << 10;
  ASSERT_TRUE(
      FoundCluster(&scheduler_, &cluster_, &client_, "t",
                   {.replication = client::Replication::kQuorum, .partitions = 1, .atomic = false})
          .ok());
  EXPECT_GT(TimeOfAMove(), std::chrono::seconds(15));
}

TEST_F(BalanceTest, BalancingGivesUpNoBufferedOwnerUnread) {
  cluster_.SetFounders(3);
  cluster_.replication().snapshot_bytes_per_second = 128 << 10;
  ASSERT_TRUE(FoundCluster(&scheduler_, &cluster_, &client_, "t",
                           {.replication = client::Replication::kQuorum,
                            .partitions = 4,
                            .durability = client::Durability::kBuffered})
                  .ok());
  WriteKeys("t", 40, std::string(64 << 10, 'v'));
  TurnOn(/*replace_after_ms=*/5'000);
  ASSERT_TRUE(cluster_.Start(4).ok());
  client::Partition move;
  for (uint32_t polls = 0; move.coming.empty(); ++polls) {
    ASSERT_LT(polls, 1000);
    scheduler_.RunFor(std::chrono::milliseconds(20));
    move = Partitions()[polls % 4];
  }
  const auto stays = [&](NodeId node) {
    return std::ranges::count(move.coming, node.value(), &client::ReplicaRef::node_id) > 0;
  };
  uint32_t leaving = 1;
  while (stays(cluster_.node(leaving)->identity().node_id)) {
    ++leaving;
  }
  cluster_.Crash(leaving, CrashKind::kProcess);
  scheduler_.RunFor(std::chrono::seconds(60));
  EXPECT_EQ(Partitions()[move.partition].epoch, move.epoch);
  ASSERT_TRUE(cluster_.Start(leaving).ok());
  AwaitRest();
}

TEST_F(BalanceTest, WhatIfEqualsWhatHappens) {
  using client::QuorumSize;
  constexpr auto kQuorum = client::Replication::kQuorum;
  const std::map<std::string, client::Policy> policies = {
      {"single", {.replicas = 1}},
      {"any", {.read = client::ReadMode::kAny}},
      {"session", {.read = client::ReadMode::kSession}},
      {"bounded", {.read = client::ReadMode::kBounded}},
      {"quorum", {.replication = kQuorum, .atomic = false}},
      {"read-one",
       {.replication = kQuorum, .read_quorum = QuorumSize::kOne, .write_quorum = QuorumSize::kAll}},
      {"atomic", {.replication = kQuorum, .read_quorum = QuorumSize::kAll, .atomic = true}},
      {"sloppy", {.replication = kQuorum, .on_partition = client::OnPartition::kSloppy}}};
  Found("t", kPartitions);
  for (const auto& [name, policy] : policies) {
    Create(name, policy);
    WriteKeys(name, 60, "v");
  }
  WriteKeys("t", 60, "v");
  AwaitRest();
  kv::v1::WhatIfRequest request;
  std::vector<kv::v1::WhatIfResponse> outlooks;
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    request.add_node_ids(cluster_.node(machine)->identity().node_id.value());
    outlooks.push_back(Ask(request));
  }
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    cluster_.Crash(machine, CrashKind::kProcess);
    scheduler_.RunFor(std::chrono::seconds(10));
    for (const kv::v1::KeyspaceOutlook& each : outlooks[machine - 1].keyspaces()) {
      EXPECT_EQ(Serving(each.keyspace()), std::pair(each.readable(), each.writable()))
          << each.keyspace() << " without " << machine << " nodes";
    }
    const auto tasks =
        Await<client::ListTasksResult>([&](auto done) { client_.core().ListTasks({}, done); });
    EXPECT_EQ(tasks.ok(), outlooks[machine - 1].meta_survives());
  }
  const kv::v1::KeyspaceOutlook& plain = *outlooks[0].keyspaces().rbegin();
  EXPECT_GT(plain.replicas_lost(), 0);
  EXPECT_EQ(plain.replicas_to_copy(), plain.replicas_lost());
}

}  // namespace
}  // namespace quorate::sim
