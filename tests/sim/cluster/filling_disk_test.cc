// Whole nodes whose own writes would fill their disks.
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "tests/sim/cluster/operated_nodes.h"
#include "tests/sim/cluster/sim_backup.h"
#include "tests/sim/cluster/transacting_nodes.h"
#include "tests/sim/workloads/sim_watcher.h"
#include "tools/kvctl/backup/backup_writer.h"
#include "tools/kvctl/backup/restore.h"

namespace quorate::sim {
namespace {

class FillingDiskTest : public ::testing::TestWithParam<client::Replication>,
                        protected OperatedNodes {
 protected:
  static constexpr uint64_t kDiskBytes = 24 << 20;
  static constexpr size_t kValueBytes = 32 << 10;

  FillingDiskTest() : OperatedNodes(/*seed=*/72, /*nodes=*/3) {
    cluster_.SetReclaims(true);
    for (uint32_t machine = 1; machine <= 3; ++machine) {
      Disk(machine).SetSize(kDiskBytes);
    }
    FoundWith({.replication = GetParam(), .replicas = 3, .partitions = 4});
    CreateKeyspace("config", 1);
    WriteKeys("config", 4, "v");
    scheduler_.RunFor(5 * kSecond);
  }
  void TearDown() override {
    for (uint32_t machine = 1; machine <= 3; ++machine) {
      EXPECT_EQ(Disk(machine).counts().writes_without_space, 0) << machine;
    }
  }

  SimDisk& Disk(uint32_t machine) { return cluster_.machine(machine).disk(); }
  void OnApplyLoops(void (SimExecutor::*call)(), uint32_t first_machine = 1) {
    for (uint32_t machine = first_machine; machine <= 3; ++machine) {
      if (cluster_.IsRunning(machine)) {
        for (Executor* const loop : cluster_.machine(machine).runtime().apply) {
          (dynamic_cast<SimExecutor&>(*loop).*call)();
        }
      }
    }
  }
  client::WriteResult PutLarge(int key) {
    return Write(kExpiring, KeyOf(key), std::string(kValueBytes, 'v'));
  }
  // Returns how many values were stored. They must leave an eighth of the disk.
  int Fill() {
    int stored = 0;
    while (stored * kValueBytes < kDiskBytes * 7 / 8 && PutLarge(stored).ok()) {
      ++stored;
    }
    EXPECT_GT(stored * kValueBytes, kDiskBytes * 6 / 10);
    const client::WriteResult refused = PutLarge(stored);
    EXPECT_EQ(refused.outcome, client::Outcome::kNotDone);
    EXPECT_EQ(DetailOf(refused.status).value_or(kv::v1::ErrorDetail()).field(), "disk")
        << refused.status;
    return stored;
  }
};

TEST_P(FillingDiskTest, AFullClusterRestartsAndIsReadAndPurged) {
  const int stored = Fill();
  EXPECT_THAT(HealthText(), ::testing::HasSubstr("DISK IS FULL"));
  CrashAll(CrashKind::kPowerLoss);
  StartAll();
  ExpectKeys("config", 4, "v");
  EXPECT_EQ(Read(kExpiring, KeyOf(stored - 1)).value.size(), kValueBytes);
  kv::v1::DropKeyspaceRequest drop;
  drop.set_name(kExpiring);
  ASSERT_TRUE(Send(drop).ok());
  scheduler_.RunFor(10 * kSecond);
  EXPECT_GT(Disk(1).FreeBytes(), kDiskBytes * 8 / 10);
  WriteKeys("config", 4, "w");
}

TEST_P(FillingDiskTest, ValuesInChunksLeaveNoPartitionStuck) {
  CrashAll(CrashKind::kProcess);
  cluster_.replication().chunks = {.whole_bytes_max = 64 << 10, .chunk_bytes = 16 << 10};
  StartAll();
  WriteKeys(kExpiring, 1, "v");
  int stored = 0;
  for (int key = 0; key < 40; ++key) {
    client_.core().Put(kExpiring, KeyOf(key), std::string(1 << 20, 'v'), {.timeout = 20 * kSecond},
                       [&stored](const auto& put) {
                         stored += put.ok() ? 1 : 0;
                         // One owner may have room where the others have none.
                         EXPECT_TRUE(put.outcome != client::Outcome::kUnknown ||
                                     GetParam() == client::Replication::kQuorum)
                             << put.status;
                       });
  }
  scheduler_.RunFor(25 * kSecond);
  EXPECT_GT(stored, 10);
  WriteKeys(kExpiring, 16, "v");
}

TEST_P(FillingDiskTest, EntriesThatAreAppliedLateStillFit) {
  kv::v1::RegisterBackupRequest job;  // so that each value is stored twice
  job.set_job_id(1);
  ASSERT_TRUE(Send(job).ok());
  scheduler_.RunFor(2 * kSecond);
  OnApplyLoops(&SimExecutor::Pause, /*first_machine=*/3);
  for (int key = 0; key * kValueBytes < kDiskBytes * 2 / 3; ++key) {
    client_.core().Put(kExpiring, KeyOf(key), std::string(kValueBytes, 'v'), {.timeout = kSecond},
                       [](const auto& /*put*/) {});
    scheduler_.RunFor(std::chrono::milliseconds(5));
  }
  OnApplyLoops(&SimExecutor::Resume, /*first_machine=*/3);
  scheduler_.RunFor(kSecond);
  EXPECT_EQ(Disk(3).counts().writes_without_space, 0);
  ExpectKeys("config", 4, "v");
}

TEST_P(FillingDiskTest, EndingABackupFreesItsChanges) {
  kv::v1::RegisterBackupRequest job;
  job.set_job_id(1);
  ASSERT_TRUE(Send(job).ok());
  const auto overwrite = [this] {
    return Write("config", "hot", std::string(kValueBytes, 'v')).ok();
  };
  for (size_t written = 0; overwrite(); written += kValueBytes) {
    ASSERT_LT(written, kDiskBytes);
  }
  scheduler_.RunFor(20 * kSecond);  // a change of leader would drop the changes too
  job.set_end(true);
  ASSERT_TRUE(Send(job).ok());
  scheduler_.RunFor(15 * kSecond);
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    EXPECT_GT(Disk(machine).FreeBytes(), kDiskBytes * 8 / 10);
  }
  EXPECT_TRUE(overwrite());
}

TEST_P(FillingDiskTest, TheEndOfACopyFreesItsChanges) {
  kv::v1::RepartitionKeyspaceRequest copy;
  copy.set_name(kExpiring);
  copy.set_partitions(2);
  ASSERT_TRUE(Send(copy).ok());
  cluster_.Crash(3, CrashKind::kProcess);  // so that a quorum keyspace's copy cannot end
  scheduler_.RunFor(5 * kSecond);
  const std::string key(client::kKeyBytesMax, 'k');  // the changes of owners have no values
  for (size_t written = 0; Write(kExpiring, key, "v").ok(); written += key.size()) {
    ASSERT_LT(written, kDiskBytes);
  }
  scheduler_.RunFor(20 * kSecond);
  ASSERT_LT(Disk(1).FreeBytes(), kDiskBytes / 2);
  copy.clear_partitions();
  copy.set_cancel(true);
  ASSERT_TRUE(Send(copy).ok());
  // Former raft partitions stay for ten minutes.
  scheduler_.RunFor((GetParam() == client::Replication::kRaft ? 660 : 15) * kSecond);
  EXPECT_GT(Disk(1).FreeBytes(), kDiskBytes * 8 / 10);
}

TEST_P(FillingDiskTest, ABackupNamesExhaustedDisks) {
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    Disk(machine).LeaveFree(700 << 10);
  }
  scheduler_.RunFor(8 * kSecond);
  terminal_.Run([](kvctl::ClusterLink& link) {
    MemoryStore store;
    EXPECT_THAT(
        kvctl::BackupWriter(&link, &store, {.names = {"config"}}).Save().status().ToString(),
        ::testing::HasSubstr("disk"));
  });
}

