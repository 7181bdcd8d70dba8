// How much the data store reads from its files, in bytes that RocksDB counts.
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/iostats_context.h>

#include <memory>
#include <string>

#include "server/storage/data_store.h"
#include "server/storage/test_folder.h"

namespace quorate {
namespace {

// A store whose records lie below level 0, opened again: nothing of them is in memory.
class DataReadsTest : public testing::Test {
 protected:
  static constexpr ReplicaId kRead{7};

  [[nodiscard]] std::string KeyNumber(int i) const { return fmt::format("{}{:05}", prefix_, i); }
  void Fill(int keys, size_t cache_bytes) {
    const StoreOptions options{.path = folder_.Sub("data"), .cache_bytes = cache_bytes};
    store_ = DataStore::Open(options).value();
    const std::string value(400, 'v');
    ApplyBatch puts;
    for (int i = 0; i < keys; ++i) {
      puts.PutValue(kRead, KeyNumber(i), {.version = Version::Make(1, 1), .value = value});
    }
    ASSERT_TRUE(store_->Apply(puts).ok() && store_->Flush().ok());
    ASSERT_TRUE(store_->rocks()->CompactRange({}, nullptr, nullptr).ok());
    store_.reset();
    store_ = DataStore::Open(options).value();
    rocksdb::get_iostats_context()->Reset();
  }
  static uint64_t BytesRead() { return rocksdb::get_iostats_context()->bytes_read; }

  const TestFolder folder_;
  std::string prefix_ = "k";
  std::unique_ptr<DataStore> store_;
};

// A cache that holds nothing stands for data whose indexes have outgrown it.
TEST_F(DataReadsTest, AGetReadsAFewBlocksHoweverLargeTheIndex) {
  Fill(/*keys=*/50'000, /*cache_bytes=*/1);
  for (int i = 0; i < 100; ++i) {
    EXPECT_TRUE(store_->Get(kRead, KeyNumber(i * 500)).value().has_value());
  }
  EXPECT_GT(BytesRead(), 0u);
  EXPECT_LT(BytesRead() / 100, 16u << 10);
}

TEST_F(DataReadsTest, WhoMustNotWaitReadsNoPieceOfAnIndex) {
  Fill(/*keys=*/50'000, /*cache_bytes=*/8 << 20);
  const std::string key = KeyNumber(25'000);
  EXPECT_TRUE(absl::IsUnavailable(store_->GetFromMemory(kRead, key).status()));
  EXPECT_EQ(BytesRead(), 0u);

  EXPECT_TRUE(store_->Get(kRead, key).value().has_value());
  EXPECT_TRUE(store_->GetFromMemory(kRead, key).value().has_value());
}

TEST_F(DataReadsTest, AnEmptiedBlockCacheFillsAgain) {
  Fill(/*keys=*/1'000, /*cache_bytes=*/8 << 20);
  const std::string key = KeyNumber(500);
  for (int round = 0; round < 2; ++round) {
    EXPECT_TRUE(store_->Get(kRead, key).value().has_value());
    EXPECT_TRUE(store_->GetFromMemory(kRead, key).ok());
    store_->EmptyBlockCache();
    EXPECT_TRUE(absl::IsUnavailable(store_->GetFromMemory(kRead, key).status()));
  }
}

// Keys that differ only at their end make indexes as large as the records.
TEST_F(DataReadsTest, LongKeysHoldNoMemoryBeyondTheCache) {
  prefix_.assign(4000, 'k');
  Fill(/*keys=*/2'000, /*cache_bytes=*/1);
  EXPECT_TRUE(store_->Get(kRead, KeyNumber(1'000)).value().has_value());
  uint64_t held = 0;
  ASSERT_TRUE(store_->rocks()->GetIntProperty("rocksdb.block-cache-pinned-usage", &held));
  EXPECT_LT(held, 64u << 10);
}

}  // namespace
}  // namespace quorate
