#include "server/storage/space_reclaimer.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include <cstring>
#include <filesystem>
#include <random>

#include "common/testing/manual_loops.h"
#include "server/storage/data_store.h"
#include "server/storage/key_format.h"
#include "server/storage/log_store.h"
#include "server/storage/test_folder.h"

namespace quorate {
namespace {

class SpaceReclaimerTest : public testing::Test {
 protected:
  static constexpr ReplicaId kEmptied{7};
  static constexpr ReplicaId kKept{8};
  static constexpr int kValues = 3000;
  static constexpr size_t kValueBytes = 4096;
  static constexpr uint64_t kAllBytes = kValues * kValueBytes;

  SpaceReclaimerTest() { Start(); }

  void Start() {
    data_.reset();
    data_ = DataStore::Open({.path = folder_.Sub("data")}).value();
    if (!reclaimers_.empty()) {
      reclaimers_.back()->Stop();
    }
    spaces_.push_back(std::make_unique<DiskSpace>(
        Runtime(), DiskSpace::Options{.folder = folder_.Sub("unknown")}));
    spaces_.back()->Start(log_->rocks(), data_->rocks());
    reclaimers_.push_back(
        std::make_unique<SpaceReclaimer>(SpaceReclaimer::Parts{.clock = &time_,
                                                               .loop = &loop_,
                                                               .data = data_.get(),
                                                               .log = log_.get(),
                                                               .space = spaces_.back().get()}));
  }
  std::string Incompressible() {
    std::string bytes(kValueBytes, '\0');
    for (size_t i = 0; i < bytes.size(); i += sizeof(uint64_t)) {
      const uint64_t word = random_();
      std::memcpy(&bytes[i], &word, sizeof(word));
    }
    return bytes;
  }
  void Fill(ReplicaId replica) {
    ApplyBatch batch;
    for (int i = 0; i < kValues; ++i) {
      batch.PutValue(replica, fmt::format("k{:04}", i),
                     {.version = Version::Make(1, 1), .value = Incompressible()});
    }
    internal::v1::ReplicaMeta meta;
    meta.set_applied_index(5);
    batch.PutMeta(replica, meta);
    ASSERT_TRUE(data_->Apply(batch).ok());
  }
  void FillLog(GroupId group, uint64_t entries) {
    ASSERT_TRUE(log_->OpenGroup(group, kKept, {}).ok());
    LogAppend append{.group = group};
    for (uint64_t i = 1; i <= entries; ++i) {
      raft::Entry& entry = append.entries.emplace_back();
      entry.index = raft::LogIndex(i);
      entry.term = raft::Term(1);
      entry.kind = raft::EntryKind::kCommand;
      entry.payload = std::make_shared<const std::string>(Incompressible());
    }
    ASSERT_TRUE(log_->Append({append}).ok());
  }
  // `as_marks`: as quorum keyspaces do.
  void Delete(int values, bool as_marks = false) {
    ASSERT_TRUE(data_->Flush().ok());
    ApplyBatch batch;
    for (int i = 0; i < values; ++i) {
      const std::string key = fmt::format("k{:04}", i);
      as_marks ? batch.PutValue(kEmptied, key, {.version = Version::Make(1, 2), .deleted = true})
               : batch.DeleteValue(kEmptied, key);
    }
    ASSERT_TRUE(data_->Apply(batch).ok());
  }
  [[nodiscard]] uint64_t BytesIn(const std::string& store) const {
    uint64_t bytes = 0;
    for (const auto& file : std::filesystem::directory_iterator(folder_.Sub(store))) {
      std::error_code gone;
      const uint64_t size = file.file_size(gone);
      bytes += gone ? 0 : size;
    }
    return bytes;
  }
  void Look(int times) { time_.RunFor(times * SpaceReclaimer::kFullPollInterval); }

