// How much the data store reads from its files, in bytes that RocksDB counts.
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>

#include "server/storage/data_store.h"
#include "server/storage/key_format.h"
#include "server/storage/test_folder.h"

namespace quorate {
namespace {

// A cache that holds nothing stands for data whose indexes have outgrown it.
TEST(DataReadsTest, AGetReadsAFewBlocksHoweverLargeTheIndex) {
  constexpr int kKeys = 50'000;
  constexpr int kGets = 100;
  const TestFolder folder;
  const StoreOptions options{.path = folder.Sub("data"), .cache_bytes = 1};
  auto store = DataStore::Open(options).value();
  const ReplicaId replica(7);
  const std::string value(400, 'v');
  ApplyBatch puts;
  for (int i = 0; i < kKeys; ++i) {
    puts.PutValue(replica, fmt::format("k{:05}", i),
                  {.version = Version::Make(1, 1), .value = value});
  }
  ASSERT_TRUE(store->Apply(puts).ok() && store->Flush().ok());
  // Out of level 0, whose indexes stay in memory.
  ASSERT_TRUE(store->rocks()->CompactRange({}, nullptr, nullptr).ok());
  store.reset();
  store = DataStore::Open(options).value();

  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount);
  rocksdb::get_perf_context()->Reset();
  for (int i = 0; i < kKeys; i += kKeys / kGets) {
    std::string record;  // DataStore::Get would stop the counting
    EXPECT_TRUE(store->rocks()->Get({}, DataKey(replica, fmt::format("k{:05}", i)), &record).ok());
  }
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
  const uint64_t bytes = rocksdb::get_perf_context()->block_read_byte / kGets;
  EXPECT_GT(bytes, 0u);
  EXPECT_LT(bytes, 16u << 10);
}

}  // namespace
}  // namespace quorate