TEST_P(FillingDiskTest, AWatchSoonLeavesAnExhaustedReplica) {
  std::string seen;
  const auto note = [&seen](SeenMessage* message) {
    for (const client::WatchEvent& event : message->events) {
      seen = event.key == "k" ? event.value : seen;
    }
  };
  SimWatcher watcher({.scheduler = &scheduler_,
                      .network = &network_,
                      .cluster = &cluster_,
                      .keyspace = "config",
                      .address = "watcher",
                      .on_message = note},
                     {.range = {.prefix = "k"}});
  watcher.Open();
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    scheduler_.RunFor(5 * kSecond);
    Disk(machine).LeaveFree(700 << 10);
    scheduler_.RunFor(2 * kSecond);
    ASSERT_TRUE(Write("config", "k", std::to_string(machine)).ok());
    EXPECT_TRUE(
        scheduler_.RunUntilTrue([&] { return seen == std::to_string(machine); }, 3 * kSecond))
        << machine;
    Disk(machine).LeaveFree(std::nullopt);
  }
}

TEST_P(FillingDiskTest, DeletesMakeRoom) {
  const int stored = Fill();
  for (int key = 0; key < stored; key += 8) {
    ASSERT_TRUE(Remove(KeyOf(key)).ok()) << key;
  }
  scheduler_.RunFor(10 * kSecond);
  EXPECT_TRUE(PutLarge(stored).ok());
}

