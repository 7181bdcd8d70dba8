// What goes on across a cutover, and what begins, delays or ends a copy.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/sim/cluster/repartitioning_nodes.h"
#include "tests/sim/cluster/sim_backup.h"
#include "tools/kvctl/backup/backup_writer.h"
#include "tools/kvctl/backup/restore.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using ::testing::HasSubstr;

class RepartitionTest : public ::testing::Test, protected RepartitioningNodes {
 protected:
  static constexpr int kKeys = 40;

  RepartitionTest() : RepartitioningNodes(/*seed=*/52, /*nodes=*/4) {
    cluster_.replication().snapshot_bytes_per_second = 200'000;
    run_.repartitions = true;
  }

  // Copying these takes about 10 s, in pages of 2.5 s.
  void WriteBulk() { WriteKeys(kExpiring, kKeys, kBulk); }
  void StartAndPause(const Shape& shape) {
    Start(shape);
    scheduler_.RunFor(4 * kSecond);
    ASSERT_NE(Current().copy().target_id(), 0);
  }
  client::IncrementResult Add(const client::IncrementOptions& options) {
    return Await<client::IncrementResult>(
        [&](auto done) { client_.core().Increment(kExpiring, "n", 1, options, done); });
  }
  client::WriteResult Touch(const std::string& key, milliseconds ttl) {
    return Await<client::WriteResult>(
        [&](auto done) { client_.core().Touch(kExpiring, key, {.ttl = ttl}, done); });
  }
  void MoveFirstReplica(const kv::v1::Keyspace& keyspace) {
    internal::v1::ClusterCommand command;
    const kv::v1::PartitionPlacement& placement = keyspace.partitions(0);
    command.mutable_begin_move()->set_group_id(placement.group_id());
    command.mutable_begin_move()->set_placement_epoch(placement.epoch());
    command.mutable_begin_move()->add_leaving(placement.replicas(0).incarnation());
    for (uint64_t node = 1; node <= 4; ++node) {
      if (ReplicaOn(NodeId(node), placement.replicas()) == nullptr) {
        command.mutable_begin_move()->add_to_nodes(node);
      }
    }
    EXPECT_TRUE(Await<absl::Status>([&](auto done) {
                  cluster_.node(MachineLeading(0))
                      ->replica_host()
                      ->ProposeCluster(command, MonotonicTime::max(), done);
                }).ok());
  }

