#include "server/storage/disk_space.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "common/testing/manual_loops.h"
#include "server/storage/data_store.h"
#include "server/storage/fake_volume.h"
#include "server/storage/first_levels.h"
#include "server/storage/key_format.h"
#include "server/storage/log_store.h"
#include "server/storage/removed_records.h"
#include "server/storage/replica_snapshot.h"
#include "server/storage/space_reclaimer.h"
#include "server/storage/staged_snapshot.h"
#include "server/storage/test_folder.h"

namespace quorate {
namespace {

constexpr uint64_t kUnit = FakeVolume::kUnit;

struct CompactionHook final : rocksdb::EventListener {
  void OnCompactionBegin(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& /*job*/) override {
    on_begin();
  }

  std::function<void()> on_begin;
};

class DiskSpaceTest : public testing::Test {
 protected:
  using Fit = DiskSpace::Fit;
  using Use = DiskSpace::Use;
  static constexpr ReplicaId kReplica{7};

  DiskSpaceTest() { space_.Start(log_->rocks(), data_->rocks()); }

  void Adjust(rocksdb::Options& options) {
    options.compression = options.bottommost_compression = rocksdb::kNoCompression;
    options.compression_per_level.clear();
    options.listeners.push_back(compactions_);
  }
  // Writes one file, with a value and its change.
  void Write(uint64_t stamp, uint64_t units, uint64_t keeps_changes_after = 0) {
    ApplyBatch batch;
    const std::string value(units * kUnit, 'v');
    batch.PutValue(kReplica, "k", {.version = Version::Make(1, stamp), .value = value});
    internal::v1::ChangeRow row;
    row.set_stamp(stamp);
    row.add_changes()->set_value(value);
    batch.PutChanges(kReplica, row);
    internal::v1::ReplicaMeta meta;
    meta.set_applied_index(stamp);
    meta.mutable_history()->set_after_stamp(keeps_changes_after);
    batch.PutMeta(kReplica, meta);
    ASSERT_TRUE(data_->Apply(batch).ok());
    ASSERT_TRUE(data_->Flush().ok());
  }
  // Their compaction writes many files.
  void WriteOverlappingFiles() {
    rocksdb::DB* const db = data_->rocks();
    ASSERT_TRUE(db->SetOptions({{"disable_auto_compactions", "true"},
                                {"target_file_size_base", std::to_string(kUnit)}})
                    .ok());
    const std::string value(kUnit / 16, 'v');
    for (int file = 0; file < 2; ++file) {
      ApplyBatch batch;
      for (int key = 100 + file; key < 400; key += 2) {
        batch.PutValue(kReplica, std::to_string(key),
                       {.version = Version::Make(1, 1), .value = value});
      }
      ASSERT_TRUE(data_->Apply(batch).ok());
      ASSERT_TRUE(data_->Flush().ok());
    }
  }
  void SetFreeUnits(uint64_t units) {
    volume_.free_units = units;
    space_.Refresh();
    time_.RunFor(std::chrono::milliseconds(1));
  }

