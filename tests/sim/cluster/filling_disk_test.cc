// Whole nodes whose own writes would fill their disks.
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/storage/space_reclaimer.h"
#include "tests/sim/cluster/filling_disk.h"
#include "tests/sim/cluster/sim_backup.h"
#include "tests/sim/workloads/sim_watcher.h"
#include "tools/kvctl/backup/backup_writer.h"
#include "tools/kvctl/backup/restore.h"

namespace quorate::sim {
namespace {

TEST_P(FillingDiskTest, AFullClusterRestartsAndIsReadAndPurged) {
  const int stored = Fill();
  EXPECT_THAT(HealthText(), ::testing::HasSubstr("DISK IS FULL"));
  CrashAll(CrashKind::kPowerLoss);
  StartAll();
  ExpectKeys("config", 4, "v");
  EXPECT_EQ(Read(kExpiring, KeyOf(stored - 1)).value.size(), kValueBytes);
  kv::v1::ChangeSettingsRequest settings;
  settings.mutable_settings()->set_keep_dropped_ms(86'400'000);
  kv::v1::DropKeyspaceRequest drop;
  drop.set_name(kExpiring);
  ASSERT_TRUE(Send(settings).ok() && Send(drop).ok());
  scheduler_.RunFor(30 * kSecond);
  EXPECT_THAT(HealthText(), ::testing::HasSubstr("`kvctl keyspace purge expiring~"));
  kv::v1::PurgeKeyspaceRequest purge;
  purge.set_name(kExpiring);
  ASSERT_EQ(Send(purge).response.keyspace_ids_size(), 1);
  scheduler_.RunFor(10 * kSecond);
  EXPECT_GT(Disk(1).FreeBytes(), kDiskBytes / 2);
  WriteKeys("config", 4, "w");
  // Once half of the disk is free, the other dropped replicas wait for the regular poll.
  scheduler_.RunFor(SpaceReclaimer::kFullPollInterval);
  EXPECT_GT(Disk(1).FreeBytes(), kDiskBytes * 9 / 10);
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
                                "degraded: 2 of 3 nodes ready\na replica waits for a snapshot"));
  EXPECT_THAT(cluster_.node(3)->readiness().Reason(), ::testing::HasSubstr("not caught up"));
  cluster_.Crash(1, CrashKind::kProcess);
  scheduler_.RunFor(30 * kSecond);
  EXPECT_THAT(HealthText(), ::testing::HasSubstr("NO DISK SPACE for any write to 1 partition"));
  StartAll();
  scheduler_.RunFor(40 * kSecond);
  EXPECT_EQ(cluster_.node(3)->readiness().Reason(), "");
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

INSTANTIATE_TEST_SUITE_P(Raft, SnapshotWithoutRoomTest,
                         ::testing::Values(client::Replication::kRaft));

}  // namespace

}  // namespace quorate::sim