TEST_P(FillingDiskTest, DeletesMakeRoomForLargeValuesBeforeTheDiskIsLow) {
  WriteKeys(kExpiring, 420, std::string(kValueBytes, 'v'));
  for (int key = 0; key < 420; ++key) {
    ASSERT_TRUE(Remove(KeyOf(key)).ok()) << key;
  }
  scheduler_.RunFor(3 * kSecond);
  EXPECT_GT(Disk(1).FreeBytes(), kDiskBytes * 6 / 10);
}

TEST_P(FillingDiskTest, ACompactionThatDoesNotFitLeavesNothingBehind) {
  const int stored = Fill();
  for (int key = 0; key < stored; key += 16) {
    ASSERT_TRUE(Remove(KeyOf(key)).ok()) << key;
  }
  Disk(1).LeaveFree(800 << 10);
  scheduler_.RunFor(3 * kSecond);
  uint64_t stored_bytes = 0;
  for (const std::string& path : Disk(1).Paths()) {
    stored_bytes += path.ends_with(".sst") ? Disk(1).Contents(path)->size() : 0;
  }
  EXPECT_EQ(stored_bytes, cluster_.machine(1).runtime().metrics->Sum("quorate_rocksdb_sst_bytes"));
}

TEST_P(FillingDiskTest, OneSmallDiskStopsNoWriteAndCatchesUpLater) {
  Disk(2).LeaveFree(7 << 20);
  scheduler_.RunFor(2 * kSecond);
  for (int key = 0; key < 300; ++key) {
    const client::WriteResult put = PutLarge(key);
    ASSERT_TRUE(put.ok()) << key << ": " << put.status;
    scheduler_.RunFor(std::chrono::milliseconds(50));
  }
  EXPECT_THAT(HealthText(), ::testing::HasSubstr("DISK IS FULL"));
  Disk(2).LeaveFree(std::nullopt);
  scheduler_.RunFor(20 * kSecond);
  cluster_.Crash(1, CrashKind::kProcess);
  WriteKeys(kExpiring, 16, "v");
}

