// Quorum keyspaces where other nodes stand in for owners that cannot be reached.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "server/node.h"
#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {
namespace {

using std::chrono::seconds;
using ::testing::SizeIs;

constexpr char kSloppy[] = "sloppy";

// Five machines, three of which own all there is.
class SloppyTest : public testing::Test, protected WholeNodes {
 protected:
  SloppyTest() : WholeNodes(11, 5) {
    Found("first", 1);
    Create();
  }

  void Create() {
    client::Policy policy;
    policy.replication = client::Replication::kQuorum;
    policy.partitions = 1;
    policy.on_partition = client::OnPartition::kSloppy;
    const auto created = Await<client::CreateKeyspaceResult>(
        [&](auto done) { client_.core().CreateKeyspace(kSloppy, policy, {}, done); });
    EXPECT_TRUE(created.ok()) << created.status;
    scheduler_.RunFor(seconds(2));  // all have heard of it
    owners_.clear();
    others_.clear();
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      (Owns(machine) ? owners_ : others_).push_back(machine);
    }
    EXPECT_EQ(owners_.size(), 3u);
  }

  bool Owns(uint32_t machine) {
    const auto replicas = cluster_.node(machine)->cluster_view()->keyspace(kSloppy)->partitions(0);
    return std::any_of(
        replicas.replicas().begin(), replicas.replicas().end(),
        [id = NodeIdOf(machine)](const auto& replica) { return NodeId(replica.node_id()) == id; });
  }
  client::WriteResult Put(const std::string& value) {
    auto written = Write(kSloppy, "k", value);
    EXPECT_TRUE(written.ok()) << written.status;
    return written;
  }
  // Owners alone answer, as many as `quorum` says.
  void ExpectOnOwners(const std::string& value, client::QuorumSize quorum) {
    client::ReadOptions options;
    options.timeout = kTimeout;
    options.quorum = quorum;
    const auto read = Await<client::GetResult>(
        [&](auto done) { client_.core().Get(kSloppy, "k", options, done); });
    EXPECT_TRUE(read.ok()) << read.status;
    EXPECT_EQ(read.value, value);
    EXPECT_TRUE(read.receipt.stand_ins.empty());
  }
  bool AwaitBrought() {
    return scheduler_.RunUntilTrue(
        [this] { return cluster_.Sum("quorate_hints_brought_total") > 0; }, seconds(60));
  }
  void Crash(uint32_t machine) { cluster_.Crash(machine, CrashKind::kPowerLoss); }
  void Start(uint32_t machine) { ASSERT_TRUE(cluster_.Start(machine).ok()); }

  std::vector<uint32_t> owners_;
  std::vector<uint32_t> others_;
};

TEST_F(SloppyTest, sloppy_receipt_says_so) {
  const client::Receipt whole = Put("v1").receipt;
  EXPECT_GE(whole.owners.size(), 2u);
  EXPECT_TRUE(whole.stand_ins.empty());
  Crash(owners_[0]);
  Crash(owners_[1]);
  const client::Receipt sloppy = Put("v2").receipt;
  EXPECT_EQ(sloppy.owners.size() + sloppy.stand_ins.size(), 2u) << "W";
  ASSERT_GE(sloppy.stand_ins.size(), 1u);
  for (const uint64_t node : sloppy.stand_ins) {
    EXPECT_TRUE(NodeId(node) == NodeIdOf(others_[0]) || NodeId(node) == NodeIdOf(others_[1]))
        << node;
  }
  EXPECT_FALSE(sloppy.linearizable);
  EXPECT_FALSE(sloppy.age_max_ms.has_value());
}