  const std::string kBulk = std::string(50'000, 'b');
};

TEST_F(RepartitionTest, WatchesMissNothingThroughSeveralCutovers) {
  Begin(kNotKept, /*partitions=*/4);
  run_.partitions = 16;
  ChangeSome(30);
  SimWatcher& all = ReadyAt(1);
  SimWatcher& one = ReadyAt(2, {.range = {.key = KeyOf(3)}});
  Start({.partitions = 16});
  const SeenWatch stopped = UpToNow();
  while (Current().has_copy()) {
    ChangeSome(1);
  }
  ChangeSome(30);
  Repartition({.partitions = 2});
  ChangeSome(30);
  ExpectRight(&all);
  ExpectRight(&one);
  ExpectRight(&OpenedAt(3, stopped));

  scheduler_.RunFor(minutes(11));
  EXPECT_EQ(View()->state().keyspaces_size(), 1) << "the former partitions are erased";
  ExpectRight(&OpenedAt(3, stopped), /*resets=*/1);
  Repartition({.replication = kQuorum});
  EXPECT_EQ(EndOf(all), kv::v1::REASON_NEEDS_RAFT);
}

TEST_F(RepartitionTest, AWatchAtANodeThatMissedTheCutoverBeginsInTheNewPartitions) {
  FoundWith({.replicas = 3, .partitions = 1, .lease = client::LeaseUse::kOn});
  run_.partitions = 4;
  const uint32_t late = Leader().machine;
  ASSERT_NE(late, MachineLeading(0));
  Start({.partitions = 4});
  for (int i = 0; i < 100'000 && Current().generation() == 0; ++i) {
    scheduler_.RunFor(std::chrono::microseconds(50));
  }
  CutOff(late);  // for as long as its lease lasts, it can prove that it is up to date
  ASSERT_EQ(cluster_.node(late)->cluster_view()->keyspace(kExpiring)->generation(), 0);
  SimWatcher& watcher = OpenedAt(late);
  EXPECT_FALSE(Told(watcher, Kind::kReady, 1, milliseconds(200)));
  network_.HealAll();
  ChangeSome(10);
  ExpectRight(&watcher);
}

TEST_F(RepartitionTest, ARetryAfterTheCutoverIsNotAppliedAgain) {
  Begin(kNotKept, /*partitions=*/2);
  const client::IncrementResult old = Add({});
  for (int i = 0; i < 6; ++i) {  // more answers than are carried over
    ASSERT_NO_FATAL_FAILURE(WriteBatch("{n}", 1000));
  }
  const client::IncrementResult recent = Add({});
  Repartition({.partitions = 8});
  RestartAll();
  EXPECT_EQ(Add({.request_id = recent.request_id}).version, recent.version);
  EXPECT_EQ(Add({.request_id = old.request_id}).outcome, client::Outcome::kUnknown);
  EXPECT_EQ(Add({}).value, 3);
}

TEST_F(RepartitionTest, VersionsAndSessionsGoOnAboveThoseOfAFastClock) {
  Begin(kNotKept);
  SimClock& clock = cluster_.machine(Leader().machine).clock();
  clock.JumpWall(minutes(60));
  const client::Session session;
  const auto first = Await<client::WriteResult>(
      [&](auto done) { client_.core().Put(kExpiring, "k", "v", {.session = session}, done); });
  clock.JumpWall(-minutes(60));
  Repartition({.partitions = 4});
  const auto read = Await<client::GetResult>([&](auto done) {
    client_.core().Get(kExpiring, "k", {.read = client::ReadMode::kSession, .session = session},
                       done);
  });
  EXPECT_EQ(read.version, first.version) << read.status;
  EXPECT_GT(Write(kExpiring, "k", "w").version, first.version);
}

TEST_F(RepartitionTest, APartitionWithALockedKeyIsNotFenced) {
  FoundWith({.partitions = 1});
  WriteKeys(kExpiring, 1, "v");
  const uint64_t group = Current().partitions(0).group_id();
  const auto apply = [&](const internal::v1::Command& command) {
    return Await<absl::StatusOr<WriteAnswer>>([&](auto done) {
             cluster_.node(MachineLeading(group))
                 ->replica_host()
                 ->Write(GroupId(group), command, {.deadline = MonotonicTime::max()}, done);
           })
        .status();
  };
  internal::v1::Command command;
  command.mutable_transaction()->set_kind(internal::v1::TransactionCommand::KIND_PREPARE);
  command.mutable_batch()->set_atomic(true);
  command.mutable_batch()->add_steps()->mutable_put()->set_key("locked");
  ASSERT_TRUE(apply(command).ok());
  command.Clear();
  command.mutable_copy()->set_kind(internal::v1::CopyCommand::KIND_FENCE);
  EXPECT_THAT(std::string(apply(command).message()), HasSubstr("an unfinished transaction"));
  EXPECT_FALSE(IsFenced());
}

TEST_F(RepartitionTest, AScanContinuesFromItsToken) {
  Begin(kNotKept, /*partitions=*/8);
  WriteKeys(kExpiring, 9, std::string(40, 'v'));
  const auto scan = [this](const std::string& token) {
    return Await<client::ScanPage>([&](auto done) {
      client_.core().Scan(kExpiring, {}, {.page_bytes = 100, .page_token = token}, done);
    });
  };
  const client::ScanPage first = scan("");
  Repartition({.partitions = 1});
  const client::ScanPage second = scan(first.next_page_token);
  ASSERT_FALSE(first.entries.empty() || second.entries.empty()) << second.status;
  EXPECT_EQ(second.entries[0].key, KeyOf(static_cast<int>(first.entries.size())));
}

TEST_F(RepartitionTest, ALeaderThatMissedTheCutoverServesNothing) {
  FoundWith({.replicas = 3, .partitions = 1, .lease = client::LeaseUse::kOn});
  ASSERT_TRUE(Write(kExpiring, "k", "old").ok());
  const GroupId former(Current().partitions(0).group_id());
  Repartition({.partitions = 2});
  ReplicaHost& host = *cluster_.node(MachineLeading(former.value()))->replica_host();
  EXPECT_FALSE(host.TryLeaseGet(former, "k").has_value());
  EXPECT_EQ(ReasonOf(Await<absl::StatusOr<ReadAnswer>>([&](auto done) {
                       host.Get(former, "k", {.deadline = MonotonicTime::max()}, done);
                     }).status()),
            kv::v1::REASON_NO_LEADER);
}

TEST_F(RepartitionTest, TimeToLiveRunsOnThroughEachKindOfCopy) {
  Begin(kNotKept);
  WriteBulk();
  const MonotonicTime due = PutFor("a", minutes(3)) + minutes(3);  // it is in the first page
  PutFor("z", minutes(3));                                         // and this in the last
  scheduler_.RunFor(10 * kSecond);
  for (const Shape& shape : {Shape{.partitions = 2}, Shape{.partitions = 1, .replication = kQuorum},
                             Shape{.replicas = 2}, Shape{.replication = kRaft, .replicas = 3}}) {
    Repartition(shape);
    for (const char* key : {"a", "z"}) {
      const Duration late =
          scheduler_.Now() + Read(kExpiring, key).ttl.value_or(milliseconds(0)) - due;
      EXPECT_GT(late, -milliseconds(20)) << key;
      EXPECT_LT(late, 3 * kSecond) << key << " is later than a page takes";
    }
  }
  scheduler_.RunUntil(due + 3 * kSecond);
  EXPECT_TRUE(Read(kExpiring, "a").absent());
}

TEST_F(RepartitionTest, AKeyThatExpiresWhileTheTargetIsDownDoesNotReturn) {
  FoundWith({.replication = client::Replication::kQuorum, .partitions = 1});
  WriteBulk();
  PutFor("a", minutes(1));
  StartAndPause({.replication = kRaft});
  CrashAll(CrashKind::kPowerLoss);
  scheduler_.RunFor(minutes(2));
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    ASSERT_TRUE(cluster_.Start(machine).ok());
  }
  AwaitEnd();
  EXPECT_TRUE(Read(kExpiring, "a").absent());
}