TEST_P(FillingDiskTest, ACloneThatCannotFitIsRefusedAtOnce) {
  for (int key = 0; key < 420; ++key) {
    ASSERT_TRUE(PutLarge(key).ok()) << key;
  }
  scheduler_.RunFor(12 * kSecond);
  terminal_.Run([](kvctl::ClusterLink& link) {
    EXPECT_THAT(kvctl::Clone(&link, kExpiring, "twin", {}, 1).status().ToString(),
                ::testing::HasSubstr("twin needs 1"));
    EXPECT_TRUE(kvctl::Clone(&link, "config", "twin", {}, 2).ok());
  });
}

INSTANTIATE_TEST_SUITE_P(Both, FillingDiskTest,
                         ::testing::Values(client::Replication::kRaft,
                                           client::Replication::kQuorum));

class SnapshotWithoutRoomTest : public FillingDiskTest {};

TEST_P(SnapshotWithoutRoomTest, TheReplicaIsRebuiltInPlaceOfItsOldData) {
  const std::string value(kValueBytes, 'v');
  for (int key = 0; key < 420; ++key) {
    ASSERT_TRUE(Write("config", KeyOf(key), value).ok()) << key;
  }
  cluster_.Crash(3, CrashKind::kProcess);
  WriteKeys("config", 64, value);
  scheduler_.RunFor(40 * kSecond);
  StartAll();
  scheduler_.RunFor(4 * kSecond);
  EXPECT_THAT(HealthText(), ::testing::StartsWith(
                                "degraded: 3 of 3 nodes ready\na replica waits for a snapshot"));
  cluster_.Crash(1, CrashKind::kProcess);
  scheduler_.RunFor(30 * kSecond);
  EXPECT_THAT(HealthText(), ::testing::HasSubstr("NO DISK SPACE for any write to 1 partition"));
  StartAll();
  scheduler_.RunFor(40 * kSecond);
  cluster_.Crash(1, CrashKind::kProcess);
  WriteKeys("config", 1, value);
  ExpectKeys("config", 64, value);
}

using RecoveryWithoutRoomTest = FillingDiskTest;

TEST_P(RecoveryWithoutRoomTest, ThePartitionReturnsOnceItsCopyFits) {
  const std::string value(kValueBytes, 'v');
  WriteKeys(kExpiring, 384, value);
  Disk(3).LeaveFree(1500 << 10);
  scheduler_.RunFor(kSecond);
  for (const client::ReplicaStatus& replica : ReplicasOn(3, kExpiring)) {
    kv::v1::RecoverPartitionRequest recover;
    recover.set_keyspace(kExpiring);
    recover.set_partition(replica.partition);
    recover.set_from_node(IdOn(3));
    recover.set_incarnation(replica.incarnation);
    recover.set_accept_loss(true);
    (void)Send(recover);  // the meta leader refuses those that it leads
  }
  scheduler_.RunFor(12 * kSecond);
  EXPECT_THAT(HealthText(), ::testing::HasSubstr("NO REPLICA"));
  Disk(3).LeaveFree(std::nullopt);
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    Disk(machine).SetSize(4 * kDiskBytes);
  }
  ExpectKeys(kExpiring, 384, value);
  scheduler_.RunFor(20 * kSecond);
  EXPECT_THAT(HealthText(), ::testing::StartsWith("healthy"));
}

INSTANTIATE_TEST_SUITE_P(Raft, RecoveryWithoutRoomTest,
                         ::testing::Values(client::Replication::kRaft));

using TouchOnFullDiskTest = FillingDiskTest;

TEST_P(TouchOnFullDiskTest, TouchingAllKeysAtOnceLeavesRoomForLocksAndDeletes) {
  const int stored = Fill();
  for (int key = 0; key < stored; ++key) {
    client_.core().Touch(kExpiring, KeyOf(key),
                         {.timeout = 10 * kSecond, .ttl = std::chrono::hours(1)},
                         [](const auto& touch) {
                           EXPECT_NE(touch.outcome, client::Outcome::kUnknown) << touch.status;
                         });
  }
  scheduler_.RunFor(15 * kSecond);
  client::WriteOptions renewal{.timeout = kSecond, .ttl = std::chrono::hours(1)};
  renewal.condition.if_version = Read(kExpiring, KeyOf(0)).version;
  EXPECT_TRUE(Await<client::WriteResult>([&](auto done) {
                client_.core().Touch(kExpiring, KeyOf(0), renewal, done);
              }).ok());
  EXPECT_TRUE(Await<client::WriteResult>([&](auto done) {
                client_.core().Delete(kExpiring, KeyOf(0), {.timeout = 10 * kSecond}, done);
              }).ok());
}