  TestFolder folder_;
  ManualScheduler time_;
  ManualLoop loop_{&time_};
  std::mt19937_64 random_{1};
  std::unique_ptr<LogStore> log_ = LogStore::Open({.path = folder_.Sub("log")}).value();
  std::unique_ptr<DataStore> data_;
  std::vector<std::unique_ptr<DiskSpace>> spaces_;
  std::vector<std::unique_ptr<SpaceReclaimer>> reclaimers_;
};

TEST_F(SpaceReclaimerTest, DeletedValuesLeaveTheDiskAndOthersStay) {
  Fill(kEmptied);
  Fill(kKept);
  const ReplicaChecksum kept = data_->Checksum(data_->Snapshot(), kKept).value();
  Delete(kValues - 10);
  ASSERT_GT(BytesIn("data"), 2 * kAllBytes);
  Look(1);
  EXPECT_LT(BytesIn("data"), kAllBytes + kAllBytes / 10);
  EXPECT_EQ(data_->Checksum(data_->Snapshot(), kKept).value(), kept);
  EXPECT_EQ(data_->Checksum(data_->Snapshot(), kEmptied)->keys, 10U);
}

TEST_F(SpaceReclaimerTest, SoDoValuesBehindMarksAndReplicasThatWereDestroyed) {
  Fill(kEmptied);
  Fill(kKept);
  Delete(kValues, /*as_marks=*/true);
  ASSERT_TRUE(data_->DestroyReplica(kKept).ok());
  Look(1);
  EXPECT_LT(BytesIn("data"), kAllBytes / 10);
}

TEST_F(SpaceReclaimerTest, SoDoValuesThatWereDeletedBeforeARestart) {
  Fill(kEmptied);
  Delete(kValues);
  Start();
  Look(1);
  EXPECT_LT(BytesIn("data"), kAllBytes / 10);
}

TEST_F(SpaceReclaimerTest, SoDoesAReplicaThatWasDestroyedBeforeARestart) {
  Fill(kEmptied);
  Fill(kKept);
  ASSERT_TRUE(data_->Flush().ok());
  ASSERT_TRUE(data_->DestroyReplica(kEmptied).ok());
  Start();
  Look(1);
  EXPECT_LT(BytesIn("data"), kAllBytes + kAllBytes / 10);
}

TEST_F(SpaceReclaimerTest, KeptChangesAreNoGarbage) {
  rocksdb::WriteOptions without_wal;
  without_wal.disableWAL = true;
  for (uint64_t stamp = 1; stamp <= kValues; ++stamp) {
    ASSERT_TRUE(
        data_->rocks()->Put(without_wal, ChangesKey(kEmptied, stamp), Incompressible()).ok());
  }
  ApplyBatch batch;
  batch.PutMeta(kEmptied, {});
  ASSERT_TRUE(data_->Apply(batch).ok());
  Delete(1);
  const uint64_t before = BytesIn("data");
  Look(2);
  EXPECT_EQ(BytesIn("data"), before);
}

TEST_F(SpaceReclaimerTest, ASampleFindsWhatIsLeftOfAQueue) {
  Fill(kEmptied);
  Delete(kValues - 100);
  const SampledSize left = data_->Sample(kEmptied, {.deleted_max = 1000}).value();
  EXPECT_FALSE(left.exact);
  EXPECT_NEAR(static_cast<double>(left.keys), 100, 1);
}

TEST_F(SpaceReclaimerTest, TheTombstonesOfAQueueGoWithinSeconds) {
  for (const bool deletes : {false, true}) {
    ApplyBatch batch;
    for (uint64_t i = 0; i < SpaceReclaimer::kTombstonesMany; ++i) {
      deletes ? batch.DeleteValue(kEmptied, fmt::to_string(i))
              : batch.PutValue(kEmptied, fmt::to_string(i), {.version = Version::Make(1, 1)});
    }
    ASSERT_TRUE(data_->Apply(batch).ok());
  }
  ASSERT_FALSE(data_->Sample(kEmptied, {.deleted_max = 1000})->exact);
  time_.RunFor(2 * SpaceReclaimer::kPollInterval);
  EXPECT_TRUE(data_->Sample(kEmptied, {.deleted_max = 1000})->exact);
}

TEST_F(SpaceReclaimerTest, LittleGainIsNotWorthRewritingAReplica) {
  Fill(kEmptied);
  Delete(kValues / 10);
  const uint64_t before = BytesIn("data");
  Look(10);
  EXPECT_EQ(BytesIn("data"), before);
}

TEST_F(SpaceReclaimerTest, DataThatLiesInMemoryForMinutesIsFlushedSoThatLogsCanBeCut) {
  Fill(kKept);
  Look(1);
  EXPECT_EQ(data_->FlushedIndex(kKept).value(), 0U);
  Look(4);
  EXPECT_GT(BytesIn("data"), kAllBytes);
}

TEST_F(SpaceReclaimerTest, EntriesThatNoLogHasAnyMoreLeaveTheDisk) {
  const GroupId group(3);
  FillLog(group, kValues);
  Look(2);
  ASSERT_GT(BytesIn("log"), kAllBytes);
  ASSERT_TRUE(log_->DestroyGroup(group).ok());
  Look(1);
  EXPECT_LT(BytesIn("log"), kAllBytes / 10);
}

TEST_F(SpaceReclaimerTest, AnIdleGroupKeepsNoBlobFileOfAnotherOnTheDisk) {
  FillLog(GroupId(3), kValues);
  FillLog(GroupId(4), 1);
  ASSERT_TRUE(log_->rocks()->Flush({}).ok());
  EXPECT_LT(log_->RocksProperty("rocksdb.total-sst-files-size"), kAllBytes / 50);
  ASSERT_TRUE(log_->DestroyGroup(GroupId(3)).ok());
  Look(1);
  EXPECT_LT(BytesIn("log"), kAllBytes / 10);
  log_->CloseGroup(GroupId(4));
  EXPECT_EQ(log_->OpenGroup(GroupId(4), kKept, {}).value()->LastIndex(), raft::LogIndex(1));
}

TEST_F(SpaceReclaimerTest, ASampleIsNotMisledBySmallRecordsInMemory) {
  Fill(kKept);
  ASSERT_TRUE(data_->Flush().ok());
  ApplyBatch batch;
  for (int i = 0; i < 10'000; ++i) {
    batch.PutValue(i < 10 ? kKept : kEmptied, std::to_string(i),
                   {.version = Version::Make(1, 1), .value = i < 10 ? Incompressible() : ""});
  }
  ASSERT_TRUE(data_->Apply(batch).ok());
  EXPECT_NEAR(static_cast<double>(data_->Sample(kKept, {.keys_max = 8})->keys), kValues,
              kValues * 0.2);
}

TEST_F(SpaceReclaimerTest, ASampleCountsASmallReplicaAndEstimatesALargeOne) {
  Fill(kKept);
  ASSERT_TRUE(data_->Flush().ok());
  const SampledSize all = data_->Sample(kKept, {}).value();
  EXPECT_TRUE(all.exact);
  EXPECT_EQ(all.bytes, kValues * (5 + kValueBytes));
  const SampledSize part = data_->Sample(kKept, {.bytes_max = 1 << 20}).value();
  EXPECT_FALSE(part.exact);
  EXPECT_NEAR(static_cast<double>(part.keys), kValues, kValues * 0.05);
}

}  // namespace
}  // namespace quorate
