// Five simulated nodes with keyspaces in known places, for tests of transactions.
#ifndef TESTS_SIM_CLUSTER_TRANSACTING_NODES_H_
#define TESTS_SIM_CLUSTER_TRANSACTING_NODES_H_

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/cluster/meta_call.h"
#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {

class TransactingNodes : public ::testing::Test, protected WholeNodes {
 protected:
  using Kind = client::BatchOperation::Kind;
  using Step = client::TransactionStep;
  using Pending = std::shared_ptr<std::optional<client::TransactionResult>>;
  static constexpr std::chrono::milliseconds kBriefly{300};
  static constexpr std::chrono::seconds kSecond{1};

  // "three" has three replicas. "a", "b" and "c" have one, each on another node. Only that of "b"
  // has a replica of "three", a follower.
  TransactingNodes() : WholeNodes(/*seed=*/49, /*nodes=*/5) {
    cluster_.replication().log_keep_bytes = 1;
    Found("three", 1);
    EXPECT_TRUE(Write("three", "k", "0").ok());
    const auto view = cluster_.node(LeaderOf("three"))->cluster_view();
    const auto& replicas = view->group(GroupOf("three").value()).placement->replicas();
    std::vector<uint32_t> followers;
    std::vector<uint32_t> others;
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      if (machine != LeaderOf("three")) {
        (ReplicaOn(NodeId(IdOf(machine)), replicas) ? followers : others).push_back(machine);
      }
    }
    CreateOn("a", others.at(0));
    CreateOn("b", followers.at(0));
    CreateOn("c", others.at(1));
    // The first transaction of a keyspace waits for the meta group.
    for (const char* name : {"a", "three"}) {
      EXPECT_TRUE(Transact({Get(name), {"c", {.kind = Kind::kDelete, .key = "none"}}}).ok());
    }
    Until([&] { return AllAreFinished(); });
  }

  void Create(const std::string& name, const client::Policy& policy) {
    ASSERT_TRUE(Await<client::CreateKeyspaceResult>([&](auto done) {
                  client_.core().CreateKeyspace(name, policy, {}, done);
                }).ok());
  }
  void CreateOn(const std::string& name, uint32_t machine) {
    Create(name, {.replicas = 1, .partitions = 1});
    EXPECT_TRUE(Write(name, "k", "0").ok());
    const client::PartitionMove move{
        .keyspace = name, .from_node = IdOf(LeaderOf(name)), .to_node = IdOf(machine)};
    if (move.from_node != move.to_node) {
      EXPECT_TRUE(Await<client::MovePartitionResult>([&](auto done) {
                    client_.core().MovePartition(move, /*cancel=*/false, {}, done);
                  }).ok());
    }
    Until([&] { return LeaderOf(name) == machine; });
    scheduler_.RunFor(3 * kSecond);  // the old replica leaves
  }
  static Step Add(const std::string& keyspace, const std::string& key = "k", int64_t delta = 1) {
    return {keyspace, {.kind = Kind::kIncrement, .key = key, .delta = delta}};
  }
  static Step Get(const std::string& keyspace, const std::string& key = "k") {
    return {keyspace, {.kind = Kind::kGet, .key = key}};
  }
  static Step Check(const std::string& keyspace, const std::string& value) {
    return {keyspace, {.kind = Kind::kCheck, .key = "k", .condition = {.if_value = value}}};
  }
  Pending Begin(const std::vector<Step>& steps, client::TransactionOptions options) {
    auto pending = std::make_shared<std::optional<client::TransactionResult>>();
    client_.core().Transact(steps, options, [pending](auto result) { *pending = result; });
    return pending;
  }
  client::TransactionResult End(const Pending& pending) {
    Until([&] { return pending->has_value(); });
    return pending->value_or(client::TransactionResult());
  }
  client::TransactionResult Transact(const std::vector<Step>& steps,
                                     std::optional<client::RequestId> id = {}) {
    return End(Begin(steps, {.timeout = kTimeout, .request_id = id}));
  }
  void Until(const std::function<bool()>& done) {
    EXPECT_TRUE(scheduler_.RunUntilTrue(done, 30 * kSecond));
  }

  GroupId GroupOf(const std::string& keyspace) {
    for (uint32_t machine = 1; !groups_.contains(keyspace); ++machine) {
      if (const auto* found = cluster_.node(machine)->cluster_view()->keyspace(keyspace)) {
        groups_[keyspace] = GroupId(found->partitions(0).group_id());
      }
    }
    return groups_[keyspace];
  }
  // Returns a machine, or 0.
  uint32_t LeaderOf(const std::string& keyspace) {
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      if (cluster_.IsRunning(machine) &&
          cluster_.node(machine)->replica_host()->LedTerm(GroupOf(keyspace)) != 0) {
        return machine;
      }
    }
    return 0;
  }
  bool HasRecord(const std::string& keyspace) {
    const uint32_t leader = LeaderOf(keyspace);
    return leader != 0 &&
           cluster_.node(leader)->replica_host()->Transactions().contains(GroupOf(keyspace));
  }
  bool AllAreFinished() {
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      if (cluster_.IsRunning(machine) &&
          !cluster_.node(machine)->replica_host()->Transactions().empty()) {
        return false;
      }
    }
    return true;
  }
  // Runs a transaction whose primary is "a" and which locks keys of "b". Crashes the node of
  // `victim` as soon as `has_record` has the transaction's record, and returns its machine.
  uint32_t Interrupt(std::vector<Step> in_b, const std::string& has_record,
                     const std::string& victim) {
    in_b.insert(in_b.begin(), Add("a"));
    const Pending pending = Begin(in_b, {.timeout = kBriefly});
    Until([&] { return HasRecord(has_record); });
    const uint32_t machine = LeaderOf(victim);
    cluster_.Crash(machine, CrashKind::kProcess);
    EXPECT_EQ(End(pending).outcome, client::Outcome::kUnknown);
    return machine;
  }
  uint32_t LeavePrepared(const std::vector<Step>& in_b) { return Interrupt(in_b, "b", "a"); }
  uint32_t LeaveCommitted() { return Interrupt({Add("b")}, "a", "b"); }
  void Revive(uint32_t machine) {
    ASSERT_TRUE(cluster_.Start(machine).ok());
    Until([&] { return LeaderOf("a") != 0 && LeaderOf("b") != 0 && AllAreFinished(); });
  }
  client::ScanPage Scan(const client::ScanRange& range, bool reverse = false) {
    return Await<client::ScanPage>([&](auto done) {
      client_.core().Scan("b", range, {.timeout = kBriefly, .reverse = reverse}, done);
    });
  }
  void Drop(const std::string& name) {
    const auto dropped = Await<client::DropKeyspaceResult>(
        [&](auto done) { client_.core().DropKeyspace(name, {.timeout = kTimeout}, done); });
    EXPECT_TRUE(dropped.ok()) << dropped.status;
  }
  void HandOver(uint32_t to) {
    const client::PartitionMove move{.keyspace = "three", .to_node = IdOf(to)};
    EXPECT_TRUE(Await<client::TransferLeaderResult>([&](auto done) {
                  client_.core().TransferLeader(SimCluster::AddressOf(LeaderOf("three")), move, {},
                                                done);
                }).ok());
    Until([&] { return LeaderOf("three") == to; });
  }

  std::map<std::string, GroupId> groups_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_TRANSACTING_NODES_H_