INSTANTIATE_TEST_SUITE_P(Raft, TouchOnFullDiskTest, ::testing::Values(client::Replication::kRaft));

// Appends touches of one key that rewrite more than a disk holds.
client::BatchOperations TouchesOf(const std::string& key, client::BatchOperations steps = {}) {
  for (int touch = 0; touch < 500; ++touch) {
    steps.Touch(key, std::chrono::hours(1));
  }
  return steps;
}

// Small commands that write much.
class RewriteTest : public FillingDiskTest {
 protected:
  using Kind = client::BatchOperation::Kind;
  static constexpr std::chrono::hours kTtl{1};
  static constexpr std::chrono::milliseconds kBriefly{100};

  RewriteTest() { WriteKeys(kExpiring, kKeys, std::string(kValueBytes, 'v')); }

  void LeaveFree(uint64_t bytes, uint32_t first_machine = 1) {
    scheduler_.RunFor(kSecond);
    for (uint32_t machine = first_machine; machine <= 3; ++machine) {
      Disk(machine).LeaveFree(bytes);
    }
    scheduler_.RunFor(kSecond);
  }
  auto Counted() {
    return [this](const auto& result) {
      done_ += result.ok() ? 1 : 0;
      EXPECT_NE(result.outcome, client::Outcome::kUnknown) << result.status;
    };
  }
  void TouchEach() {
    for (int key = 0; key < kKeys; ++key) {
      client_.core().Touch(kExpiring, KeyOf(key), {.timeout = 10 * kSecond, .ttl = kTtl},
                           Counted());
    }
    scheduler_.RunFor(11 * kSecond);
  }
  client::BatchResult TouchAll() {
    client::BatchOperations touches;
    for (int key = 0; key < kKeys; ++key) {
      touches.Touch(KeyOf(key), kTtl);
    }
    return Await<client::BatchResult>([&](auto done) {
      client_.core().Batch(kExpiring, touches, {.timeout = 5 * kSecond}, done);
    });
  }
  void ExpectSmallWritesToGoOn() {
    EXPECT_TRUE(Await<client::WriteResult>([&](auto done) {
                  client_.core().Touch("config", KeyOf(0), {.timeout = kSecond, .ttl = kTtl}, done);
                }).ok());
    for (int key = 0; key < 16; ++key) {
      EXPECT_TRUE(Await<client::WriteResult>([&](auto done) {
                    client_.core().Delete(kExpiring, KeyOf(key), {.timeout = 5 * kSecond}, done);
                  }).ok());
    }
  }

  static constexpr int kKeys = 256;
  int done_ = 0;
};

TEST_P(RewriteTest, ManyTouchesLeaveRoomForSmallWrites) {
  LeaveFree(5 << 20);
  TouchEach();
  EXPECT_GT(done_, 0);
  ExpectSmallWritesToGoOn();
}

TEST_P(RewriteTest, ALeaderWithRoomDoesNotExhaustItsFollowers) {
  LeaveFree(3500 << 10, /*first_machine=*/2);
  scheduler_.RunFor(8 * kSecond);
  TouchEach();
  ExpectSmallWritesToGoOn();
}

TEST_P(RewriteTest, ABatchWhoseTouchesDoNotFitIsRefused) {
  LeaveFree(5 << 20);
  EXPECT_EQ(TouchAll().outcome, client::Outcome::kNotDone);
  ExpectSmallWritesToGoOn();
}

