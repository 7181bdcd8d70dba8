#include "server/maintenance/file_eraser.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <utility>

#include "common/testing/manual_loops.h"
#include "server/replication/permanent_replica.h"
#include "server/storage/data_store.h"
#include "server/storage/disk_space.h"
#include "server/storage/key_format.h"
#include "server/storage/log_store.h"
#include "server/storage/test_folder.h"

namespace quorate {
namespace {

// Keyspace 1 has replica 7 and group 7. Keyspace 2 has replica 20 and group 20.
class FileEraserTest : public testing::Test {
 protected:
  static constexpr uint64_t kPurged = 7;
  static constexpr uint64_t kOther = 20;

  FileEraserTest() {
    space_.Start(log_->rocks(), data_->rocks());
    Publish(/*is_purged=*/false);
    Restart();
  }

  // Compression would hide what the tests search for.
  [[nodiscard]] StoreOptions Plain(const std::string& name) const {
    return {.path = folder_.Sub(name), .adjust = [](rocksdb::Options& options) {
              options.compression = rocksdb::kNoCompression;
              options.bottommost_compression = rocksdb::kNoCompression;
              options.blob_compression_type = rocksdb::kNoCompression;
            }};
  }
  void Restart() {
    eraser_.emplace(FileEraser::Parts{.clock = &time_,
                                      .loop = &loop_,
                                      .view = &view_,
                                      .data = data_.get(),
                                      .log = log_.get(),
                                      .space = &space_,
                                      .metrics = &metrics_,
                                      .log_age_max = std::chrono::minutes(10)});
  }
  void Publish(bool is_purged, uint64_t later_purges = 0) {
    internal::v1::ClusterState state;
    state.set_next_keyspace_id(3 + later_purges);
    state.set_next_group_id(kOther + 1);
    for (uint64_t id = is_purged ? 2 : 1; id <= 2; ++id) {
      kv::v1::Keyspace* const keyspace = state.add_keyspaces();
      keyspace->set_keyspace_id(id);
      keyspace->set_name("k" + std::to_string(id));
      kv::v1::PartitionPlacement* const partition = keyspace->add_partitions();
      partition->set_group_id(id == 1 ? kPurged : kOther);
      kv::v1::ReplicaRef* const replica = partition->add_replicas();
      replica->set_incarnation(partition->group_id());
      replica->set_node_id(1);
      keyspace->set_decides_for_others(decides_for_others_);
    }
    view_.Set(std::make_shared<const ClusterView>(std::move(state), NodeId(1)));
  }
  void Put(uint64_t replica, const std::string& key, const std::string& value) {
    ApplyBatch batch;
    batch.PutValue(ReplicaId(replica), key, {.version = Version::Make(1, 1), .value = value});
    ASSERT_TRUE(data_->Apply(batch).ok());
  }
  void Append(uint64_t group, uint64_t index, const std::string& payload) {
    if (index == 1) {
      ASSERT_TRUE(log_->OpenGroup(GroupId(group), ReplicaId(group), {}).ok());
    }
    LogAppend append{.group = GroupId(group)};
    raft::Entry& entry = append.entries.emplace_back();
    entry.index = raft::LogIndex(index);
    entry.term = raft::Term(1);
    entry.kind = raft::EntryKind::kCommand;
    entry.payload = std::make_shared<const std::string>(payload);
    ASSERT_TRUE(log_->Append({append}).ok());
  }
  // Leaves secrets in a sorted file of each store, a blob file and the write-ahead log. Each of
  // these files also has something of the other keyspace.
  void Fill() {
    const std::string padding(4096, '.');
    Put(kPurged, "secret-key", "secret-value");
    Put(kOther, "key", "other-value");
    ASSERT_TRUE(data_->rocks()->CompactRange({}, nullptr, nullptr).ok());
    Append(kPurged, 1, "secret-small");
    Append(kPurged, 2, "secret-large" + padding);
    Append(kOther, 1, "other-large" + padding);
    ASSERT_TRUE(log_->rocks()->Flush({}).ok());
    Append(kPurged, 3, "secret-recent");
    Append(kOther, 2, "other-recent");
  }
  void RememberAnswer() {
    decides_for_others_ = true;
    internal::v1::RequestRow row;
    row.set_index(5);
    row.mutable_result()->add_steps()->set_value("secret-value");
    ApplyBatch batch;
    batch.PutRequestRow(ReplicaId(kOther), row);
    Apply(&batch, /*index=*/5, /*requests_from=*/5);
  }
  void EvictAnswer() {
    ApplyBatch batch;
    batch.DeleteRequestRecord(ReplicaId(kOther), 5);
    Apply(&batch, /*index=*/6, /*requests_from=*/0);
  }
  void Apply(ApplyBatch* batch, uint64_t index, uint64_t requests_from) {
    internal::v1::ReplicaMeta meta;
    meta.set_format(1);
    meta.set_applied_index(index);
    meta.set_requests_from(requests_from);
    batch->PutMeta(ReplicaId(kOther), meta);
    ASSERT_TRUE(data_->Apply(*batch).ok());
  }
  void Remove() {
    ASSERT_TRUE(log_->DestroyGroup(GroupId(kPurged)).ok());
    ASSERT_TRUE(data_->DestroyReplica(ReplicaId(kPurged)).ok());
  }
  [[nodiscard]] std::set<std::string> FilesWith(const std::string& text) const {
    for (rocksdb::DB* const db : {data_->rocks(), log_->rocks()}) {
      EXPECT_TRUE(db->PauseBackgroundWork().ok());  // waits for the deletion of old files
      EXPECT_TRUE(db->ContinueBackgroundWork().ok());
    }
    std::set<std::string> files;
    for (const auto& file : std::filesystem::recursive_directory_iterator(folder_.Sub(""))) {
      const std::string path = file.path().string();
      if (!file.is_regular_file()) {
        continue;
      }
      std::ostringstream bytes;
      bytes << std::ifstream(path, std::ios::binary).rdbuf();
      if (bytes.str().contains(text)) {
        files.insert(path);
      }
    }
    return files;
  }
  // Returns how many of the five secrets are in some file.
  [[nodiscard]] int SecretsLeft() const {
    int left = 0;
    for (const char* const kind : {"key", "value", "small", "large", "recent"}) {
      left += FilesWith(std::string("secret-") + kind).empty() ? 0 : 1;
    }
    return left;
  }
  void WaitAMinute() { time_.RunFor(std::chrono::seconds(61)); }
  void WaitForTheRepetition() { time_.RunFor(std::chrono::minutes(21)); }