TEST_F(RepartitionTest, AWrongClockConvertsNoTimeToLive) {
  FoundWith({.replication = client::Replication::kQuorum, .partitions = 1});
  PutFor("a", minutes(10));
  SimClock& clock = cluster_.machine(MachineLeading(0)).clock();
  clock.JumpWall(minutes(60));
  scheduler_.RunFor(2 * kSecond);
  StartAndPause({.replication = kRaft});
  EXPECT_THAT(CopyTask().waits_for, HasSubstr("no other node confirms"));
  scheduler_.RunFor(30 * kSecond);
  EXPECT_THAT(CopyTask().waits_for, HasSubstr("--cancel"));
  clock.JumpWall(-minutes(60));
  AwaitEnd();
  EXPECT_GT(Read(kExpiring, "a").ttl, minutes(9));
}

TEST_F(RepartitionTest, ATouchDuringTheCopyKeepsAVersionOfAnEarlierEra) {
  FoundWith({.replication = client::Replication::kQuorum, .partitions = 1});
  const client::Version version = Write(kExpiring, "a", "v").version;
  Repartition({.replication = kRaft});
  WriteBulk();
  StartAndPause({.partitions = 2});
  ASSERT_TRUE(Touch("a", minutes(5)).ok());
  AwaitEnd();
  EXPECT_EQ(Read(kExpiring, "a").version, version);
  EXPECT_GT(Read(kExpiring, "a").ttl, minutes(4));
}

TEST_F(RepartitionTest, ASloppyKeyspaceWaitsForItsHintsAndACancellationRestoresIt) {
  const client::Policy sloppy{.replication = client::Replication::kQuorum,
                              .partitions = 1,
                              .on_partition = client::OnPartition::kSloppy};
  FoundWith(sloppy);
  WriteBulk();
  StartAndPause({.partitions = 2});
  EXPECT_FALSE(IsSloppy(Current().policy()));
  EXPECT_TRUE(Await<client::CreateKeyspaceResult>([&](auto done) {
                client_.core().CreateKeyspace(kExpiring, sloppy, {}, done);
              }).ok());
  EXPECT_THAT(std::string(Ask({.partitions = 4}).status.message()), HasSubstr("--cancel"));
  EXPECT_TRUE(Ask({.cancel = true}).response.changed());
  AwaitEnd();
  scheduler_.RunFor(10 * kSecond);
  EXPECT_TRUE(IsSloppy(Current().policy()));
  EXPECT_EQ(View()->state().keyspaces_size(), 1);
  Repartition({.partitions = 2});
  EXPECT_TRUE(IsSloppy(Current().policy()));
  ExpectKeys(kExpiring, kKeys, kBulk);
}

TEST_F(RepartitionTest, TheNewestRecordIsCopiedWhicheverOwnerMissedIt) {
  cluster_.SetRepair(false);
  FoundWith({.replication = client::Replication::kQuorum, .replicas = 4, .partitions = 1});
  WriteKeys(kExpiring, 4, "old");
  for (int key = 0; key < 4; ++key) {
    cluster_.Crash(key + 1, CrashKind::kProcess);
    scheduler_.RunFor(5 * kSecond);
    ASSERT_TRUE(Write(kExpiring, KeyOf(key), ValueOf("new", key)).ok());
    scheduler_.RunFor(10 * kSecond);  // until nobody retries it
    ASSERT_TRUE(cluster_.Start(key + 1).ok());
    scheduler_.RunFor(5 * kSecond);
  }
  Repartition({.partitions = 2});
  ExpectKeys(kExpiring, 4, "new");
}