// One request may wait for more owners than the keyspace's policy says, and never for fewer.
TEST_F(SloppyTest, ARequestMayAskForMoreOwners) {
  const auto write = [this](client::QuorumSize quorum) {
    client::WriteOptions options;
    options.quorum = quorum;
    return Await<client::WriteResult>(
        [&](auto done) { client_.core().Put(kSloppy, "k", "v", options, done); });
  };
  const auto read = [this](client::QuorumSize quorum) {
    client::ReadOptions options;
    options.quorum = quorum;
    return Await<client::GetResult>(
        [&](auto done) { client_.core().Get(kSloppy, "k", options, done); });
  };
  EXPECT_THAT(write(client::QuorumSize::kOne).receipt.owners, SizeIs(2));
  EXPECT_THAT(write(client::QuorumSize::kAll).receipt.owners, SizeIs(3));
  EXPECT_THAT(read(client::QuorumSize::kOne).receipt.owners, SizeIs(2));
  EXPECT_THAT(read(client::QuorumSize::kAll).receipt.owners, SizeIs(3));
}

// Method: no owner is left, so that only stand-ins know of the write.
TEST_F(SloppyTest, ScansShowWhatStandInsKeep) {
  Crash(owners_[0]);
  Crash(owners_[1]);
  Put("v1");
  Crash(owners_[2]);
  scheduler_.RunFor(seconds(5));  // until all three are taken for dead
  client::ScanOptions options;
  options.timeout = kTimeout;
  const auto page =
      Await<client::ScanPage>([&](auto done) { client_.core().Scan(kSloppy, {}, options, done); });
  ASSERT_TRUE(page.ok()) << page.status;
  ASSERT_EQ(page.entries.size(), 1u);
  EXPECT_EQ(page.entries[0].key, "k");
  EXPECT_EQ(page.entries[0].value, "v1");
}

TEST_F(SloppyTest, ClientsAreServedByOtherNodesWhereAllOwnersAreLost) {
  Put("v1");
  for (const uint32_t machine : owners_) {
    cluster_.Crash(machine, CrashKind::kProcess);
  }
  scheduler_.RunFor(seconds(5));
  EXPECT_THAT(Put("v2").receipt.stand_ins, SizeIs(2));
  const auto read = Read(kSloppy, "k");
  ASSERT_TRUE(read.ok()) << read.status;
  EXPECT_EQ(read.value, "v2");
}

TEST_F(SloppyTest, TheRefusalOfAnOwnerThatIsAloneIsNotMadeUnknownByAskingSilentNodes) {
  Put("v1");
  for (const uint32_t machine : others_) {
    network_.Isolate(SimCluster::AddressOf(machine));
  }
  cluster_.Crash(owners_[0], CrashKind::kProcess);
  cluster_.Crash(owners_[1], CrashKind::kProcess);
  scheduler_.RunFor(seconds(5));
  const auto refused = Write(kSloppy, "k", "v2");
  EXPECT_EQ(refused.outcome, client::Outcome::kNotDone) << refused.status;
}

// Only the hint knows of the write when the owners come back.
TEST_F(SloppyTest, hint_survives_restart) {
  Crash(owners_[0]);
  Crash(owners_[1]);
  Put("v1");
  Crash(owners_[2]);
  for (const uint32_t machine : others_) {
    Crash(machine);
    Start(machine);
  }
  Start(owners_[0]);
  Start(owners_[1]);
  scheduler_.RunFor(seconds(15));
  ExpectOnOwners("v1", client::QuorumSize::kQuorum);
  // Kept until all of them have it.
  EXPECT_EQ(cluster_.Sum("quorate_hints_brought_total"), 0u);
  Start(owners_[2]);
  EXPECT_TRUE(AwaitBrought());
}

TEST_F(SloppyTest, TheHintsOfTheLastOneAreDeletedWithIt) {
  Crash(owners_[0]);
  Crash(owners_[1]);
  ASSERT_GE(Put("v1").receipt.stand_ins.size(), 1u);
  // One owner stays away, so the hints stay too. The meta group may need the other.
  Start(owners_[0]);
  scheduler_.RunFor(seconds(5));
  ASSERT_EQ(cluster_.Sum("quorate_hints_brought_total"), 0u);
  const auto dropped = Await<client::DropKeyspaceResult>(
      [&](auto done) { client_.core().DropKeyspace(kSloppy, {}, done); });
  ASSERT_TRUE(dropped.ok()) << dropped.status;
  EXPECT_TRUE(AwaitBrought());
}

