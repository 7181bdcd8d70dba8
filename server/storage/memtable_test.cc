// Method: the same drawn writes and reads go to two RocksDBs. Oracle: the one with RocksDB's own
// skip list.
#include "server/storage/memtable.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include <atomic>
#include <random>
#include <thread>

#include "server/storage/rocks.h"
#include "server/storage/test_folder.h"

namespace quorate {
namespace {

std::unique_ptr<rocksdb::DB> OpenWithMemtable(const std::string& path, bool ours) {
  rocksdb::Options options;
  options.create_if_missing = true;
  options.fail_if_options_file_error = true;  // as newer versions have it
  if (ours) {
    UseBTreeMemtables(&options);
  }
  return OpenRocks(options, path).value();
}

// Few enough to meet again; they differ in length only, in zeros, and at the end of a key's head.
std::string DrawMemtableKey(std::mt19937& random) {
  constexpr std::array<size_t, 7> kSharedBytes = {0, 7, 8, 29, 30, 31, 200};
  std::string key(kSharedBytes[random() % kSharedBytes.size()], 'k');
  for (size_t more = random() % 4; more > 0; --more) {
    key.push_back(std::array<char, 3>{'\0', 'k', '\xff'}[random() % 3]);
  }
  return key;
}

// One store with an open iterator, and the snapshots taken so far.
struct MemtableSubject {
  MemtableSubject(const std::string& path, bool ours) : db(OpenWithMemtable(path, ours)) {}
  ~MemtableSubject() {
    cursor.reset();
    for (const rocksdb::Snapshot* snapshot : snapshots) {
      db->ReleaseSnapshot(snapshot);
    }
  }

  // Returns what it saw.
  std::string Play(std::mt19937& random) {
    const std::string key = DrawMemtableKey(random);
    const uint32_t draw = random() % 1000;
    if (draw < 400) {
      return Write(draw, key, random);
    }
    rocksdb::ReadOptions read;
    if (!snapshots.empty() && random() % 2 == 0) {
      read.snapshot = snapshots[random() % snapshots.size()];
    }
    if (draw < 550) {
      std::string value;
      return db->Get(read, key, &value).ToString() + value;
    }
    if (cursor == nullptr || draw < 570) {
      cursor.reset(db->NewIterator(read));
    }
    Move(draw, key);
    return cursor->Valid() ? cursor->key().ToString() + "=" + cursor->value().ToString()
                           : cursor->status().ToString();
  }

  std::string Write(uint32_t draw, const std::string& key, std::mt19937& random) {
    rocksdb::WriteBatch batch;
    if (draw < 10) {
      snapshots.push_back(db->GetSnapshot());
    } else if (draw < 12) {
      batch.DeleteRange(key, key + "\xff");
    } else if (draw < 80) {
      batch.Delete(key);
    } else {
      // More than RocksDB steps over before it seeks.
      for (int times = draw < 100 ? 20 : 1; times > 0; --times) {
        batch.Put(key, std::to_string(random()));
      }
    }
    return db->Write({}, &batch).ToString();
  }

  void Move(uint32_t draw, const std::string& key) const {
    if (draw < 580) {
      draw % 2 == 0 ? cursor->SeekToFirst() : cursor->SeekToLast();
    } else if (draw < 640 || !cursor->Valid()) {
      draw % 2 == 0 ? cursor->Seek(key) : cursor->SeekForPrev(key);
    } else {
      for (uint32_t steps = draw % 7 == 0 ? 40 : 1; steps > 0 && cursor->Valid(); --steps) {
        draw % 2 == 0 ? cursor->Next() : cursor->Prev();
      }
    }
  }