TEST_F(RepartitionTest, SiblingsAndTheirContextsSurvive) {
  FoundWith({.replication = client::Replication::kQuorum,
             .partitions = 1,
             .conflict = client::Conflict::kSiblings});
  ASSERT_TRUE(Write(kExpiring, "k", "one").ok());
  const std::string context = Read(kExpiring, "k").context;
  ASSERT_TRUE(Write(kExpiring, "k", "two").ok());
  EXPECT_THAT(std::string(Ask({.replication = kRaft}).status.message()), HasSubstr("siblings"));
  Repartition({.replicas = 4});
  ASSERT_TRUE(Await<client::WriteResult>([&](auto done) {
                client_.core().Put(kExpiring, "k", "three", {.context = context}, done);
              }).ok());
  const client::GetResult read = Read(kExpiring, "k");
  EXPECT_EQ(read.value, "three");
  EXPECT_THAT(read.siblings, testing::ElementsAre("two"));
}

TEST_F(RepartitionTest, ANewMetaLeaderContinuesAtTheStoredCursors) {
  Begin(kNotKept);
  WriteBulk();
  Start({.partitions = 4});
  const uint64_t target = Current().copy().target_id();
  scheduler_.RunFor(7 * kSecond);
  cluster_.Crash(MachineLeading(0), CrashKind::kPowerLoss);
  ASSERT_TRUE(Remove(KeyOf(0)).ok());
  AwaitEnd(7 * kSecond);
  EXPECT_NE(FindKeyspaceById(View()->state(), target), nullptr) << "it began again";
  EXPECT_TRUE(Read(kExpiring, KeyOf(0)).absent());
  EXPECT_EQ(Data().size(), kKeys - 1);
}

TEST_F(RepartitionTest, AMoveOfTheTargetsOwnerBeginsTheCopyAgain) {
  Begin(kNotKept);
  WriteBulk();
  StartAndPause({.replication = kQuorum});
  const uint64_t target = Current().copy().target_id();
  MoveFirstReplica(*FindKeyspaceById(View()->state(), target));
  ASSERT_TRUE(Within(90 * kSecond, [&] { return Current().copy().target_id() != target; }));
  EXPECT_GT(Current().copy().target_id(), target);
  AwaitEnd(120 * kSecond);
  ExpectKeys(kExpiring, kKeys, kBulk);
}

TEST_F(RepartitionTest, TheLossOfTheTargetsOnlyOwnerBeginsTheCopyAgain) {
  Begin(kNotKept);
  WriteBulk();
  StartAndPause({.replication = kQuorum, .replicas = 1});
  const uint64_t node = FindKeyspaceById(View()->state(), Current().copy().target_id())
                            ->partitions(0)
                            .replicas(0)
                            .node_id();
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    if (cluster_.node(machine)->identity().node_id == NodeId(node)) {
      cluster_.Crash(machine, CrashKind::kPowerLoss);
    }
  }
  scheduler_.RunFor(20 * kSecond);
  kv::v1::DrainNodeRequest remove;
  remove.set_node_id(node);
  remove.set_remove(true);
  CallMetaLeader(&client_, remove, kTimeout, [](const auto& result) { EXPECT_TRUE(result.ok()); });
  AwaitEnd(120 * kSecond);
  ExpectKeys(kExpiring, kKeys, kBulk);
}

TEST_F(RepartitionTest, ARecoveredSourceIsCopiedAgainInItsNewEra) {
  Begin(kNotKept);
  WriteBulk();
  StartAndPause({.partitions = 2});
  const kv::v1::ReplicaRef survivor = Current().partitions(0).replicas(0);
  internal::v1::ClusterCommand command;
  command.mutable_recover_partition()->set_group_id(Current().partitions(0).group_id());
  command.mutable_recover_partition()->set_survivor(survivor.incarnation());
  command.mutable_recover_partition()->set_placement_epoch(Current().partitions(0).epoch());
  ASSERT_TRUE(Await<absl::Status>([&](auto done) {
                cluster_.node(MachineLeading(0))
                    ->replica_host()
                    ->ProposeCluster(command, MonotonicTime::max(), done);
              }).ok());
  scheduler_.RunFor(kSecond);
  const client::WriteResult recovered = Write(kExpiring, "a", "v");
  AwaitEnd();
  EXPECT_GT(Write(kExpiring, "a", "w").version, recovered.version);
  ExpectKeys(kExpiring, kKeys, kBulk);
}

