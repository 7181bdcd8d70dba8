#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <set>

#include "server/storage/data_store.h"
#include "server/storage/test_folder.h"

namespace quorate {
namespace {

struct OrderBounds {
  std::string begin;
  std::string end;
};

std::vector<std::string> KeysOfAllPages(const DataStore& store, ReplicaId replica,
                                        OrderBounds bounds, KeyOrder order, int* early_ends) {
  std::vector<std::string> keys;
  for (int pages = 0; pages < 10'000; ++pages) {
    const DataPage page = store
                              .ReadPage(store.Snapshot(), replica,
                                        {.begin = bounds.begin,
                                         .end = bounds.end,
                                         .limit = 7,
                                         .bytes_max = 1 << 20,
                                         .is_time_up = [] { return true; },
                                         .order = order})
                              .value();
    for (const DataPage::Entry& entry : page.entries) {
      keys.push_back(entry.key);
    }
    if (!page.more) {
      break;
    }
    *early_ends += page.through.empty() ? 0 : 1;
    order.ResumeAfterKey(page.through.empty() ? keys.back() : page.through, &bounds);
  }
  return keys;
}

// Runs of deleted keys are longer than a page passes over at once, and neighbours hold the same
// keys.
TEST(DataStoreOrderTest, PagesInReverseHaveTheKeysOfThoseInOrder) {
  const TestFolder folder;
  const auto store = DataStore::Open({.path = folder.Sub("data")}).value();
  const ReplicaId replica(7);
  std::mt19937 random(1);
  std::set<std::string> left;
  ApplyBatch puts;
  ApplyBatch deletes;
  for (int i = 0; i < 20'000; ++i) {
    const std::string key = fmt::format("k{:05}", i);
    for (const ReplicaId each : {ReplicaId(6), replica, ReplicaId(8)}) {
      puts.PutValue(each, key, {.version = Version::Make(1, 1), .value = "v"});
    }
    if (i % 5000 < 4900 && random() % 2000 != 0) {
      deletes.DeleteValue(replica, key);
    } else {
      left.insert(key);
    }
  }
  ASSERT_TRUE(store->Apply(puts).ok() && store->Flush().ok() && store->Apply(deletes).ok());
  int early_ends = 0;
  for (const OrderBounds& bounds :
       {OrderBounds{"", ""}, OrderBounds{"k04950", "k14950"}, OrderBounds{"k1", "k1"}}) {
    std::vector<std::string> expected(
        left.lower_bound(bounds.begin),
        bounds.end.empty() ? left.end() : left.lower_bound(bounds.end));
    int ignored = 0;
    EXPECT_EQ(KeysOfAllPages(*store, replica, bounds, {}, &ignored), expected);
    std::reverse(expected.begin(), expected.end());
    EXPECT_EQ(KeysOfAllPages(*store, replica, bounds, {.reverse = true}, &early_ends), expected);
  }
  EXPECT_GT(early_ends, 0);
}

}  // namespace
}  // namespace quorate