  std::unique_ptr<rocksdb::DB> db;
  std::vector<const rocksdb::Snapshot*> snapshots;
  std::unique_ptr<rocksdb::Iterator> cursor;
};

TEST(MemtableTest, ShowsWhatTheSkipListShows) {
  const TestFolder folder;
  for (uint32_t seed = 1; seed <= 4; ++seed) {
    std::mt19937 for_ours(seed);
    std::mt19937 for_theirs(seed);
    // The second life replays the first one's log.
    for (int life = 0; life < 2; ++life) {
      MemtableSubject ours(folder.Sub(fmt::format("ours{}", seed)), true);
      MemtableSubject theirs(folder.Sub(fmt::format("theirs{}", seed)), false);
      for (int step = 0; step < 6000; ++step) {
        ASSERT_EQ(ours.Play(for_ours), theirs.Play(for_theirs))
            << "seed " << seed << ", life " << life << ", step " << step;
        if (step == 4000) {
          ASSERT_TRUE(ours.db->Flush({}).ok());
        }
      }
    }
  }
}

TEST(MemtableTest, CountsTheEntriesOfARange) {
  const TestFolder folder;
  const auto db = OpenWithMemtable(folder.Sub("db"), true);
  for (int i = 0; i < 300; ++i) {
    ASSERT_TRUE(db->Put({}, fmt::format("{:03}", i % 100), "value").ok());
  }
  const auto entries = [&](const std::string& begin, const std::string& end) {
    uint64_t count = 0;
    uint64_t bytes = 0;
    db->GetApproximateMemTableStats({begin, end}, &count, &bytes);
    return count;
  };
  EXPECT_EQ(entries("010", "060"), 150U);
  EXPECT_EQ(entries("095", "2"), 15U);
  EXPECT_EQ(entries("1", "2"), 0U);
}

TEST(MemtableTest, CountsTheTreeTowardsTheWriteBuffer) {
  const TestFolder folder;
  const auto bytes_with = [&](int keys) {
    const auto db = OpenWithMemtable(folder.Sub(std::to_string(keys)), true);
    rocksdb::WriteBatch batch;
    for (int i = 0; i < 100'000; ++i) {
      batch.Put(fmt::format("{:06}", i % keys), "");
    }
    uint64_t bytes = 0;
    EXPECT_TRUE(db->Write({}, &batch).ok() &&
                db->GetIntProperty("rocksdb.cur-size-active-mem-table", &bytes));
    return bytes;
  };
  // Histories lie in RocksDB's arena, and are under half of that.
  EXPECT_GT(bytes_with(100'000), bytes_with(1) + 100'000 * 80);
}

TEST(MemtableTest, BothStoresUseIt) {
  EXPECT_STREQ(LogRocksOptions({}).memtable_factory->Name(), "quorate.BTreeMemtable");
  EXPECT_STREQ(DataRocksOptions({}, nullptr).memtable_factory->Name(), "quorate.BTreeMemtable");
}

// Each batch adds a key and counts the keys in another, so a reader can tell what it must see.
void ExpectCountedKeys(rocksdb::DB* db, bool backwards) {
  rocksdb::ReadOptions read;
  read.snapshot = db->GetSnapshot();
  std::string counted = "0";
  const bool any = db->Get(read, "count", &counted).ok();
  int keys = 0;
  const std::unique_ptr<rocksdb::Iterator> at(db->NewIterator(read));
  for (backwards ? at->SeekToLast() : at->SeekToFirst(); at->Valid();
       backwards ? at->Prev() : at->Next()) {
    ++keys;
  }
  EXPECT_EQ(keys, any ? std::stoi(counted) + 1 : 0);
  db->ReleaseSnapshot(read.snapshot);
}

TEST(MemtableTest, ReadersSeeWholeBatchesWhileTheTreeGrows) {
  const TestFolder folder;
  const auto db = OpenWithMemtable(folder.Sub("db"), true);
  rocksdb::WriteOptions unlogged;  // the thread sanitizer does not see how writers share a log
  unlogged.disableWAL = true;
  std::atomic<bool> written{false};
  const auto read = [&](bool backwards) {
    do {
      ExpectCountedKeys(db.get(), backwards);
    } while (!written && !testing::Test::HasFailure());
  };
  std::thread forward(read, false);
  std::thread back(read, true);
  // Takes turns with the writer below, at keys that no reader counts, and has memtables replaced.
  std::thread deleter([&] {
    for (int i = 0; i < 20'000; ++i) {
      EXPECT_TRUE(db->Delete(unlogged, fmt::format("{}-", i)).ok());
      EXPECT_TRUE(i % 4000 != 0 || db->Flush({}).ok());
    }
  });
  for (uint32_t keys = 1; keys <= 20'000; ++keys) {
    rocksdb::WriteBatch batch;
    batch.Put(fmt::format("{:08x}", keys * 2654435761U), "");
    batch.Put("count", std::to_string(keys));
    EXPECT_TRUE(db->Write(unlogged, &batch).ok());
  }
  deleter.join();
  written = true;
  forward.join();
  back.join();
}

// Two writers have a prefix each and two share one. All add trees as they go.
TEST(MemtableTest, ConcurrentWritersLoseNothing) {
  const TestFolder folder;
  const auto db = OpenWithMemtable(folder.Sub("db"), true);
  ASSERT_TRUE(db->GetDBOptions().allow_concurrent_memtable_write);
  rocksdb::WriteOptions unlogged;
  unlogged.disableWAL = true;
  constexpr int kBatches = 1000;
  constexpr int kKeysInBatch = 20;
  std::vector<std::jthread> writers;
  writers.reserve(4);
  for (int writer = 0; writer < 4; ++writer) {
    writers.emplace_back([&, writer] {
      for (int number = 0; number < kBatches; ++number) {
        rocksdb::WriteBatch batch;
        for (int key = 0; key < kKeysInBatch; ++key) {
          batch.Put(fmt::format("{}{:07}{}/{}/{}", writer % 3, number / 4, key, number, writer),
                    "");
        }
        EXPECT_TRUE(db->Write(unlogged, &batch).ok());
      }
    });
  }
  writers.clear();
  int keys = 0;
  const std::unique_ptr<rocksdb::Iterator> at(db->NewIterator({}));
  std::string value;
  for (at->SeekToFirst(); at->Valid(); at->Next()) {
    keys += db->Get({}, at->key(), &value).ok() ? 1 : 0;
  }
  EXPECT_EQ(keys, 4 * kBatches * kKeysInBatch);
}

}  // namespace
}  // namespace quorate