  bool decides_for_others_ = false;
  TestFolder folder_;
  ManualScheduler time_;
  ManualLoop loop_{&time_};
  PublishedView view_;
  MetricsRegistry metrics_;
  DiskSpace space_{Runtime(), DiskSpace::Options{.folder = folder_.Sub("unknown")}};
  std::unique_ptr<LogStore> log_ = LogStore::Open(Plain("log")).value();
  std::unique_ptr<DataStore> data_ = DataStore::Open(Plain("data")).value();
  std::optional<FileEraser> eraser_;
};

TEST_F(FileEraserTest, WhatWasPurgedLeavesAllFilesWithinAMinuteAndTheRestStays) {
  Fill();
  Publish(/*is_purged=*/true);
  Remove();
  ASSERT_EQ(SecretsLeft(), 5);
  WaitAMinute();
  EXPECT_EQ(SecretsLeft(), 0);
  for (const char* const kept : {"other-value", "other-large", "other-recent"}) {
    EXPECT_FALSE(FilesWith(kept).empty()) << kept;
  }
}

TEST_F(FileEraserTest, AReplicaThatMovedAwayIsErasedOnlyWhenItsKeyspaceIsPurged) {
  Fill();
  Remove();
  WaitAMinute();
  EXPECT_EQ(SecretsLeft(), 5);
  Publish(/*is_purged=*/true);
  WaitAMinute();
  EXPECT_EQ(SecretsLeft(), 0);
}

TEST_F(FileEraserTest, AReplicaThatIsRemovedLateIsErasedEvenAfterARestart) {
  Fill();
  Publish(/*is_purged=*/true);
  WaitAMinute();
  Remove();
  Restart();
  WaitAMinute();
  EXPECT_EQ(SecretsLeft(), 0);
}

TEST_F(FileEraserTest, AnOlderSnapshotOnlyDelaysTheErasure) {
  Fill();
  {
    const DataSnapshot snapshot = data_->Snapshot();
    Publish(/*is_purged=*/true);
    Remove();
    WaitAMinute();
    EXPECT_EQ(metrics_.Sum("quorate_erasure_owed_seconds"), 45);
  }
  WaitAMinute();
  EXPECT_EQ(SecretsLeft(), 0);
  EXPECT_EQ(metrics_.Sum("quorate_erasure_owed_seconds"), 0);
}

TEST_F(FileEraserTest, ForgottenHintsLeaveTheFilesAndTheOthersStay) {
  Put(kFirstPermanentReplica.value(), "secret-key", "secret-value");
  Put(kFirstPermanentReplica.value(), "key", "other-value");
  ASSERT_TRUE(data_->rocks()->CompactRange({}, nullptr, nullptr).ok());
  ApplyBatch forget;
  forget.DeleteValue(kFirstPermanentReplica, "secret-key");
  ASSERT_TRUE(data_->Apply(forget).ok());
  Publish(/*is_purged=*/true);
  ASSERT_EQ(SecretsLeft(), 2);
  WaitAMinute();
  EXPECT_EQ(SecretsLeft(), 0);
  EXPECT_FALSE(FilesWith("other-value").empty());
}

TEST_F(FileEraserTest, WhatAnotherLogHeldLeavesTheFilesOnceThatIsTruncatedEvenAfterARestart) {
  Append(kOther, 1, "secret-small");
  Append(kOther, 2, "other-recent");
  Publish(/*is_purged=*/true);
  WaitAMinute();
  Restart();
  WaitAMinute();
  ASSERT_TRUE(log_->Append({{.group = GroupId(kOther), .drop_to = raft::LogIndex(1)}}).ok());
  ASSERT_EQ(SecretsLeft(), 1);
  WaitForTheRepetition();
  EXPECT_EQ(SecretsLeft(), 0);
}

TEST_F(FileEraserTest, AnAnswerThatAnotherKeyspaceKeptLeavesTheFilesHoweverLateItIsEvicted) {
  RememberAnswer();
  Publish(/*is_purged=*/true);
  WaitAMinute();
  WaitForTheRepetition();
  ASSERT_EQ(SecretsLeft(), 1);
  EXPECT_GT(metrics_.Sum("quorate_erasure_owed_seconds"), 0);
  EvictAnswer();
  WaitAMinute();
  EXPECT_EQ(SecretsLeft(), 0);
  EXPECT_EQ(log_->GetNodeRecord("erased").value(), "1");
}

TEST_F(FileEraserTest, AnEvictedAnswerLeavesTheFilesThoughLaterPurgesPutTheRepetitionOff) {
  RememberAnswer();
  Publish(/*is_purged=*/true);
  WaitAMinute();
  EvictAnswer();
  ASSERT_EQ(SecretsLeft(), 1);
  Publish(/*is_purged=*/true, /*later_purges=*/1);
  WaitAMinute();
  EXPECT_EQ(SecretsLeft(), 0);
}

// A snapshot's files have such deletions, and compactions may keep them longer than the records.
TEST_F(FileEraserTest, AKeyThatOnlyBoundsARangeDeletionLeavesTheFiles) {
  Put(kPurged - 1, "key", "other-value");
  Put(kOther, "key", "other-value");
  rocksdb::DB* const db = data_->rocks();
  rocksdb::CompactRangeOptions to_last_level;
  to_last_level.change_level = true;
  to_last_level.target_level = db->NumberLevels() - 1;
  ASSERT_TRUE(db->CompactRange(to_last_level, nullptr, nullptr).ok());
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  ASSERT_TRUE(db->DeleteRange(options, db->DefaultColumnFamily(), ReplicaBegin(ReplicaId(kPurged)),
                              DataKey(ReplicaId(kPurged), "secret-key"))
                  .ok());
  ASSERT_TRUE(data_->DestroyReplica(ReplicaId(kPurged)).ok());
  Publish(/*is_purged=*/true);
  ASSERT_EQ(SecretsLeft(), 1);
  WaitAMinute();
  EXPECT_EQ(SecretsLeft(), 0);
}

TEST_F(FileEraserTest, AFinishedErasureIsNotRepeatedAfterARestart) {
  Fill();
  Publish(/*is_purged=*/true);
  Remove();
  WaitAMinute();
  WaitForTheRepetition();
  const std::set<std::string> before = FilesWith("other-recent");
  Restart();
  WaitAMinute();
  EXPECT_EQ(FilesWith("other-recent"), before);
}

TEST_F(FileEraserTest, DataFilesWithoutRemovedRecordsAreNotRewritten) {
  Put(kOther, "key", "other-value");
  ASSERT_TRUE(data_->rocks()->CompactRange({}, nullptr, nullptr).ok());
  const std::set<std::string> before = FilesWith("other-value");
  Publish(/*is_purged=*/true);
  WaitAMinute();
  WaitForTheRepetition();
  EXPECT_EQ(log_->GetNodeRecord("erased").value(), "1");
  EXPECT_EQ(FilesWith("other-value"), before);
}

}  // namespace
}  // namespace quorate
