#include "server/storage/data_store.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include <fstream>

#include "server/storage/faulty_file_system.h"
#include "server/storage/key_format.h"
#include "server/storage/test_folder.h"

namespace quorate {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

constexpr ReplicaId kReplica{7};

class DataStoreTest : public testing::Test {
 protected:
  DataStoreTest() { options_.path = folder_.Sub("data"); }
  void SetUp() override { Open(); }

  void Open() {
    store_.reset();
    auto store = DataStore::Open(options_);
    ASSERT_TRUE(store.ok()) << store.status();
    store_ = *std::move(store);
  }
  void Put(ReplicaId replica, std::string_view key, std::string_view value, uint64_t stamp = 1) {
    ApplyBatch batch;
    batch.PutValue(replica, key, {.version = Version::Make(1, stamp), .value = value});
    ASSERT_TRUE(store_->Apply(batch).ok());
  }
  std::string Value(ReplicaId replica, std::string_view key) {
    const auto stored = store_->Get(replica, key);
    if (!stored.ok()) {
      return std::string(stored.status().ToString());
    }
    return stored->has_value() ? (*stored)->value : "(absent)";
  }
  std::vector<std::string> Page(const DataPageRequest& request, bool* more = nullptr) {
    const auto page = store_->ReadPage(store_->Snapshot(), kReplica, request);
    EXPECT_TRUE(page.ok()) << page.status();
    std::vector<std::string> keys;
    for (const auto& entry : page->entries) {
      keys.push_back(entry.key);
    }
    if (more != nullptr) {
      *more = page->more;
    }
    return keys;
  }
  // Behind the store's back, store closed.
  void Raw(const std::function<void(rocksdb::DB&)>& edit) {
    store_.reset();
    rocksdb::DB* db = nullptr;
    ASSERT_TRUE(rocksdb::DB::Open(rocksdb::Options(), options_.path, &db).ok());
    edit(*db);
    delete db;
  }