  TestFolder folder_;
  ManualScheduler time_;
  ManualLoop loop_{&time_};
  FakeVolume volume_;
  std::shared_ptr<CompactionHook> compactions_ = std::make_shared<CompactionHook>();
  DiskSpace space_{volume_.RuntimeWith(&time_, &loop_), {.folder = folder_.Sub("")}};
  std::unique_ptr<LogStore> log_ =
      LogStore::Open({.path = folder_.Sub("log"), .space = &space_}).value();
  std::unique_ptr<DataStore> data_ =
      DataStore::Open({.path = folder_.Sub("data"),
                       .adjust = [this](rocksdb::Options& options) { Adjust(options); },
                       .space = &space_})
          .value();
};

TEST_F(DiskSpaceTest, WritesLeaveTheRoomOfARunningCompaction) {
  ASSERT_TRUE(data_->rocks()->SetOptions({{"disable_auto_compactions", "true"}}).ok());
  Write(/*stamp=*/1, /*units=*/6);
  Write(/*stamp=*/2, /*units=*/6);
  const auto try_writes = [this] {
    SetFreeUnits(22);
    return std::vector{space_.Take(Use::kValue, 1), space_.Take(Use::kFollower, 1)};
  };
  std::vector<Fit> meanwhile;
  compactions_->on_begin = [&] { meanwhile = try_writes(); };
  ASSERT_TRUE(data_->rocks()->CompactRange({}, nullptr, nullptr).ok());
  EXPECT_EQ(meanwhile, std::vector(2, Fit::kLater));
  EXPECT_EQ(try_writes(), std::vector(2, Fit::kYes));
}

TEST_F(DiskSpaceTest, AnErasureWaitsWhileTheDiskIsShortOfSpace) {
  const auto erase = [this] {
    return EraseRemovedRecords(MarkRemovals(*data_), {.first_replica = ReplicaId(UINT64_MAX)},
                               data_.get(), *log_, &space_);
  };
  SetFreeUnits(12);
  EXPECT_TRUE(absl::IsResourceExhausted(erase()));
  SetFreeUnits(kDiskUnitsInCapacity);
  EXPECT_EQ(erase(), absl::OkStatus());
}

TEST_F(DiskSpaceTest, ACompactionThatRunsOutOfRoomLeavesNoOutputBehind) {
  WriteOverlappingFiles();
  const auto count_files = [this] {
    std::vector<std::string> names;
    EXPECT_TRUE(volume_.GetChildren(folder_.Sub("data"), &names).ok());
    return std::ranges::count_if(names, [](const auto& name) { return name.ends_with(".sst"); });
  };
  const auto before = count_files();
  compactions_->on_begin = [this] { volume_.free_units = 0; };
  EXPECT_TRUE(absl::IsResourceExhausted(space_.Compact(DiskSpace::Store::kData, "", "")));
  EXPECT_EQ(count_files(), before);
}

TEST_F(DiskSpaceTest, ACompactionLeavesHalfOfTheRoomThatReturnedSinceTheLastMeasurement) {
  WriteOverlappingFiles();
  SetFreeUnits(3);
  volume_.free_units = 12;
  compactions_->on_begin = [this] { volume_.free_units = 4; };
  EXPECT_TRUE(absl::IsResourceExhausted(space_.Compact(DiskSpace::Store::kData, "", "")));
}

TEST_F(DiskSpaceTest, ARewriteDoesNotWaitForTheEntriesBehindIt) {
  SetFreeUnits(40);
  DiskSpace::Unapplied counted;
  space_.CountUnapplied({.applying = 18 * kUnit}, &counted);
  EXPECT_EQ(space_.Take(Use::kRewrite, 4 * kUnit), Fit::kYes);
  EXPECT_TRUE(space_.IsOvercommitted());
  space_.CountUnapplied({}, &counted);
  EXPECT_EQ(space_.Take(Use::kRewrite, 1), Fit::kYes);
  EXPECT_FALSE(space_.IsOvercommitted());
}

TEST_F(DiskSpaceTest, TheDiskIsFullWhileARewriteLacksRoom) {
  SetFreeUnits(40);
  EXPECT_EQ(space_.Take(Use::kRewrite, 20 * kUnit), Fit::kNo);
  SetFreeUnits(40);
  EXPECT_EQ(space_.state().level, DiskLevel::kFull);
  time_.RunFor(std::chrono::seconds(3));
  SetFreeUnits(40);
  EXPECT_EQ(space_.state().level, DiskLevel::kHasRoom);
}

TEST_F(DiskSpaceTest, ExhaustionEndsAfterSomeSecondsWithRoomForDeletes) {
  SetFreeUnits(3);
  SetFreeUnits(5);
  EXPECT_EQ(space_.state().level, DiskLevel::kExhausted);
  time_.RunFor(std::chrono::seconds(5));
  SetFreeUnits(5);
  EXPECT_EQ(space_.state().level, DiskLevel::kFull);
}

TEST_F(DiskSpaceTest, AShortageLastsWhileTheRoomHoversAtALimit) {
  for (const uint64_t limit : {10, 7, 4}) {
    SetFreeUnits(limit - 1);
    EXPECT_FALSE(space_.state().lasting) << limit;
    time_.RunFor(std::chrono::seconds(5));
    SetFreeUnits(limit + 1);
    SetFreeUnits(limit - 1);
    EXPECT_TRUE(space_.state().lasting) << limit;
  }
}

TEST_F(DiskSpaceTest, AnInstalledSnapshotCountsAsSpaceThatTheNodeCanUse) {
  ASSERT_TRUE(data_->rocks()->SetOptions({{"disable_auto_compactions", "true"}}).ok());
  Write(/*stamp=*/1, /*units=*/8);
  SetFreeUnits(80);
  const auto kept_before = static_cast<double>(space_.KeptLogBytesMax());
  const auto reader = data_->ReadReplica(kReplica).value();
  const auto staged = data_->StageSnapshot(ReplicaId(8)).value();
  SnapshotReader::Chunk chunk;
  while (!chunk.last) {
    chunk = reader->Next().value();
    ASSERT_TRUE(staged->Add(chunk.content).ok());
  }
  ASSERT_TRUE(staged->Finish(chunk.stream_checksum).ok());
  ASSERT_TRUE(data_->InstallSnapshot(*staged).ok());
  SetFreeUnits(80 - 16);
  EXPECT_NEAR(static_cast<double>(space_.KeptLogBytesMax()), kept_before, kept_before / 100);
}

TEST_F(DiskSpaceTest, ASnapshotWithoutRoomForItsCompactionFirstWaitsForARebuild) {
  compactions_->on_begin = [] {};
  Write(/*stamp=*/1, /*units=*/8);
  SetFreeUnits(40);
  EXPECT_TRUE(space_.CheckSnapshotFits(ReplicaId(8), 0, 20 * kUnit).ok()) << "it replaces nothing";
  EXPECT_TRUE(space_.CheckSnapshotFits(kReplica, 0, 15 * kUnit).ok());
  EXPECT_FALSE(space_.CheckSnapshotFits(kReplica, 0, 20 * kUnit).ok());
  for (int second = 0; second < 30; ++second) {
    EXPECT_FALSE(space_.CheckSnapshotFits(kReplica, 0, 0).ok());
    time_.RunFor(std::chrono::seconds(1));
  }
  EXPECT_TRUE(space_.ReplicasWithoutRoom().contains(kReplica.value()));
  for (int minute = 0; minute < 20; ++minute) {
    EXPECT_TRUE(space_.CheckSnapshotFits(kReplica, kUnit, 19 * kUnit).ok());
    time_.RunFor(std::chrono::minutes(1));
  }
  EXPECT_TRUE(space_.ReplicasWithoutRoom().empty());
}

TEST_F(DiskSpaceTest, ASnapshotThatBarelyFitsOnceIsTakenAfterTheWait) {
  compactions_->on_begin = [] {};
  Write(/*stamp=*/1, /*units=*/8);
  SetFreeUnits(32);
  EXPECT_FALSE(space_.CheckSnapshotFits(kReplica, 0, 20 * kUnit).ok());
  time_.RunFor(std::chrono::seconds(30));
  EXPECT_TRUE(space_.CheckSnapshotFits(kReplica, 0, 20 * kUnit).ok());
}

TEST_F(DiskSpaceTest, ValuesDoNotCountAsKeptChanges) {
  ApplyBatch batch;
  const std::string value(kUnit, 'v');
  batch.PutValue(kReplica, "k", {.version = Version::Make(1, 1), .value = value});
  batch.PutExpiryRow(kReplica, /*due_us=*/1, "k");
  ASSERT_TRUE(data_->Apply(batch).ok());
  ASSERT_TRUE(data_->Flush().ok());
  EXPECT_LT(data_->ApproximateChangeBytes(kReplica), kUnit / 2);
}

TEST_F(DiskSpaceTest, AFullDiskCompactsChangesOnlyOnceTheyAreDropped) {
  ASSERT_TRUE(data_->rocks()->SetOptions({{"disable_auto_compactions", "true"}}).ok());
  const auto count = std::make_shared<std::atomic<int>>(0);
  compactions_->on_begin = [count] { ++*count; };
  Write(/*stamp=*/1000, /*units=*/2, /*keeps_changes_after=*/1);
  SetFreeUnits(15);
  SpaceReclaimer reclaimer(
      {.clock = &time_, .loop = &loop_, .data = data_.get(), .log = log_.get(), .space = &space_});
  time_.RunFor(2 * SpaceReclaimer::kPollInterval);
  EXPECT_EQ(*count, 0);
  Write(/*stamp=*/3'000'000, /*units=*/0, /*keeps_changes_after=*/2'000'000);
  time_.RunFor(2 * SpaceReclaimer::kPollInterval);
  EXPECT_GT(*count, 0);
  reclaimer.Stop();
}

TEST_F(DiskSpaceTest, AFullDiskFreesWhatAQueueLeavesBehind) {
  constexpr uint64_t kJobs = 100'000;  // their keys begin here
  constexpr uint64_t kPopped = 64;     // far less than a fiftieth
  compactions_->on_begin = [] {};
  const std::string value(kUnit / 16, 'v');
  ApplyBatch batch;
  ApplyBatch pops;
  for (uint64_t i = 0; i < 100 * kPopped; ++i) {
    batch.PutValue(
        kReplica, std::to_string(kJobs + i),
        {.version = Version::Make(1, 1), .value = value.substr(0, i < kPopped ? kUnit : 200)});
  }
  for (uint64_t i = 0; i < kPopped; ++i) {
    internal::v1::RequestRow row;
    row.set_index(i + 1);
    row.mutable_result()->set_response(value);
    pops.DeleteRequestRecord(kReplica, batch.PutRequestRow(kReplica, row));
    pops.DeleteValue(kReplica, std::to_string(kJobs + i));
  }
  ASSERT_TRUE(data_->Apply(batch).ok());
  ASSERT_TRUE(space_.Compact(DiskSpace::Store::kData, "", "").ok());
  const auto held = [this] { return data_->RocksProperty("rocksdb.live-sst-files-size"); };
  const uint64_t before = held();
  ASSERT_TRUE(data_->Apply(pops).ok());
  SetFreeUnits(15);
  SpaceReclaimer reclaimer(
      {.clock = &time_, .loop = &loop_, .data = data_.get(), .log = log_.get(), .space = &space_});
  time_.RunFor(2 * SpaceReclaimer::kPollInterval);
  EXPECT_LT(held(), before - (7 * kUnit));
  EXPECT_EQ(data_->Sample(kReplica, {}).value().keys, 99 * kPopped);
  reclaimer.Stop();
}

TEST_F(DiskSpaceTest, ABacklogMovesDownInLittleRoomAndNoFileSpansAQueue) {
  compactions_->on_begin = [] {};
  rocksdb::DB* const db = data_->rocks();
  ASSERT_TRUE(db->SetOptions({{"disable_auto_compactions", "true"}}).ok());
  SetFreeUnits(10);
  const std::string value(kUnit / 8, 'v');
  for (int job = 100; job < 292;) {
    ApplyBatch batch;
    batch.PutValue(kReplica, "0", {.version = Version::Make(1, 1), .value = "header"});
    for (const int end = job + 8; job < end; ++job) {
      batch.PutValue(kReplica, std::to_string(job),
                     {.version = Version::Make(1, 1), .value = value});
    }
    ASSERT_TRUE(data_->Apply(batch).ok());
    ASSERT_TRUE(data_->Flush().ok());
  }
  SetFreeUnits(10);
  ShrinkFirstLevels(db, kUnit, /*stopped=*/false);
  EXPECT_LE(BytesInFirstLevels(db), 3 * kUnit);
  std::vector<rocksdb::LiveFileMetaData> files;
  db->GetLiveFilesMetaData(&files);
  for (const rocksdb::LiveFileMetaData& file : files) {
    EXPECT_TRUE(file.level == 0 || file.smallestkey > DataKey(kReplica, "100") ||
                file.largestkey < DataKey(kReplica, "200"));
  }
}

// A queue on a full disk, whose first pops the reclaimer has just freed. The parameter says whether
// it is in a Redis keyspace.
class DrainingQueueTest : public DiskSpaceTest, public testing::WithParamInterface<bool> {
 protected:
  void SetUp() override {
    compactions_->on_begin = [] {};
    const std::string value(kUnit / 16, 'v');
    ApplyBatch batch;
    for (int job = 100; job < 600; ++job) {
      batch.PutValue(kReplica, std::to_string(job),
                     {.version = Version::Make(1, 1), .value = value});
    }
    internal::v1::ReplicaMeta meta;
    meta.set_last_effects(GetParam() ? 1 : 0);
    batch.PutMeta(kReplica, meta);
    ASSERT_TRUE(data_->Apply(batch).ok());
    ASSERT_TRUE(space_.Compact(DiskSpace::Store::kData, "", "").ok());
    SetFreeUnits(15);
    Delete(100, 150);
    ASSERT_TRUE(FreesWithin(SpaceReclaimer::kPollInterval));
  }
  void Delete(int from, int to, int step = 1) {
    ApplyBatch batch;
    for (int job = from; job < to; job += step) {
      batch.DeleteValue(kReplica, std::to_string(job));
    }
    ASSERT_TRUE(data_->Apply(batch).ok());
  }
  bool FreesWithin(Duration time) {
    const uint64_t before = data_->ApproximateBytes(kReplica);
    time_.RunFor(time);
    return data_->ApproximateBytes(kReplica) + kUnit < before;
  }

  SpaceReclaimer reclaimer_{
      {.clock = &time_, .loop = &loop_, .data = data_.get(), .log = log_.get(), .space = &space_}};
};

TEST_P(DrainingQueueTest, OnlyRedisPopsShortenTheRest) {
  Delete(150, 200);
  EXPECT_EQ(FreesWithin(SpaceReclaimer::kPollInterval / 2), GetParam());
}

TEST_P(DrainingQueueTest, OnlyRedisPopsPostponeASmallGain) {
  Delete(205, 600, /*step=*/10);
  EXPECT_EQ(FreesWithin(std::chrono::seconds(9)), !GetParam());
  EXPECT_EQ(FreesWithin(std::chrono::seconds(3)), GetParam());
}

INSTANTIATE_TEST_SUITE_P(RedisOrNot, DrainingQueueTest, testing::Bool());

}  // namespace
}  // namespace quorate