TEST_F(RepartitionTest, ACutoverThatARecoveredClusterStateLacksIsRepeated) {
  Begin(kNotKept);
  WriteBulk();
  StartAndPause({.partitions = 2});
  const uint32_t late = MachineLeading(0) % cluster_.size() + 1;
  CutOff(late);
  AwaitEnd();
  ASSERT_TRUE(Remove(KeyOf(0)).ok());
  const auto recovered = Await<client::RecoverClusterResult>([&](auto done) {
    client_.core().RecoverCluster(SimCluster::AddressOf(late),
                                  {.node_id = IdOn(late), .accept_loss = true},
                                  {.timeout = kTimeout}, done);
  });
  ASSERT_TRUE(recovered.ok()) << recovered.status;
  ASSERT_EQ(Current().generation(), 0);
  network_.HealAll();
  size_t written = 0;
  for (; written < 1000 && Current().has_copy(); ++written) {
    ASSERT_TRUE(Write(kExpiring, "a" + std::to_string(written), "v").ok());
    ASSERT_TRUE(Read(kExpiring, KeyOf(0)).absent());
  }
  EXPECT_EQ(Current().generation(), 1);
  EXPECT_EQ(Data().size(), kKeys - 1 + written);
}

TEST_F(RepartitionTest, ASmallCopyDoesNotWaitForALargeOne) {
  Begin(kNotKept);
  WriteKeys(kExpiring, 4 * kKeys, kBulk);
  ASSERT_TRUE(Await<client::CreateKeyspaceResult>([&](auto done) {
                client_.core().CreateKeyspace("small", {.partitions = 1}, {}, done);
              }).ok());
  StartAndPause({.partitions = 2});
  kv::v1::RepartitionKeyspaceRequest request;
  request.set_name("small");
  request.set_partitions(2);
  CallMetaLeader(&client_, request, kTimeout, [](const auto& result) { EXPECT_TRUE(result.ok()); });
  EXPECT_TRUE(Within(8 * kSecond, [this] { return View()->keyspace("small")->generation() == 1; }));
  EXPECT_GT(CopyTask().done, 500'000);
}

TEST_F(RepartitionTest, ADropDiscardsTheCopy) {
  Begin(kNotKept);
  WriteBulk();
  StartAndPause({.partitions = 2});
  kv::v1::DropKeyspaceRequest drop;
  drop.set_name(kExpiring);
  CallMetaLeader(&client_, drop, kTimeout, [](const auto& result) { EXPECT_TRUE(result.ok()); });
  EXPECT_TRUE(Within(5 * kSecond, [this] { return View()->state().keyspaces().empty(); }));
}

TEST_F(RepartitionTest, AKeyspaceAboveItsSizeIsSplitAndCanStillBeCreated) {
  const client::Policy policy{.partitions = 1, .split_above_bytes = 1 << 20};
  cluster_.replication().snapshot_bytes_per_second = 64 << 20;
  FoundWith(policy);
  WriteKeys(kExpiring, 10, kBulk);
  scheduler_.RunFor(30 * kSecond);
  EXPECT_EQ(Current().partitions_size(), 1);
  WriteKeys(kExpiring, 60, kBulk);
  EXPECT_TRUE(Within(60 * kSecond, [this] { return Current().partitions_size() > 1; }));
  EXPECT_TRUE(Await<client::CreateKeyspaceResult>([&](auto done) {
                client_.core().CreateKeyspace(kExpiring, policy, {}, done);
              }).ok());
}

TEST_F(RepartitionTest, ABackupThatFollowsBeginsAgainAfterTheCutover) {
  Begin(kNotKept, /*partitions=*/2);
  MemoryStore store;
  SimLink link(&scheduler_, &client_, {});
  kvctl::BackupWriter writer(&link, &store, {.names = {kExpiring}, .follow_for = absl::Hours(24)});
  ASSERT_TRUE(writer.Save().ok());
  WriteKeys(kExpiring, kKeys, "before");
  Repartition({.partitions = 4});
  const auto saved = writer.Save();
  ASSERT_TRUE(saved.ok()) << saved.status();
  ASSERT_TRUE(kvctl::Restore(&link, &store, {.keyspace = kExpiring, .as = "restored"}).ok());
  ExpectKeys("restored", kKeys, "before");
}

}  // namespace
}  // namespace quorate::sim