  TestFolder folder_;
  StoreOptions options_;
  std::unique_ptr<DataStore> store_;
};

TEST_F(DataStoreTest, ReadsWhatWasApplied) {
  Put(kReplica, "a", "1", 5);
  const auto stored = store_->Get(kReplica, "a");
  ASSERT_TRUE(stored.ok() && stored->has_value());
  EXPECT_EQ((*stored)->version, Version::Make(1, 5));
  EXPECT_EQ((*stored)->value, "1");
  EXPECT_EQ(Value(kReplica, "b"), "(absent)");
  EXPECT_EQ(Value(ReplicaId(8), "a"), "(absent)");
}

TEST_F(DataStoreTest, WhatIsInMemoryIsReadWithoutTheDisk) {
  Put(kReplica, "a", "1");
  EXPECT_EQ((*store_->GetFromMemory(kReplica, "a"))->value, "1");
  Open();  // what was in memory is in a file now, and its block in no cache yet
  EXPECT_TRUE(absl::IsUnavailable(store_->GetFromMemory(kReplica, "a").status()));
  EXPECT_EQ(Value(kReplica, "a"), "1");
  EXPECT_EQ((*store_->GetFromMemory(kReplica, "a"))->value, "1");
}

TEST_F(DataStoreTest, ARecordFoundInMemoryServesItsBatchOnly) {
  Put(kReplica, "a", "1");
  Open();
  ApplyBatch batch;
  const auto value = [&] { return (*store_->GetWithPending(kReplica, "a", batch, 9))->value; };
  EXPECT_FALSE(store_->IsInMemory(kReplica, "a", &batch));
  EXPECT_EQ(store_->Prefetch(kReplica, "a"), 1u);
  EXPECT_TRUE(store_->IsInMemory(kReplica, "a", &batch));
  EXPECT_EQ(value(), "1");
  batch.PutValue(kReplica, "a", {.version = Version::Make(1, 2), .value = "2"});
  EXPECT_EQ(value(), "2");
  ASSERT_TRUE(store_->Apply(batch).ok());
  batch.Clear();
  EXPECT_EQ(value(), "2");
}

TEST_F(DataStoreTest, BatchAppliesValuesMetaAndRowsTogether) {
  ApplyBatch batch;
  EXPECT_TRUE(batch.IsEmpty());
  batch.PutValue(kReplica, "a", {.version = Version::Make(1, 1), .value = "x"});
  batch.DeleteValue(kReplica, "b");
  internal::v1::ReplicaMeta meta;
  meta.set_applied_index(12);
  batch.PutMeta(kReplica, meta);
  internal::v1::RequestRow row;
  row.set_index(12);
  batch.PutRequestRow(kReplica, row);
  EXPECT_GT(batch.ByteSize(), 0u);
  ASSERT_TRUE(store_->Apply(batch).ok());
  EXPECT_EQ(store_->LoadMeta(kReplica).value()->applied_index(), 12u);
  EXPECT_EQ(store_->LoadRequestRows(kReplica).value().size(), 1u);
  EXPECT_FALSE(store_->LoadMeta(ReplicaId(8)).value().has_value());
  batch.Clear();
  EXPECT_TRUE(batch.IsEmpty());
}

TEST_F(DataStoreTest, ARequestRowOutlivesARecordThatItsBatchHasDeleted) {
  ApplyBatch batch;
  internal::v1::RequestRow row;
  row.set_index(12);
  batch.DeleteRequestRecord(kReplica, batch.PutRequestRow(kReplica, row));
  row.set_index(14);
  batch.PutRequestRow(kReplica, row);
  ASSERT_TRUE(store_->Apply(batch).ok());
  const auto rows = store_->LoadRequestRows(kReplica).value();
  ASSERT_EQ(rows.size(), 1u);
  EXPECT_EQ(rows[0].row.index(), 14u);
}

TEST_F(DataStoreTest, RequestRowsOfABatchShareARecord) {
  const auto put = [&](const std::vector<uint64_t>& indexes, size_t answer_bytes = 0) {
    ApplyBatch batch;
    std::vector<uint64_t> records;
    for (const uint64_t index : indexes) {
      internal::v1::RequestRow row;
      row.set_index(index);
      row.mutable_result()->add_steps()->set_value(std::string(answer_bytes, 'x'));
      records.push_back(batch.PutRequestRow(kReplica, row));
    }
    EXPECT_GE(batch.ByteSize(), indexes.size() * answer_bytes) << "its bytes bound a batch";
    EXPECT_TRUE(store_->Apply(batch).ok());
    return records;
  };
  const auto stored = [&](uint64_t from) {
    std::vector<std::pair<uint64_t, uint64_t>> rows;
    const auto loaded = store_->LoadRequestRows(kReplica, from);
    for (const auto& [row, record] : *loaded) {
      rows.emplace_back(row.index(), record);
    }
    return rows;
  };
  EXPECT_THAT(put({2, 3, 300}), ElementsAre(2, 2, 2));
  EXPECT_THAT(put({301, 70000}), ElementsAre(301, 301));
  EXPECT_THAT(put({70001, 70002, 70003}, 9000), ElementsAre(70001, 70001, 70003))
      << "not endlessly";
  using Row = std::pair<uint64_t, uint64_t>;
  EXPECT_THAT(stored(300), ElementsAre(Row(300, 2), Row(301, 301), Row(70000, 301),
                                       Row(70001, 70001), Row(70002, 70001), Row(70003, 70003)));
  ApplyBatch batch;
  batch.DeleteRequestRecord(kReplica, 2);
  ASSERT_TRUE(store_->Apply(batch).ok());
  EXPECT_EQ(stored(0).front(), Row(301, 301));
}

TEST_F(DataStoreTest, VersionSeesThePendingBatch) {
  Put(kReplica, "stored", "x", 5);
  Put(kReplica, "gone", "x", 5);
  ApplyBatch batch;
  batch.PutValue(kReplica, "new", {.version = Version::Make(1, 6), .value = "y"});
  batch.DeleteValue(kReplica, "gone");
  EXPECT_EQ(store_->GetWithPending(kReplica, "stored", batch, 0).value()->version,
            Version::Make(1, 5));
  EXPECT_EQ(store_->GetWithPending(kReplica, "new", batch, 0).value()->version,
            Version::Make(1, 6));
  EXPECT_FALSE(store_->GetWithPending(kReplica, "gone", batch, 0).value().has_value());
  EXPECT_FALSE(store_->GetWithPending(kReplica, "never", batch, 0).value().has_value());
}

TEST_F(DataStoreTest, ClusterStateIsKept) {
  EXPECT_EQ(store_->LoadClusterState(kReplica).value(), "");
  ApplyBatch batch;
  batch.PutClusterState(kReplica, std::string("st\0ate", 6));
  ASSERT_TRUE(store_->Apply(batch).ok());
  EXPECT_EQ(store_->LoadClusterState(kReplica).value(), std::string("st\0ate", 6));
}

TEST_F(DataStoreTest, PagesRespectBoundsLimitAndBytes) {
  for (const char* key : {"a", "b", "c", "d"}) {
    Put(kReplica, key, "12345");
  }
  Put(ReplicaId(6), "z", "x");
  Put(ReplicaId(8), "a", "x");
  bool more = false;
  EXPECT_THAT(Page({.limit = 10, .bytes_max = 1000}, &more), ElementsAre("a", "b", "c", "d"));
  EXPECT_FALSE(more);
  EXPECT_THAT(Page({.begin = "b", .end = "d", .limit = 10, .bytes_max = 1000}, &more),
              ElementsAre("b", "c"));
  EXPECT_FALSE(more);
  EXPECT_THAT(Page({.limit = 3, .bytes_max = 1000}, &more), ElementsAre("a", "b", "c"));
  EXPECT_TRUE(more);
  EXPECT_THAT(Page({.limit = 10, .bytes_max = 12}, &more), ElementsAre("a", "b"));
  EXPECT_TRUE(more);
  EXPECT_THAT(Page({.limit = 10, .bytes_max = 12, .keys_only = true}, &more),
              ElementsAre("a", "b", "c", "d"));
  EXPECT_THAT(Page({.limit = 0, .bytes_max = 0}, &more), ElementsAre("a"));
  EXPECT_TRUE(more);
  EXPECT_THAT(Page({.begin = "d", .end = "b", .limit = 9, .bytes_max = 99}, &more), ElementsAre());
}

TEST_F(DataStoreTest, APageWithoutValuesReadsNoMoreThanItsShareOfThem) {
  for (const char* key : {"a", "b", "c", "d"}) {
    Put(kReplica, key, std::string(9 << 20, 'x'));
  }
  bool more = false;
  EXPECT_THAT(Page({.limit = 10, .bytes_max = 1000, .keys_only = true}, &more),
              ElementsAre("a", "b"));
  EXPECT_TRUE(more);
}

// Whoever looks for the first key behind many deletions asks for one entry, and would otherwise get
// one tombstone at a time.
TEST_F(DataStoreTest, MarksOfDeletionsCountByWhatTheyHoldAndNotForTheLimit) {
  constexpr size_t kMarks = 1000;
  ApplyBatch batch;
  for (size_t i = 0; i < kMarks; ++i) {
    batch.PutValue(kReplica, fmt::format("a{:04}", i),
                   {.version = Version::Make(1, 1), .deleted = true});
  }
  ASSERT_TRUE(store_->Apply(batch).ok());
  for (const char* key : {"b", "c"}) {
    Put(kReplica, key, "12345");
  }
  bool more = false;
  EXPECT_EQ(Page({.limit = 1, .bytes_max = 1 << 20}, &more).size(), kMarks + 1);
  EXPECT_TRUE(more);
  const size_t few = Page({.limit = 1, .bytes_max = 1}, &more).size();
  EXPECT_GT(few, 50U) << "also where the page is to be small";
  EXPECT_LT(few, 200U) << "marks are held in memory too";
  EXPECT_TRUE(more);
}

TEST_F(DataStoreTest, SnapshotDoesNotSeeLaterWrites) {
  Put(kReplica, "a", "old");
  const DataSnapshot snapshot = store_->Snapshot();
  Put(kReplica, "a", "new");
  Put(kReplica, "b", "new");
  const auto page = store_->ReadPage(snapshot, kReplica, {.limit = 10, .bytes_max = 100});
  ASSERT_EQ(page->entries.size(), 1u);
  EXPECT_EQ(page->entries[0].stored.value, "old");
}

TEST_F(DataStoreTest, ChecksumIsThatOfTheContent) {
  const ReplicaId other(9);
  const auto sum = [this](ReplicaId replica) {
    return store_->Checksum(store_->Snapshot(), replica).value();
  };
  EXPECT_EQ(sum(kReplica), sum(other));
  Put(kReplica, "a", "1");
  Put(kReplica, "b", "2");
  Put(other, "b", "2");
  EXPECT_NE(sum(kReplica), sum(other));
  Put(other, "a", "1");
  EXPECT_EQ(sum(kReplica), sum(other));
  EXPECT_EQ(sum(other).keys, 2u);
  Put(other, "a", "1", /*stamp=*/2);
  EXPECT_NE(sum(kReplica).hash, sum(other).hash);
}

TEST_F(DataStoreTest, DestroyedReplicaIsGoneAndOthersStay) {
  for (const uint64_t id : {6, 7, 8}) {
    Put(ReplicaId(id), "a", "x");
  }
  EXPECT_THAT(store_->ListReplicas().value(),
              ElementsAre(ReplicaId(6), ReplicaId(7), ReplicaId(8)));
  ASSERT_TRUE(store_->DestroyReplica(kReplica).ok());
  ASSERT_TRUE(store_->DestroyReplica(kReplica).ok());
  EXPECT_THAT(store_->ListReplicas().value(), ElementsAre(ReplicaId(6), ReplicaId(8)));
  EXPECT_EQ(Value(kReplica, "a"), "(absent)");
  EXPECT_EQ(Value(ReplicaId(8), "a"), "x");
}

TEST_F(DataStoreTest, CleanCloseKeepsEverything) {
  Put(kReplica, "a", "x");
  Open();
  EXPECT_EQ(Value(kReplica, "a"), "x");
  EXPECT_GT(store_->RocksProperty("rocksdb.total-sst-files-size"), 0u);
}

// The promise behind applying without a write-ahead log: after a crash the data and the applied
// index are those of one moment.
TEST_F(DataStoreTest, CrashKeepsAPrefixWithItsAppliedIndex) {
  store_.reset();
  auto faulty = std::make_shared<FaultyFileSystem>();
  const auto env = rocksdb::NewCompositeEnv(faulty);
  options_.path = folder_.Sub("crash");
  options_.env = env.get();
  Open();
  const auto put = [this](uint64_t index) {
    ApplyBatch batch;
    batch.PutValue(kReplica, "k", {.version = Version::Make(1, index), .value = "v"});
    internal::v1::ReplicaMeta meta;
    meta.set_applied_index(index);
    batch.PutMeta(kReplica, meta);
    ASSERT_TRUE(store_->Apply(batch).ok());
  };
  for (uint64_t index = 1; index <= 10; ++index) {
    put(index);
  }
  ASSERT_TRUE(store_->Flush().ok());
  for (uint64_t index = 11; index <= 20; ++index) {
    put(index);
  }
  faulty->CutPower();
  store_.reset();
  options_.env = nullptr;
  Open();
  EXPECT_EQ(store_->LoadMeta(kReplica).value()->applied_index(), 10u);
  EXPECT_EQ(store_->Get(kReplica, "k").value()->version, Version::Make(1, 10));
}

TEST_F(DataStoreTest, second_process_refused) {
  const auto second = DataStore::Open(options_);
  EXPECT_EQ(second.status().code(), absl::StatusCode::kAborted);
  EXPECT_THAT(second.status().ToString(), HasSubstr("in use by another process"));
  EXPECT_THAT(second.status().ToString(), HasSubstr(options_.path));
}

TEST_F(DataStoreTest, NewerFormatIsRefusedByName) {
  Raw([](rocksdb::DB& db) {
    db.Put({}, RecordKey(kStoreRecords, RecordKind::kMeta, "format"), "data 3");
  });
  const auto store = DataStore::Open(options_);
  EXPECT_EQ(store.status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(store.status().ToString(), HasSubstr("format 3"));
}

TEST_F(DataStoreTest, ForeignFolderIsRefused) {
  Raw([](rocksdb::DB& db) {
    db.Delete({}, RecordKey(kStoreRecords, RecordKind::kMeta, "format"));
    db.Put({}, "something", "else");
  });
  EXPECT_EQ(DataStore::Open(options_).status().code(), absl::StatusCode::kDataLoss);
}

TEST_F(DataStoreTest, MissingCurrentFileIsDamageAndNotANewStore) {
  Put(kReplica, "a", "x");
  store_.reset();
  std::filesystem::remove(options_.path + "/CURRENT");
  EXPECT_EQ(DataStore::Open(options_).status().code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(DataStore::Open(options_).status().code(), absl::StatusCode::kDataLoss);
}

TEST_F(DataStoreTest, UnwritableFolderIsUnavailable) {
  options_.path = "/proc/quorate-cannot-be-made";
  const auto store = DataStore::Open(options_);
  EXPECT_FALSE(store.ok());
  EXPECT_NE(store.status().code(), absl::StatusCode::kAborted);
}

// Oracle: pages that go on from where the one before looked show each key once, whatever is written
// meanwhile, and none of them reads on for ever behind what was deleted.
TEST_F(DataStoreTest, APageEndsEarlyBehindDeletedKeysAndSaysWhere) {
  constexpr int kDeleted = 10000;
  const auto key_of = [](int i) { return fmt::format("k{:05}", i); };
  ApplyBatch batch;
  for (int i = 0; i < kDeleted; ++i) {
    batch.PutValue(kReplica, key_of(i), {.version = Version::Make(1, 1), .value = "x"});
  }
  ASSERT_TRUE(store_->Apply(batch).ok());
  batch.Clear();
  for (int i = 0; i < kDeleted; ++i) {
    batch.DeleteValue(kReplica, key_of(i));
  }
  ASSERT_TRUE(store_->Apply(batch).ok());
  Put(kReplica, "a", "x");
  Put(kReplica, key_of(7000), "x");
  Put(kReplica, "z", "x");

  std::vector<std::string> keys;
  std::string begin;
  int pages = 0;
  for (bool more = true; more; ++pages) {
    const DataSnapshot snapshot = store_->Snapshot();
    Put(kReplica, "a", "newer");           // seen already
    Put(kReplica, key_of(6000), "newer");  // deleted in the snapshot
    const auto page = store_->ReadPage(
        snapshot, kReplica,
        {.begin = begin, .limit = 1, .bytes_max = 1000, .is_time_up = [] { return true; }});
    ASSERT_TRUE(page.ok()) << page.status();
    for (const auto& entry : page->entries) {
      keys.push_back(entry.key);
    }
    more = page->more;
    ASSERT_TRUE(!more || !page->through.empty() || !page->entries.empty());
    begin = (page->through.empty() && more ? page->entries.back().key : page->through) + '\0';
  }
  EXPECT_THAT(keys, ElementsAre("a", key_of(6000), key_of(7000), "z"));
  EXPECT_GE(pages, 5);
  EXPECT_THAT(Page({.begin = "b", .limit = 1, .bytes_max = 1000}), ElementsAre(key_of(6000)))
      << "to who did not allow it an empty page is the end";
}

// Method: a key that was overwritten behind the snapshot, after so many deleted ones that for one
// of their numbers a look at the time falls between its two versions. Oracle: the older one is
// shown.
TEST_F(DataStoreTest, APageThatEndsEarlyPassesOverNoKeyThatWasOverwritten) {
  constexpr int kDeletedAtOnce = 2048;  // each left two records
  for (int deleted = kDeletedAtOnce / 2 - 3; deleted < kDeletedAtOnce / 2 + 3; ++deleted) {
    const std::string prefix = fmt::format("{:04}-", deleted);
    ApplyBatch batch;
    for (int i = 0; i < deleted; ++i) {
      const std::string key = fmt::format("{}{:04}", prefix, i);
      batch.PutValue(kReplica, key, {.version = Version::Make(1, 1), .value = "x"});
      batch.DeleteValue(kReplica, key);
    }
    ASSERT_TRUE(store_->Apply(batch).ok());
    Put(kReplica, prefix + "z", "old");
    const DataSnapshot snapshot = store_->Snapshot();
    Put(kReplica, prefix + "z", "new");
    const std::string end = prefix + "zz";
    DataPageRequest request{
        .begin = prefix, .end = end, .limit = 1, .bytes_max = 100, .is_time_up = [] {
          return true;
        }};
    auto page = store_->ReadPage(snapshot, kReplica, request);
    ASSERT_TRUE(page.ok()) << page.status();
    if (page->entries.empty()) {
      const std::string begin = page->through + '\0';
      request.begin = begin;
      page = store_->ReadPage(snapshot, kReplica, request);
      ASSERT_TRUE(page.ok()) << page.status();
    }
    ASSERT_EQ(page->entries.size(), 1U) << deleted;
    EXPECT_EQ(page->entries[0].stored.value, "old");
  }
}

TEST_F(DataStoreTest, checksum_before_serving) {
  Put(kReplica, "a", "x");
  Raw([](rocksdb::DB& db) {
    const std::string key = RecordKey(kReplica, RecordKind::kData, "a");
    std::string bytes;
    ASSERT_TRUE(db.Get({}, key, &bytes).ok());
    bytes[bytes.size() - 5] ^= 1;
    db.Put({}, key, bytes);
  });
  Open();
  EXPECT_EQ(store_->Get(kReplica, "a").status().code(), absl::StatusCode::kDataLoss);
  EXPECT_THAT(Value(kReplica, "a"), HasSubstr("replica 7, key 0x61"));
  const DataSnapshot snapshot = store_->Snapshot();
  EXPECT_EQ(store_->Checksum(snapshot, kReplica).status().code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(store_->ReadPage(snapshot, kReplica, {.limit = 1}).status().code(),
            absl::StatusCode::kDataLoss);
}

TEST_F(DataStoreTest, DamagedFileIsNeverServed) {
  Put(kReplica, "a", std::string(5000, 'x'));
  store_.reset();
  for (const auto& file : std::filesystem::directory_iterator(options_.path)) {
    if (file.path().extension() != ".sst" || file.file_size() < 1000) {
      continue;
    }
    std::fstream stream(file.path(), std::ios::in | std::ios::out | std::ios::binary);
    stream.seekp(20);
    stream.write("????", 4);
  }
  const auto store = DataStore::Open(options_);
  if (store.ok()) {
    EXPECT_EQ((*store)->Get(kReplica, "a").status().code(), absl::StatusCode::kDataLoss);
  } else {
    EXPECT_EQ(store.status().code(), absl::StatusCode::kDataLoss);
  }
}

}  // namespace
}  // namespace quorate