TEST_P(RewriteTest, TouchesOfABatchsOwnValueCount) {
  client::BatchOperations steps;
  steps.Put("new", std::string(kValueBytes, 'v'));
  const auto batch = Await<client::BatchResult>(
      [&](auto done) { client_.core().Batch(kExpiring, TouchesOf("new", steps), {}, done); });
  EXPECT_EQ(batch.outcome, client::Outcome::kNotDone);
}

TEST_P(RewriteTest, TouchesOfAValueInFlightCount) {
  LeaveFree(6 << 20);
  client_.core().Put(kExpiring, "new", std::string(kValueBytes, 'v'), {}, Counted());
  // The put is committed, but not stored, when the touches arrive.
  OnApplyLoops(&SimExecutor::Pause);
  scheduler_.RunFor(kBriefly);
  client_.core().Batch(kExpiring, TouchesOf("new"), {.timeout = kSecond}, Counted());
  scheduler_.RunFor(kBriefly);
  OnApplyLoops(&SimExecutor::Resume);
  scheduler_.RunFor(2 * kSecond);
  EXPECT_EQ(done_, 1);
  ExpectSmallWritesToGoOn();
}

TEST_P(RewriteTest, TouchesOfAValueThatANewLeaderInheritsCount) {
  LeaveFree(6 << 20);
  OnApplyLoops(&SimExecutor::Pause);
  client_.core().Put("config", "new", std::string(kValueBytes, 'v'), {.timeout = kBriefly},
                     [](const auto& /*unknown*/) {});
  scheduler_.RunFor(kBriefly);
  const auto view = cluster_.node(1)->cluster_view();
  const GroupId group(view->keyspace("config")->partitions(0).group_id());
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    if (cluster_.node(machine)->replica_host()->LedTerm(group) != 0) {
      cluster_.Crash(machine, CrashKind::kProcess);
    }
  }
  client_.core().Batch(
      "config", TouchesOf("new"), {.timeout = 10 * kSecond}, [](const auto& touches) {
        EXPECT_EQ(ReasonOf(touches.status), kv::v1::REASON_QUOTA_EXCEEDED) << touches.status;
      });
  scheduler_.RunFor(4 * kSecond);
  OnApplyLoops(&SimExecutor::Resume);
  scheduler_.RunFor(7 * kSecond);
  ExpectSmallWritesToGoOn();
}

TEST_P(RewriteTest, ATransactionIsNotRetriedOnAFullDisk) {
  LeaveFree(3 << 20);
  scheduler_.RunFor(5 * kSecond);
  const client::BatchOperation put{.kind = Kind::kPut, .key = "k", .value = "v"};
  const MonotonicTime began = scheduler_.Now();
  const auto refused = Await<client::TransactionResult>(
      [&](auto done) { client_.core().Transact({{kExpiring, put}, {"config", put}}, {}, done); });
  EXPECT_EQ(ReasonOf(refused.status), kv::v1::REASON_QUOTA_EXCEEDED) << refused.status;
  EXPECT_EQ(refused.outcome, client::Outcome::kNotDone);
  EXPECT_EQ(DetailOf(refused.status).value_or(kv::v1::ErrorDetail()).field(), "disk");
  EXPECT_LT(scheduler_.Now() - began, kSecond);
}

TEST_P(RewriteTest, ReadsThatAreStoredForRetriesCount) {
  LeaveFree(5 << 20);
  for (int run = 0; run < 200; ++run) {
    client_.core().Transact({{kExpiring, {.kind = Kind::kGet, .key = KeyOf(run)}},
                             {kExpiring, {.kind = Kind::kDelete, .key = KeyOf(run)}}},
                            {.timeout = 10 * kSecond}, Counted());
  }
  scheduler_.RunFor(11 * kSecond);
  EXPECT_GT(done_, 0);
  ExpectSmallWritesToGoOn();
}

