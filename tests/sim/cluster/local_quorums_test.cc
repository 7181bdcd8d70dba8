// The quorums `local` and `each`.
#include "server/cluster/state/state_lookup.h"
#include "tests/sim/cluster/placed_nodes.h"
#include "tools/kvctl/backup/restore.h"

namespace quorate::sim {
namespace {

using client::QuorumSize;
using testing::HasSubstr;

class LocalQuorumsTest : public PlacedNodes {
 protected:
  void BeginWith(const std::vector<client::RegionCount>& regions, client::Conflict conflict = {}) {
    Begin({.replication = client::Replication::kQuorum,
           .partitions = 1,
           .read_quorum = QuorumSize::kLocal,
           .write_quorum = QuorumSize::kLocal,
           .conflict = conflict,
           .regions = regions});
  }
  // Leaves the keys in eu alone, with the links healed.
  void WriteOnlyInEu(int keys) {
    cluster_.SetRepair(false);
    CrashAll(CrashKind::kProcess);
    StartAll();
    scheduler_.RunFor(10 * kSecond);
    CutOff(kEu);
    for (int i = 0; i < keys; ++i) {
      ASSERT_EQ(PutIn(kEu, KeyOf(i), ValueOf("v", i)).status, absl::OkStatus());
    }
    scheduler_.RunFor(10 * kSecond);
    Heal();
    scheduler_.RunFor(10 * kSecond);
    ASSERT_EQ(GetIn(kUs, KeyOf(0)).reason, client::Reason::kKeyNotFound);
  }
};

TEST_F(LocalQuorumsTest, LocalRequestsStayInTheRegionAndEachWaitsForTheFarthest) {
  BeginWith({{"eu", 3}, {"us", 3}, {"ap", 3}});
  for (const Region in : {kUs, kEu, kAp}) {
    EXPECT_LT(Slowest([&](const auto& key) { return PutIn(in, key); }), kLocal);
    EXPECT_LT(Slowest([&](const auto& key) { return GetIn(in, key); }), kLocal);
    EXPECT_EQ(GetIn(in, KeyOf(0)).receipt.region, kRegionNames.at(in));
    EXPECT_EQ(GetIn(in, KeyOf(0)).receipt.age_max_ms, std::nullopt);
  }
  const auto each = [&](const auto& key) { return GetIn(kUs, key, {.quorum = QuorumSize::kEach}); };
  EXPECT_THAT(Slowest(each), testing::AllOf(testing::Ge(kToAp), testing::Lt(kToAp + kLocal)));
  ASSERT_TRUE(PutIn(kEu, "sent").ok());
  scheduler_.RunFor(kToAp);
  EXPECT_TRUE(GetIn(kAp, "sent").ok());
}

TEST_F(LocalQuorumsTest, ACutOffRegionGoesOnEvenAfterARestartAndThenKeepsBothValues) {
  BeginWith({{"eu", 3}, {"us", 3}}, client::Conflict::kSiblings);
  CutOff(kUs);
  const auto refused = PutIn(kEu, "key", "v", {.quorum = QuorumSize::kEach});
  EXPECT_EQ(refused.outcome, client::Outcome::kNotDone);
  EXPECT_THAT(refused.status.message(), HasSubstr("a majority of the owners in each region"));
  cluster_.Crash(1, CrashKind::kPowerLoss);
  ASSERT_TRUE(cluster_.Start(1).ok());
  scheduler_.RunFor(10 * kSecond);
  cluster_.Crash(4, CrashKind::kPowerLoss);
  scheduler_.RunFor(5 * kSecond);
  EXPECT_EQ(PutIn(kEu, "key", "v", {.quorum = QuorumSize::kEach}).outcome,
            client::Outcome::kNotDone);
  EXPECT_LT(Slowest([&](const auto& key) { return PutIn(kUs, key, "us"); }), kLocal);
  ASSERT_EQ(PutIn(kUs, "key", "us").status, absl::OkStatus());
  ASSERT_EQ(PutIn(kEu, "key", "eu").status, absl::OkStatus());
  Heal();
  EXPECT_TRUE(Eventually([&] { return GetIn(kEu, "key").siblings.size() == 1; }));
}

TEST_F(LocalQuorumsTest, TheRequestNamesItsRegionAndTheHomeIsTheDefault) {
  BeginWith({{"eu", 3}, {"us", 3}});
  WriteOnlyInEu(1);
  EXPECT_EQ(Read(kPlaced, KeyOf(0)).receipt.region, "eu");
  EXPECT_EQ(GetIn(kAp, KeyOf(0)).value, "v0");
  for (const uint32_t machine : MachinesIn(kEu, 9)) {
    network_.CutBothWays("eu", SimCluster::AddressOf(machine));
  }
  EXPECT_TRUE(Eventually([&] {
    const client::GetResult read = GetIn(kEu, KeyOf(0));
    EXPECT_NE(read.reason, client::Reason::kKeyNotFound);
    return read.ok();
  }));
}

TEST_F(LocalQuorumsTest, AMajorityCopiesAndClonesSeeTheWritesOfAllRegions) {
  BeginWith({{"us", 3}, {"ap", 3}, {"eu", 2}});
  WriteOnlyInEu(3);
  EXPECT_EQ(GetIn(kAp, KeyOf(2), {.quorum = QuorumSize::kQuorum}).value, "v2");
  client::BatchOperations get;
  get.Add({.kind = client::BatchOperation::Kind::kGet, .key = KeyOf(1)});
  const auto batch = Await<client::BatchResult>([&](auto done) {
    users_[kAp]->core().Batch(kPlaced, get, {.quorum = QuorumSize::kEach}, done);
  });
  EXPECT_EQ(batch.operations.at(0).value, "v1");
  ASSERT_EQ(kvctl::Clone(&link_, kPlaced, "clone", {}, 1).status(), absl::OkStatus());
  ExpectKeys("clone", 3, "v");
  kv::v1::RepartitionKeyspaceRequest copy;
  copy.set_name(kPlaced);
  *copy.mutable_regions() = RegionChangeTo({.regions = {{"us", 2}, {"ap", 2}}});
  ASSERT_EQ(link_.Call(copy).status(), absl::OkStatus());
  AwaitStored("ap ap us us");
  ExpectKeys(kPlaced, 3, "v");
}

TEST_F(LocalQuorumsTest, MovesStayInTheRegionKeepItsWritesAndNeedNoOther) {
  BeginWith({{"us", 3}, {"eu", 2}, {"ap", 2}});
  WriteOnlyInEu(5);
  EXPECT_THAT(Move(MachineIn(kEu), MachineIn(kAp, false)).message(), HasSubstr("has its share"));
  CrashRegion(kAp);
  for (const uint32_t machine : {2U, 5U, 8U}) {
    if (Holds(machine) == 1) {
      ASSERT_EQ(Move(machine, MachineIn(kEu, false)), absl::OkStatus());
      ASSERT_TRUE(Eventually([&] { return Holds(machine) == 0; })) << Findings();
    }
  }
  EXPECT_EQ(GetIn(kEu, KeyOf(4)).value, "v4");
}

TEST_F(LocalQuorumsTest, ARebuiltRegionNeverAnswersThatAKeyIsAbsent) {
  BeginWith({{"us", 3}, {"eu", 3}});
  cluster_.SetRepair(false);
  ASSERT_TRUE(PutIn(kUs, "key", "v", {.quorum = QuorumSize::kEach}).ok());
  ASSERT_TRUE(PutIn(kUs, "other", "v", {.quorum = QuorumSize::kEach}).ok());
  for (const uint64_t node : CrashRegion(kEu)) {
    ASSERT_TRUE(Eventually([&] { return Remove(node).ok(); }));
  }
  EXPECT_EQ(GetIn(kUs, "key").value, "v");
  ASSERT_TRUE(cluster_.Replace(2).ok());
  ASSERT_TRUE(Eventually([&] { return Current().partitions(0).epoch() > 2; })) << Findings();
  EXPECT_FALSE(GetIn(kEu, "key", {.timeout = kSecond}).ok());
  EXPECT_EQ(PutIn(kUs, "key", "w", {.quorum = QuorumSize::kEach}).status, absl::OkStatus());
  ASSERT_TRUE(cluster_.Replace(5).ok());
  ASSERT_TRUE(cluster_.Replace(8).ok());
  EXPECT_TRUE(Eventually([&] {
    const client::GetResult read = GetIn(kEu, "key", {.timeout = kSecond});
    EXPECT_NE(read.reason, client::Reason::kKeyNotFound);
    EXPECT_TRUE(!read.ok() || (read.value == "w" && GetIn(kEu, "other").ok()));
    return read.ok();
  })) << Findings();
  AwaitStored("eu eu eu us us us");
}

TEST_F(LocalQuorumsTest, ARecoverySparesANodeThatRebootsInAHealthyRegion) {
  BeginWith({{"ap", 3}, {"eu", 3}});
  // No raft group may lose its majority with it.
  const uint32_t machine = std::ranges::min(MachinesIn(kAp, 9), {}, [this](uint32_t each) {
    return ReplicaCounts(cluster_.NewestView()->state()).at(NodeId(IdOn(each)));
  });
  const uint64_t rebooting = IdOn(machine);
  cluster_.Crash(machine, CrashKind::kProcess);
  const std::vector<uint64_t> lost = CrashRegion(kEu);
  ASSERT_FALSE(RecoverAll().failure);
  const auto is_removed = [this](uint64_t id) {
    return cluster_.NewestView()->node(NodeId(id))->node().removed();
  };
  EXPECT_TRUE(std::ranges::all_of(lost, is_removed));
  EXPECT_FALSE(is_removed(rebooting));
}

TEST_F(LocalQuorumsTest, ABlindDeleteRemovesTheSiblingsThatAReadShows) {
  BeginWith({{"eu", 3}, {"us", 3}}, client::Conflict::kSiblings);
  WriteOnlyInEu(1);
  kv::v1::AlterKeyspaceRequest alter;
  alter.set_name(kPlaced);
  *alter.mutable_policy() = Current().policy();
  alter.mutable_policy()->set_read_quorum(kv::v1::QUORUM_SIZE_EACH);
  ASSERT_EQ(link_.Call(alter).status(), absl::OkStatus());
  scheduler_.RunFor(10 * kSecond);
  EXPECT_TRUE(Await<client::WriteResult>([&](auto done) {
                users_[kUs]->core().Delete(kPlaced, KeyOf(0), {}, done);
              }).ok());
  EXPECT_EQ(GetIn(kUs, KeyOf(0)).reason, client::Reason::kKeyNotFound);
}

TEST_F(LocalQuorumsTest, ARegionThatCannotBeRepairedHoldsUpNoOther) {
  BeginWith({{"eu", 2}, {"us", 2}});
  const uint32_t lost = MachineIn(kEu);
  const uint64_t lost_id = IdOn(lost);
  cluster_.Crash(lost, CrashKind::kPowerLoss);
  cluster_.Crash(MachineIn(kEu), CrashKind::kPowerLoss);
  scheduler_.RunFor(10 * kSecond);
  ASSERT_EQ(Remove(lost_id), absl::OkStatus());
  const uint32_t drained = MachineIn(kUs);
  ASSERT_EQ(Drain(IdOn(drained)), absl::OkStatus());
  EXPECT_TRUE(Eventually([&] { return Holds(drained) == 0; })) << Findings();
}

TEST_F(LocalQuorumsTest, OneFullOwnerStopsNoWriteOfSiblings) {
  BeginWith({{"eu", 3}, {"us", 3}}, client::Conflict::kSiblings);
  const uint64_t coordinator = PutIn(kEu, "first").receipt.node_id;
  for (const uint32_t machine : MachinesIn(kEu, 9)) {
    if (IdOn(machine) == coordinator) {
      cluster_.machine(machine).disk().LeaveFree(2 << 20);
    }
  }
  scheduler_.RunFor(10 * kSecond);
  EXPECT_LT(Slowest([&](const auto& key) { return PutIn(kEu, key); }), kLocal);
}

TEST_F(LocalQuorumsTest, ConcurrentWritesOfTwoRegionsAreCountedAsAPossibleConflict) {
  BeginWith({{"eu", 3}, {"ap", 3}});
  for (const Region in : {kEu, kAp}) {
    Slowest([&](const auto& key) { return PutIn(in, key + kRegionNames.at(in)); });
  }
  scheduler_.RunFor(kSecond);
  const auto before = cluster_.Sum("quorate_possible_conflicts_total");
  ASSERT_TRUE(PutIn(kEu, "key", "eu").ok());
  ASSERT_TRUE(PutIn(kAp, "key", "ap").ok());
  scheduler_.RunFor(kSecond);
  EXPECT_GT(cluster_.Sum("quorate_possible_conflicts_total"), before);
}

TEST_F(LocalQuorumsTest, ARegionWhoseClocksAreBehindStillGetsTheWritesOfOthers) {
  BeginWith({{"eu", 3}, {"us", 3}});
  for (const uint32_t machine : MachinesIn(kUs, 9)) {
    cluster_.machine(machine).clock().JumpWall(-5 * kSecond);
  }
  scheduler_.RunFor(2 * kSecond);
  ASSERT_TRUE(PutIn(kEu, "key").ok());
  scheduler_.RunFor(kUsToEu);
  EXPECT_TRUE(GetIn(kUs, "key").ok());
}

TEST_F(LocalQuorumsTest, AFullRegionStopsTheValuesOfAll) {
  BeginWith({{"eu", 3}, {"us", 3}});
  for (const uint32_t machine : {1U, 4U}) {
    EXPECT_EQ(PutIn(kEu, "key").status, absl::OkStatus());
    cluster_.machine(machine).disk().LeaveFree(2 << 20);
    scheduler_.RunFor(10 * kSecond);
  }
  EXPECT_THAT(PutIn(kEu, "key").status.message(), HasSubstr("has no room for this write"))
      << Findings();
}

TEST_F(LocalQuorumsTest, ATombstoneOutlastsACutAndAMove) {
  BeginWith({{"us", 2}, {"ap", 3}});
  ASSERT_TRUE(PutIn(kUs, "key", "v", {.quorum = QuorumSize::kAll}).ok());
  CutOff(kAp);
  ASSERT_TRUE(Await<client::WriteResult>([&](auto done) {
                users_[kUs]->core().Delete(kPlaced, "key", {}, done);
              }).ok());
  ASSERT_EQ(Move(MachineIn(kUs), MachineIn(kUs, false)), absl::OkStatus());
  scheduler_.RunFor(40 * kSecond);
  EXPECT_EQ(GetIn(kAp, "key").value, "v");
  Heal();
  EXPECT_TRUE(Eventually([&] { return cluster_.Sum("quorate_purged_marks_total") >= 5; }));
  EXPECT_EQ(GetIn(kAp, "key", {.quorum = QuorumSize::kAll}).reason, client::Reason::kKeyNotFound);
}

}  // namespace
}  // namespace quorate::sim
