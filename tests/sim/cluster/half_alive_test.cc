// Nodes behind a cut link, with a failed store, or dead for long, beside the features that meet
// them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <tuple>

#include "proto/error_detail.h"
#include "tests/sim/cluster/operated_nodes.h"
#include "tests/sim/cluster/sim_backup.h"
#include "tools/kvctl/admin/disaster_recovery.h"
#include "tools/kvctl/backup/backup_writer.h"

namespace quorate::sim {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

using CutLink = std::tuple<uint32_t /*from*/, uint32_t /*to*/, bool /*both_ways*/>;

class CutLinkTest : public ::testing::TestWithParam<CutLink>, protected OperatedNodes {
 protected:
  CutLinkTest() : OperatedNodes(/*seed=*/69, /*nodes=*/3) {}

  void FoundAndCut() {
    FoundWith({.replicas = 3, .partitions = 8});
    WriteKeys(kExpiring, 16, "v");
    const auto [from, to, both_ways] = GetParam();
    network_.Cut(SimCluster::AddressOf(from), SimCluster::AddressOf(to));
    if (both_ways) {
      network_.Cut(SimCluster::AddressOf(to), SimCluster::AddressOf(from));
    }
    scheduler_.RunFor(6 * kSecond);
  }
};

TEST_P(CutLinkTest, TransactionsAreServedAndLockNoKeys) {
  FoundAndCut();
  for (int i = 0; i < 24; ++i) {
    const auto added = AddToBoth("a" + KeyOf(i), kExpiring, "b" + KeyOf(i), {.timeout = kSecond});
    ASSERT_TRUE(added.ok()) << i << ": " << added.status;
    EXPECT_EQ(Read(kExpiring, "b" + KeyOf(i), kSecond).value, "1") << i;
  }
}

TEST_P(CutLinkTest, ACutoverEnds) {
  FoundAndCut();
  Start({.partitions = 16});
  AwaitEnd(10 * kSecond);
  ExpectKeys(kExpiring, 16, "v");
}

TEST_P(CutLinkTest, HealthNamesTheLinkUntilItIsMended) {
  FoundAndCut();
  EXPECT_THAT(HealthText(), AllOf(StartsWith("degraded"), HasSubstr("a link is cut")));
  network_.HealAll();
  scheduler_.RunFor(4 * kSecond);
  EXPECT_THAT(HealthText(), StartsWith("degraded")) << "it may still lose packets";
  scheduler_.RunFor(4 * kSecond);
  EXPECT_THAT(HealthText(), StartsWith("healthy"));
}

TEST_P(CutLinkTest, HealthNamesALinkThatNothingGoesAround) {
  cluster_.SetRelays(false);
  FoundAndCut();
  EXPECT_THAT(HealthText(), AllOf(Not(StartsWith("healthy")), HasSubstr("NO MESSAGES")));
}

INSTANTIATE_TEST_SUITE_P(Links, CutLinkTest,
                         ::testing::Values(CutLink{1, 2, true}, CutLink{2, 3, true},
                                           CutLink{1, 3, false}, CutLink{3, 1, false}));

// Machine 3 runs on with a store that has failed, and the cluster state changes without it.
class FailedStoreTest : public ::testing::Test, protected OperatedNodes {
 protected:
  static constexpr uint32_t kFailed = 3;

  FailedStoreTest() : OperatedNodes(/*seed=*/70, /*nodes=*/3) {
    FoundWith({.replicas = 3, .partitions = 4});
    EXPECT_TRUE(Within(30 * kSecond, [this] { return View()->state().meta_replicas_size() == 3; }));
    WriteKeys(kExpiring, 16, "old");
    EXPECT_TRUE(cluster_.Inject({.kind = FaultKind::kIoError, .node = kFailed}).ok());
    WriteKeys(kExpiring, 16, "new");
    CreateKeyspace("later", 1);
    scheduler_.RunFor(3 * kSecond);
  }
};

TEST_F(FailedStoreTest, TheNodeRefusesWhatItWouldAnswerFromItsOldState) {
  kv::v1::GetRequest get;
  get.mutable_header()->set_keyspace("later");
  get.mutable_header()->set_placement_epoch(1);
  get.set_key("k");
  EXPECT_EQ(ReasonOf(Send(get, kFailed).status), kv::v1::REASON_STORE_POISONED);
}

TEST_F(FailedStoreTest, TheNodeStillLeadsClientsToTheOthers) {
  ASSERT_TRUE(Write("later", "k", "v").ok());
  kv::v1::GetRequest get;
  get.mutable_header()->set_keyspace("later");
  get.set_key("k");
  const auto forwarded = Send(get, kFailed);
  EXPECT_EQ(forwarded.response.value(), "v") << forwarded.status;

  SimClient fresh(&scheduler_, &network_, &cluster_, "fresh", {SimCluster::AddressOf(kFailed)}, 1);
  const auto state =
      Await<client::ClusterStateResult>([&](auto done) { fresh.core().GetClusterState({}, done); });
  EXPECT_EQ(state.state.epoch, View()->epoch()) << state.status;
}

TEST_F(FailedStoreTest, BackupsSucceedWhicheverNodeIsAsked) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    WriteKeys(kExpiring, 16, "newer");
    terminal_.Run([seed](kvctl::ClusterLink& link) {
      MemoryStore store;
      const auto saved = kvctl::BackupWriter(&link, &store, {.seed = seed}).Save();
      ASSERT_TRUE(saved.ok()) << saved.status();
      EXPECT_EQ(saved->snapshot.manifest.keyspaces_size(), 2);
      EXPECT_TRUE(kvctl::MissingIn(saved->snapshot.manifest).empty());
    });
  }
}