// Only node 3 lacks the room, so the touches are committed.
class RewriteOnFollowerTest : public RewriteTest {
 protected:
  RewriteOnFollowerTest() {
    Disk(1).SetSize(8 * kDiskBytes);
    Disk(2).SetSize(8 * kDiskBytes);
    LeaveFree(2 << 20, /*first_machine=*/3);
    scheduler_.RunFor(8 * kSecond);
    EXPECT_TRUE(TouchAll().ok());
    scheduler_.RunFor(kSecond);
  }
};

TEST_P(RewriteOnFollowerTest, ItAppliesThemOnceItHasRoom) {
  ExpectSmallWritesToGoOn();
  Disk(3).LeaveFree(std::nullopt);
  Disk(3).SetSize(8 * kDiskBytes);
  cluster_.Crash(1, CrashKind::kProcess);
  WriteKeys(kExpiring, 16, "needs node 3");
}

TEST_P(RewriteOnFollowerTest, APurgeDoesNotWaitForRoom) {
  kv::v1::DropKeyspaceRequest drop;
  drop.set_name(kExpiring);
  ASSERT_TRUE(Send(drop).ok());
  scheduler_.RunFor(10 * kSecond);
  EXPECT_GT(Disk(3).FreeBytes(), kKeys * kValueBytes);
}

// The coordinator fails after its commit, and others fill the participant's disk meanwhile.
using ResolveOnFullDiskTest = TransactingNodes;

TEST_F(ResolveOnFullDiskTest, APreparedTransactionKeepsItsRoom) {
  const uint32_t machine = LeaderOf("b");
  cluster_.Crash(machine, CrashKind::kProcess);
  SimDisk& disk = cluster_.machine(machine).disk();
  disk.SetSize(24 << 20);
  Revive(machine);
  EXPECT_TRUE(Write("b", "k", "0").ok());
  const std::string value(32 << 10, 'v');
  std::vector<Step> puts(100, {"b", {.kind = Kind::kPut, .key = "", .value = value}});
  for (size_t i = 0; i < puts.size(); ++i) {
    puts[i].operation.key = std::to_string(i);
  }
  const uint32_t coordinator = LeaderOf("a");
  EXPECT_EQ(Interrupt(puts, "a", "b"), machine);
  cluster_.Crash(coordinator, CrashKind::kProcess);
  ASSERT_TRUE(cluster_.Start(machine).ok());
  int stored = 0;
  while (stored < 1000 && Write("b", "other" + std::to_string(stored), value).ok()) {
    ++stored;
  }
  EXPECT_GT(stored, 100);
  Revive(coordinator);
  EXPECT_EQ(Read("b", "99").value.size(), value.size());
  EXPECT_EQ(disk.counts().writes_without_space, 0);
}

TEST_F(ResolveOnFullDiskTest, TouchesOfAPreparedValueCount) {
  const std::string value(32 << 10, 'v');
  const uint32_t coordinator = LeaderOf("a");
  const uint32_t machine =
      Interrupt({{"b", {.kind = Kind::kPut, .key = "k", .value = value}}}, "a", "b");
  cluster_.Crash(coordinator, CrashKind::kProcess);
  cluster_.machine(machine).disk().SetSize(24 << 20);
  ASSERT_TRUE(cluster_.Start(machine).ok());
  EXPECT_TRUE(Write("b", "other", "0").ok());
  scheduler_.RunFor(5 * kSecond);
  const auto touches = Await<client::BatchResult>(
      [&](auto done) { client_.core().Batch("b", TouchesOf("k"), {}, done); });
  EXPECT_THAT(touches.status.ToString(), ::testing::HasSubstr("disk"));
}

INSTANTIATE_TEST_SUITE_P(Raft, RewriteTest, ::testing::Values(client::Replication::kRaft));
INSTANTIATE_TEST_SUITE_P(Raft, RewriteOnFollowerTest,
                         ::testing::Values(client::Replication::kRaft));
INSTANTIATE_TEST_SUITE_P(Raft, SnapshotWithoutRoomTest,
                         ::testing::Values(client::Replication::kRaft));

}  // namespace

}  // namespace quorate::sim
