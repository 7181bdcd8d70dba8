// Keyspaces that name their regions: where replicas, leaders and hints are, and what that costs.
#include "proto/regions.h"
#include "tests/sim/cluster/placed_nodes.h"
#include "tools/kvctl/backup/restore.h"

namespace quorate::sim {
namespace {

using testing::HasSubstr;
using RegionalPlacementTest = PlacedNodes;

// H is the round trip to the leader, and M that from the leader to its majority.
TEST_F(RegionalPlacementTest, RequestsTakeTheirRoundTripsAndNoMore) {
  Begin({.partitions = 4, .regions = {{"eu", 2}, {"us", 2}, {"ap", 1}}});
  const Duration m = kUsToEu;
  for (const auto& [region, h] : {std::pair(kEu, Duration()), {kUs, kUsToEu}, {kAp, kToAp}}) {
    const Region in = region;
    EXPECT_LT(Slowest([&](const auto& key) { return PutIn(in, key); }), h + m + kLocal) << in;
    EXPECT_LT(Slowest([&](const auto& key) { return GetIn(in, key); }), h + m + kLocal) << in;
    const auto read_any = [&](const auto& key) {
      return GetIn(in, key, {.read = client::ReadMode::kAny});
    };
    EXPECT_LT(Slowest(read_any), kLocal) << in;
    const auto transact = [&](const std::string& key) {
      constexpr auto kPut = client::BatchOperation::Kind::kPut;
      return Await<client::TransactionResult>([&](auto done) {
        users_[in]->core().Transact({{kPlaced, {.kind = kPut, .key = key + "a"}},
                                     {kPlaced, {.kind = kPut, .key = key + "b"}}},
                                    {}, done);
      });
    };
    EXPECT_LT(Slowest(transact), h + (3 * m) + (2 * kLocal)) << in;
  }
}

TEST_F(RegionalPlacementTest, WithALeaseAGetWaitsOnlyForTheLeader) {
  Begin({.partitions = 4,
         .lease = client::LeaseUse::kOn,
         .regions = {{"eu", 2}, {"us", 2}, {"ap", 1}}});
  for (const auto& [region, h] : {std::pair(kEu, Duration()), {kUs, kUsToEu}, {kAp, kToAp}}) {
    const Region in = region;
    Slowest([&](const auto& key) { return PutIn(in, key); });
    EXPECT_LT(Slowest([&](const auto& key) { return GetIn(in, key); }), h + kLocal) << in;
  }
}

TEST_F(RegionalPlacementTest, AllRegionsKnowAKeyspaceOnceItsCreationIsAnswered) {
  Separate();
  Create(kPlaced, {.partitions = 1, .regions = {{"ap", 3}}});
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    EXPECT_NE(cluster_.node(machine)->cluster_view()->keyspace(kPlaced), nullptr) << machine;
  }
}

TEST_F(RegionalPlacementTest, RegionsAndTheHomeChangeOnline) {
  Begin({.partitions = 2, .regions = {{"eu", 3}}});
  EXPECT_EQ(Stored(), "eu eu eu eu eu eu");
  WriteKeys(kPlaced, 20, "v");
  ASSERT_EQ(Place({.regions = {{"ap", 1}, {"us", 2}}}), absl::OkStatus());
  AwaitStored("ap ap us us us us");
  const auto leads = [this](Region region) {
    return RegionOfMachine(LeaderOf(GroupOf(kPlaced, 0))) == region &&
           RegionOfMachine(LeaderOf(GroupOf(kPlaced, 1))) == region;
  };
  EXPECT_TRUE(Eventually([&] { return leads(kAp); }));
  ASSERT_EQ(Place({.regions = {{"us", 2}, {"ap", 1}}}), absl::OkStatus());
  EXPECT_TRUE(Eventually([&] { return leads(kUs); }));
  ExpectKeys(kPlaced, 20, "v");
}

TEST_F(RegionalPlacementTest, WithoutTheHomeTheNextRegionLeads) {
  Begin({.partitions = 4, .regions = {{"eu", 1}, {"ap", 1}, {"us", 3}}});
  CrashRegion(kEu);
  for (int partition = 0; partition < 4; ++partition) {
    EXPECT_TRUE(Eventually([&] {
      return LeaderOf(GroupOf(kPlaced, partition)) % 3 == 0 &&
             LeaderOf(GroupOf(kPlaced, partition)) != 0;
    }));
  }
}

TEST_F(RegionalPlacementTest, AReplicaWaitsRatherThanLeaveItsRegion) {
  Begin({.partitions = 1, .regions = {{"eu", 3}}});
  EXPECT_THAT(Move(2, 1).message(), HasSubstr("outside the keyspace's regions eu=3"));
  EXPECT_THAT(Drain(IdOn(2)).message(), HasSubstr("eu"));
  EXPECT_THAT(Place({.regions = {{"eu", 5}}}).message(), HasSubstr("it has 3"));
  const uint64_t lost = IdOn(8);
  cluster_.Crash(8, CrashKind::kPowerLoss);
  scheduler_.RunFor(10 * kSecond);
  ASSERT_EQ(Remove(lost), absl::OkStatus());
  EXPECT_FALSE(Eventually([&] { return Stored() != "eu eu"; }, 30 * kSecond)) << Stored();
  EXPECT_THAT(Findings(), testing::ContainsRegex("task: [^\n]* eu"));
  ASSERT_TRUE(cluster_.Replace(8).ok());
  scheduler_.RunFor(10 * kSecond);
  EXPECT_TRUE(Eventually([&] { return Holds(8) == 1; })) << Findings();
}

TEST_F(RegionalPlacementTest, NodesStandInOnlyWithinTheRegions) {
  Begin({.replication = client::Replication::kQuorum,
         .partitions = 8,
         .write_quorum = client::QuorumSize::kAll,
         .on_partition = client::OnPartition::kSloppy,
         .regions = {{"eu", 2}, {"us", 1}}});
  cluster_.Crash(2, CrashKind::kProcess);
  scheduler_.RunFor(5 * kSecond);
  std::set<uint64_t> stand_ins;
  for (int i = 0; i < 40; ++i) {
    const client::WriteResult written = PutIn(kAp, KeyOf(i));
    ASSERT_EQ(written.status, absl::OkStatus());
    stand_ins.insert(written.receipt.stand_ins.begin(), written.receipt.stand_ins.end());
  }
  EXPECT_GE(stand_ins.size(), 2U);
  EXPECT_THAT(stand_ins, testing::Each(testing::Not(testing::AnyOf(IdOn(3), IdOn(6), IdOn(9)))));
}

TEST_F(RegionalPlacementTest, ANodeWithSuchReplicasKeepsItsRegion) {
  Begin({.partitions = 1, .regions = {{"eu", 3}}});
  for (const uint32_t machine : {8U, 9U}) {
    cluster_.Crash(machine, CrashKind::kProcess);
    cluster_.SetZone(machine, "mars/a");
    ASSERT_TRUE(cluster_.Start(machine).ok());
  }
  scheduler_.RunFor(10 * kSecond);
  EXPECT_EQ(cluster_.NewestView()->node(NodeId(IdOn(8)))->node().zone(), "eu/8");
  EXPECT_EQ(cluster_.NewestView()->node(NodeId(IdOn(9)))->node().zone(), "mars/a");
  EXPECT_THAT(Findings(), HasSubstr("was started with --zone 'mars/a', and still counts as in eu"));
}

TEST_F(RegionalPlacementTest, OtherChangesCopiesAndClonesKeepTheRegions) {
  Begin({.partitions = 1, .regions = {{"eu", 2}, {"ap", 1}}});
  WriteKeys(kPlaced, 5, "v");
  kv::v1::AlterKeyspaceRequest alter;  // as a released client sends it
  alter.set_name(kPlaced);
  alter.mutable_policy()->set_partitions(1);
  alter.mutable_policy()->set_read(kv::v1::READ_MODE_ANY);
  ASSERT_EQ(link_.Call(alter).status(), absl::OkStatus());
  AwaitStored("ap eu eu");
  kv::v1::RepartitionKeyspaceRequest copy;
  copy.set_name(kPlaced);
  copy.set_partitions(2);
  ASSERT_EQ(link_.Call(copy).status(), absl::OkStatus());
  EXPECT_THAT(Place({.regions = {{"eu", 2}, {"ap", 1}}}).message(), HasSubstr("copied"));
  AwaitStored("ap ap eu eu eu eu");
  ASSERT_EQ(kvctl::Clone(&link_, kPlaced, "clone", {}, 1).status(), absl::OkStatus());
  EXPECT_EQ(RegionsText(cluster_.NewestView()->keyspace("clone")->policy().regions()), "eu=2,ap=1");
}

}  // namespace
}  // namespace quorate::sim
