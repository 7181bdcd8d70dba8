// Replicas that serve weak reads in their region, and do not vote.
#include "server/cluster/state/state_lookup.h"
#include "tests/sim/cluster/placed_nodes.h"

namespace quorate::sim {
namespace {

using testing::HasSubstr;

class ReadReplicasTest : public PlacedNodes {
 protected:
  ReadReplicasTest() {
    Begin({.partitions = 1,
           .read = client::ReadMode::kAny,
           .regions = {{"eu", 3}},
           .read_replicas = {{"us", 1}, {"ap", 1}}});
    WriteKeys(kPlaced, 20, "v");
    AwaitStored("ap eu eu eu us");
  }

  template <class Request>
  absl::StatusOr<ResponseOf<Request>> CallOn(uint32_t machine, Request request) {
    request.mutable_header()->set_keyspace(kPlaced);
    CallContext call;
    call.deadline = cluster_.machine(machine).clock().Now() + (2 * kSecond);
    return Await<absl::StatusOr<ResponseOf<Request>>>(
        [&](auto done) { cluster_.node(machine)->key_value_service()->Call(call, request, done); });
  }
};

TEST_F(ReadReplicasTest, WeakReadsStayInTheirRegionAndWritesInTheHome) {
  for (const Region in : {kUs, kAp}) {
    EXPECT_LT(Slowest([&](const auto& key) { return GetIn(in, key); }), kLocal);
    const auto bounded = [&](const auto& key) {
      return GetIn(in, key, {.read = client::ReadMode::kBounded, .staleness_bound = 2 * kSecond});
    };
    EXPECT_LT(Slowest(bounded), kLocal);
    const auto scan = [&](const auto& /*key*/) {
      return Await<client::ScanPage>(
          [&](auto done) { users_[in]->core().Scan(kPlaced, {}, {}, done); });
    };
    EXPECT_LT(Slowest(scan), kLocal);
  }
  EXPECT_LT(Slowest([&](const auto& key) { return PutIn(kEu, key, "new"); }), kLocal);
  EXPECT_EQ(GetIn(kAp, KeyOf(19), {.read = client::ReadMode::kLinearizable}).value, "new");
}

TEST_F(ReadReplicasTest, TheyCountForNoMajority) {
  const uint32_t leader = LeaderOf(GroupOf(kPlaced));
  for (const uint32_t machine : MachinesIn(kEu, 9)) {
    if (machine != leader) {
      cluster_.Crash(machine, CrashKind::kProcess);
    }
  }
  EXPECT_FALSE(PutIn(kEu, "key").ok());
  EXPECT_FALSE(GetIn(kUs, KeyOf(0), {.read = client::ReadMode::kLinearizable}).ok());
  EXPECT_EQ(LeaderOf(GroupOf(kPlaced)), 0U);
  EXPECT_EQ(GetIn(kUs, KeyOf(0)).value, "v0");
}

TEST_F(ReadReplicasTest, NothingButAPolicyChangeWaitsForASilentOne) {
  const uint32_t silent = MachineIn(kAp);
  cluster_.Crash(silent, CrashKind::kProcess);
  cluster_.Crash(MachineIn(kUs), CrashKind::kProcess);
  WriteKeys(kPlaced, 100, std::string(1000, 'w'));  // more than the log keeps
  EXPECT_THAT(Findings(), HasSubstr("short of read replicas"));
  kv::v1::AlterKeyspaceRequest alter;
  alter.set_name(kPlaced);
  alter.mutable_policy()->set_partitions(1);
  alter.mutable_policy()->set_read(kv::v1::READ_MODE_LINEARIZABLE);
  ASSERT_EQ(link_.Call(alter).status(), absl::OkStatus());
  EXPECT_FALSE(Eventually([&] { return !Current().has_change(); }, 20 * kSecond));
  Heal();
  EXPECT_TRUE(Eventually(
      [&] { return !Current().has_change() && ReplicasOn(silent, kPlaced).at(0).records == 100; }));
}

TEST_F(ReadReplicasTest, OneThatIsDroppedWhileCutOffStillHoldsUpFresherReads) {
  CutOff(kAp);
  ASSERT_EQ(Place({.regions = {{"eu", 3}}}), absl::OkStatus());
  ASSERT_TRUE(Eventually([&] { return Current().partitions(0).read_replicas().empty(); }));
  kv::v1::AlterKeyspaceRequest alter;
  alter.set_name(kPlaced);
  alter.mutable_policy()->set_partitions(1);
  alter.mutable_policy()->set_read(kv::v1::READ_MODE_LINEARIZABLE);
  ASSERT_EQ(link_.Call(alter).status(), absl::OkStatus());
  EXPECT_FALSE(Eventually([&] { return !Current().has_change(); }, 20 * kSecond));
  Heal();
  EXPECT_TRUE(Eventually([&] { return !Current().has_change(); }));
}

TEST_F(ReadReplicasTest, ACutOffOneServesUntilItRestarts) {
  const uint32_t machine = MachineIn(kAp);
  kv::v1::GetRequest get;
  get.set_key(KeyOf(0));
  const uint32_t neighbour = MachineIn(kAp, /*with_replica=*/false);
  CutOff(kAp);
  scheduler_.RunFor(70 * kSecond);  // the voters' distance is forgotten
  const MonotonicTime began = scheduler_.Now();
  EXPECT_TRUE(CallOn(neighbour, get).ok());
  EXPECT_TRUE(CallOn(neighbour, kv::v1::ScanRequest()).ok());
  EXPECT_LT(scheduler_.Now() - began, kLocal);
  cluster_.Crash(machine, CrashKind::kProcess);
  ASSERT_TRUE(cluster_.Start(machine).ok());
  scheduler_.RunFor(10 * kSecond);
  EXPECT_FALSE(
      CallOn(machine, get).ok());  // no voter has confirmed that its disk was not rolled back
  Heal();
  EXPECT_TRUE(Eventually([&] { return CallOn(machine, get).ok(); }));
}

TEST_F(ReadReplicasTest, AScanInACutOffRegionFindsTheOneThatServes) {
  ASSERT_EQ(Place({.regions = {{"eu", 3}}, .read_replicas = {{"ap", 2}}}), absl::OkStatus());
  AwaitStored("ap ap eu eu eu");
  const uint32_t machine = MachineIn(kAp);
  CutOff(kAp);
  cluster_.Crash(machine, CrashKind::kProcess);
  ASSERT_TRUE(cluster_.Start(machine).ok());
  scheduler_.RunFor(10 * kSecond);
  EXPECT_EQ(CallOn(machine, kv::v1::ScanRequest()).value_or(kv::v1::ScanResponse()).entries_size(),
            20);
}

TEST_F(ReadReplicasTest, ADrainMovesOneAndItsRegionNeverLacksOne) {
  const uint32_t drained = MachineIn(kAp);
  ASSERT_EQ(Drain(IdOn(drained)), absl::OkStatus());
  EXPECT_TRUE(Eventually([&] {
    EXPECT_EQ(GetIn(kAp, KeyOf(3)).value, "v3");
    EXPECT_TRUE(std::ranges::any_of(MachinesIn(kAp, 9), [this](uint32_t machine) {
      return std::ranges::count(ReplicasOn(machine, kPlaced), 20U,
                                &client::ReplicaStatus::records) == 1;
    }));
    return Holds(drained) == 0;
  }));
  AwaitStored("ap eu eu eu us");
}

TEST_F(ReadReplicasTest, VotersAndReadReplicasCanChangePlaces) {
  ASSERT_EQ(Place({.regions = {{"us", 3}}, .read_replicas = {{"eu", 2}}}), absl::OkStatus());
  AwaitStored("eu eu us us us");
  EXPECT_EQ(Current().partitions(0).read_replicas_size(), 2);
  ExpectKeys(kPlaced, 20, "v");
}

TEST_F(ReadReplicasTest, EachPartitionKeepsARemoteCopyUntilItsVoterIsThere) {
  for (const uint32_t machine : {6U, 9U}) {  // so that the moves have to queue
    ASSERT_EQ(Drain(IdOn(machine)), absl::OkStatus());
  }
  kv::v1::RepartitionKeyspaceRequest copy;
  copy.set_name(kPlaced);
  copy.set_partitions(16);
  ASSERT_EQ(link_.Call(copy).status(), absl::OkStatus());
  const auto has_settled = [this] { return !Current().has_copy() && Findings().empty(); };
  ASSERT_TRUE(Eventually(has_settled)) << Findings();
  ASSERT_EQ(Place({.regions = {{"eu", 2}, {"ap", 1}}}), absl::OkStatus());
  const auto is_only_in_eu = [this](const kv::v1::PartitionPlacement& each) {
    return each.read_replicas().empty() &&
           RegionOfNode(cluster_.NewestView()->state(), each.replicas(2).node_id()) == "eu";
  };
  EXPECT_TRUE(Eventually([&] {
    EXPECT_EQ(std::ranges::count_if(Current().partitions(), is_only_in_eu), 0);
    return has_settled() && Stored().find("us") == std::string::npos;
  })) << Findings();
}

TEST_F(ReadReplicasTest, NewPartitionsGetTheirsAndAQuorumKeyspaceHasNone) {
  kv::v1::RepartitionKeyspaceRequest copy;
  copy.set_name(kPlaced);
  copy.set_replication(kv::v1::REPLICATION_QUORUM);
  copy.set_accept_loss_of_raft(true);
  EXPECT_THAT(link_.Call(copy).status().message(), HasSubstr("need replication = raft"));
  copy.clear_replication();
  copy.set_partitions(2);
  ASSERT_EQ(link_.Call(copy).status(), absl::OkStatus());
  AwaitStored("ap ap eu eu eu eu eu eu us us");
  EXPECT_LT(Slowest([&](const auto& key) { return GetIn(kAp, key); }), kLocal);
}

TEST_F(ReadReplicasTest, ARecoveryGoesOnFromOneWhenTheHomeIsLost) {
  CrashRegion(kEu);
  const kvctl::Recovery done = RecoverAll();
  ASSERT_FALSE(done.failure) << done.failure->message;
  EXPECT_TRUE(Eventually([&] { return PutIn(kUs, "after").ok() && Stored().size() == 2; }))
      << Stored();
  ExpectKeys(kPlaced, 20, "v");
  EXPECT_THAT(Findings(), testing::ContainsRegex("task: [^\n]* eu"));
  ASSERT_EQ(Place({.regions = {{"us", 3}}, .read_replicas = {{"ap", 1}}}), absl::OkStatus());
  AwaitStored("ap us us us");
  ExpectKeys(kPlaced, 20, "v");
}

TEST_F(ReadReplicasTest, ASoleCopyStaysWhereItIsUntilItCanGetOthers) {
  const uint32_t silent = MachineIn(kAp);
  const uint64_t silent_id = IdOn(silent);
  cluster_.Crash(silent, CrashKind::kProcess);
  CrashRegion(kEu);
  const kvctl::Recovery done = RecoverAll();
  ASSERT_FALSE(done.failure) << done.failure->message;
  EXPECT_THAT(done.losses.back().silent_nodes, testing::Contains(silent_id));
  ASSERT_TRUE(cluster_.Replace(2).ok());
  scheduler_.RunFor(30 * kSecond);
  EXPECT_EQ(Stored(), "us");
  EXPECT_THAT(Findings(), testing::ContainsRegex("task: [^\n]* eu"));
  ASSERT_TRUE(cluster_.Replace(5).ok());
  ASSERT_TRUE(cluster_.Replace(8).ok());
  EXPECT_TRUE(Eventually([&] { return Stored() == "ap eu eu eu us"; })) << Stored() << Findings();
  ExpectKeys(kPlaced, 20, "v");
}

}  // namespace
}  // namespace quorate::sim