TEST_F(SloppyTest, TheNextKeyspaceHasStandInsAsWell) {
  for (int round = 0; round < 2; ++round) {
    Crash(owners_[0]);
    Crash(owners_[1]);
    EXPECT_GE(Put("v1").receipt.stand_ins.size(), 1u) << round;
    Start(owners_[0]);
    Start(owners_[1]);
    scheduler_.RunFor(seconds(5));
    const auto dropped = Await<client::DropKeyspaceResult>(
        [&](auto done) { client_.core().DropKeyspace(kSloppy, {}, done); });
    ASSERT_TRUE(dropped.ok()) << dropped.status;
    scheduler_.RunFor(seconds(5));
    Create();
  }
}

// Whoever reads by the stricter policy asks no stand-in.
TEST_F(SloppyTest, LeavingItWaitsForWhatIsKeptForOthers) {
  Crash(owners_[0]);
  Crash(owners_[1]);
  Put("v1");
  Crash(owners_[2]);
  Start(owners_[0]);
  client::Policy strict;
  strict.replication = client::Replication::kQuorum;
  strict.atomic = false;
  strict.partitions = 1;
  strict.on_partition = client::OnPartition::kStrict;
  const auto altered = Await<client::AlterKeyspaceResult>(
      [&](auto done) { client_.core().AlterKeyspace(kSloppy, strict, 0, {}, done); });
  ASSERT_TRUE(altered.ok()) << altered.status;
  const auto changing = [this] {
    return cluster_.node(owners_[0])->cluster_view()->keyspace(kSloppy)->has_change();
  };
  scheduler_.RunFor(seconds(20));
  EXPECT_TRUE(changing()) << "two owners lack what a stand-in keeps for them";
  Start(owners_[1]);
  Start(owners_[2]);
  ASSERT_TRUE(scheduler_.RunUntilTrue([&] { return !changing(); }, seconds(60)));
  EXPECT_GT(cluster_.Sum("quorate_hints_brought_total"), 0u);
  ExpectOnOwners("v1", client::QuorumSize::kQuorum);
}

TEST_F(SloppyTest, hint_older_than_data_loses) {
  Crash(owners_[0]);
  Crash(owners_[1]);
  Put("v1");
  for (const uint32_t machine : others_) {
    Crash(machine);
  }
  Start(owners_[0]);
  Start(owners_[1]);
  scheduler_.RunFor(seconds(5));
  Put("v2");
  for (const uint32_t machine : others_) {
    Start(machine);
  }
  ASSERT_TRUE(AwaitBrought());
  ExpectOnOwners("v2", client::QuorumSize::kAll);
}

TEST_F(SloppyTest, hint_for_removed_node_goes_to_current_owners) {
  const NodeId lost = NodeIdOf(owners_[0]);
  Crash(owners_[0]);
  Crash(owners_[1]);
  Put("v1");
  scheduler_.RunFor(seconds(10));  // until it is taken for dead
  ASSERT_EQ(Remove(lost.value()), absl::OkStatus());
  Start(owners_[1]);
  ASSERT_TRUE(AwaitBrought());
  const auto is_replaced = [&] {
    const auto keyspace = *cluster_.node(owners_[2])->cluster_view()->keyspace(kSloppy);
    const auto& replicas = keyspace.partitions(0).replicas();
    return std::none_of(replicas.begin(), replicas.end(),
                        [lost](const auto& replica) { return NodeId(replica.node_id()) == lost; });
  };
  ASSERT_TRUE(scheduler_.RunUntilTrue(is_replaced, seconds(60)));
  ExpectOnOwners("v1", client::QuorumSize::kAll);
}

}  // namespace
}  // namespace quorate::sim