TEST_F(FailedStoreTest, NoNodeTakesASnapshotByAnOlderStateThanTheBackups) {
  kv::v1::TakeSnapshotRequest request;
  request.add_names(kExpiring);
  request.add_keyspace_ids(Current().keyspace_id());
  request.set_known_epoch(View()->epoch());
  EXPECT_TRUE(Send(request).ok());
  request.set_known_epoch(View()->epoch() + 1);
  EXPECT_FALSE(Send(request).ok());
  // The client asks every node, and reports only what the last one said.
  const auto of_healthy_node = Await<absl::StatusOr<kv::v1::TakeSnapshotResponse>>(
      [&](auto done) { cluster_.node(1)->admin_service()->Call(CallContext(), request, done); });
  EXPECT_THAT(std::string(of_healthy_node.status().message()), HasSubstr("has not heard"));
}

TEST_F(FailedStoreTest, WithASecondNodeDownItsRestartComesBeforeAnyRecovery) {
  ASSERT_EQ(MachineLeading(kMetaGroup.value()), 1);
  cluster_.Crash(1, CrashKind::kPowerLoss);
  scheduler_.RunFor(20 * kSecond);
  EXPECT_THAT(HealthText(), HasSubstr("the cluster state cannot be changed"));
  EXPECT_EQ(cluster_.node(kFailed)->readiness().causes.size(), 1) << "the network is not blamed";
  kv::v1::DropKeyspaceRequest drop;
  drop.set_name("later");
  EXPECT_THAT(std::string(Send(drop, 2).status.message()), HasSubstr("has no leader"));
  terminal_.Run([this](kvctl::ClusterLink& link) {
    kvctl::NodeStatuses nodes;
    ASSERT_TRUE(kvctl::AskNodes(link, &nodes).ok());
    for (const uint64_t from : {uint64_t{0}, cluster_.node(2)->identity().node_id.value()}) {
      const auto failure = kvctl::RecoverAll(link, nodes, from, /*dry_run=*/false).failure;
      EXPECT_EQ(failure ? failure->reason : "", "STORE_FAILED") << from;
    }
  });
  ASSERT_TRUE(cluster_.HealAll(/*dead=*/{1}).ok());
  scheduler_.RunFor(5 * kSecond);
  ExpectKeys(kExpiring, 16, "new");
}

class FailedAndLostTest : public ::testing::Test, protected OperatedNodes {
 protected:
  FailedAndLostTest() : OperatedNodes(/*seed=*/74, /*nodes=*/5) {}
};

TEST_F(FailedAndLostTest, NoLostPartitionRestartsOnAFailedStore) {
  FoundWith({.replicas = 1, .partitions = 2});
  ASSERT_TRUE(Within(60 * kSecond, [this] { return View()->state().meta_replicas_size() == 5; }));
  const uint32_t lost = MachineLeading(View()->state().keyspaces(0).partitions(0).group_id());
  kv::v1::DrainNodeRequest remove;
  remove.set_node_id(cluster_.node(lost)->identity().node_id.value());
  remove.set_remove(true);
  cluster_.Crash(lost, CrashKind::kPowerLoss);
  scheduler_.RunFor(20 * kSecond);
  ASSERT_TRUE(Send(remove).ok());
  terminal_.Run([](kvctl::ClusterLink& link) {
    kvctl::NodeStatuses nodes;
    ASSERT_TRUE(kvctl::AskNodes(link, &nodes).ok());
    const auto restarts_on = [&] {
      return kvctl::RecoverAll(link, nodes, 0, /*dry_run=*/true).losses.at(0).survivor.node_id;
    };
    const uint64_t first = restarts_on();
    for (auto& status : nodes.statuses) {
      status.node.store_failed = status.node.node_id == first;
    }
    EXPECT_THAT(restarts_on(), ::testing::AllOf(Not(first), Not(0)));
  });
}

class LaggingNodeTest : public ::testing::Test, protected OperatedNodes {
 protected:
  LaggingNodeTest() : OperatedNodes(/*seed=*/73, /*nodes=*/3) {}
};

// Machine 3 has heard of a newer cluster state, and its disk takes long to store it.
TEST_F(LaggingNodeTest, ItDoesNotDenyAKeyspaceThatItMayHaveMissed) {
  FoundWith({.replicas = 3, .partitions = 1});
  scheduler_.RunFor(5 * kSecond);
  kv::v1::GetRequest get;
  get.mutable_header()->set_keyspace("later");
  get.set_key("k");
  EXPECT_EQ(ReasonOf(Send(get, 3).status), kv::v1::REASON_KEYSPACE_NOT_FOUND);

  cluster_.machine(3).disk().SetSlowness(1e6);
  kv::v1::CreateKeyspaceRequest create;
  create.set_name("later");
  ASSERT_TRUE(Send(create, 1).ok());
  scheduler_.RunFor(kSecond);
  EXPECT_EQ(ReasonOf(Send(get, 3).status), kv::v1::REASON_TOO_STALE);
  kv::v1::TransactRequest transact;
  *transact.mutable_header() = get.header();
  transact.add_operations()->mutable_put()->set_key("k");
  EXPECT_EQ(ReasonOf(Send(transact, 3).status), kv::v1::REASON_TOO_STALE);
}

class DeadNodeTest : public ::testing::Test, protected OperatedNodes {
 protected:
  DeadNodeTest() : OperatedNodes(/*seed=*/71, /*nodes=*/5) {}

  // Returns the machines that own the first partition.
  std::vector<uint32_t> Owners() {
    std::vector<uint32_t> owners;
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      if (ReplicaOn(cluster_.node(machine)->identity().node_id,
                    Current().partitions(0).replicas()) != nullptr) {
        owners.push_back(machine);
      }
    }
    return owners;
  }
};

// The owners are slow to answer, and the nodes that could stand in are not.
TEST_F(DeadNodeTest, AStandInHidesNoKeyThatAnOwnerCouldShow) {
  FoundWith({.replication = client::Replication::kQuorum,
             .replicas = 3,
             .partitions = 1,
             .read_quorum = client::QuorumSize::kOne,
             .on_partition = client::OnPartition::kSloppy});
  WriteKeys(kExpiring, 4, "v");
  scheduler_.RunFor(kSecond);
  const std::vector<uint32_t> owners = Owners();
  uint32_t other = 1;
  while (std::ranges::count(owners, other) > 0) {
    ++other;
  }
  cluster_.Crash(owners[0], CrashKind::kPowerLoss);
  scheduler_.RunFor(5 * kSecond);
  // A node that had measured this delay would wait for it before it asked a stand-in.
  for (const uint32_t owner : {owners[1], owners[2]}) {
    network_.SetRule(
        SimCluster::AddressOf(owner), SimCluster::AddressOf(other),
        {.delay_min = std::chrono::milliseconds(200), .delay_max = std::chrono::milliseconds(200)});
  }
  kv::v1::GetRequest get;
  get.mutable_header()->set_keyspace(kExpiring);
  get.set_key(KeyOf(0));
  const auto read = Send(get, other);
  EXPECT_EQ(read.response.value(), ValueOf("v", 0)) << read.status;

  // When the owners that it waits for die too, the stand-in's answer is all that there is.
  cluster_.Crash(owners[1], CrashKind::kPowerLoss);
  cluster_.Crash(owners[2], CrashKind::kPowerLoss);
  EXPECT_EQ(ReasonOf(Send(get, other).status), kv::v1::REASON_KEY_NOT_FOUND);

  // One owner alone cannot pass its rollback check, and must not hold up reads for good.
  ASSERT_TRUE(cluster_.Start(owners[0]).ok());
  scheduler_.RunFor(5 * kSecond);
  EXPECT_EQ(ReasonOf(Send(get, other).status), kv::v1::REASON_KEY_NOT_FOUND);
}

TEST_F(DeadNodeTest, ACopyIsNotPlacedOnANodeThatRepairHasReplaced) {
  FoundWith({.replicas = 3, .partitions = 8});
  ReplaceNodesAfter(5 * kSecond);
  cluster_.Crash(5, CrashKind::kPowerLoss);
  scheduler_.RunFor(20 * kSecond);
  const uint64_t first_id = View()->state().next_keyspace_id();
  Start({.replication = kQuorum});
  AwaitEnd(10 * kSecond);
  EXPECT_EQ(View()->state().next_keyspace_id(), first_id + 1) << "it began again";
}

TEST_F(DeadNodeTest, FiveVotersBecomeThreeAndNoTaskStays) {
  FoundWith({.replicas = 3, .partitions = 4});
  ASSERT_TRUE(Within(30 * kSecond, [this] { return View()->state().meta_replicas_size() == 5; }));
  ReplaceNodesAfter(5 * kSecond);
  cluster_.Crash(5, CrashKind::kPowerLoss);
  scheduler_.RunFor(40 * kSecond);
  EXPECT_EQ(View()->state().meta_replicas_size(), 3);
  EXPECT_THAT(Tasks(), ::testing::IsEmpty());
}

}  // namespace
}  // namespace quorate::sim
