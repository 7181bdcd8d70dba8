#include "server/storage/memtable_index.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <new>
#include <string>
#include <thread>
#include <vector>

namespace quorate {
namespace {

class MemtableIndexTest : public testing::Test {
 protected:
  bool Insert(std::string_view key, uint8_t sequence, char type = 1) {
    auto* const entry = new (Allocate()) MemtableEntry;
    auto* const bytes = reinterpret_cast<char*>(entry + 1);
    bytes[0] = static_cast<char>(key.size() + 8);
    bytes[1 + key.copy(bytes + 1, key.size())] = type;
    bytes[2 + key.size()] = static_cast<char>(sequence);
    return index_.Insert(entry, [this] { return Allocate(); });
  }
  void* Allocate() {
    const MutexLock lock(&mutex_);
    return memory_.emplace_back().data();
  }

  static std::vector<uint64_t> TagsFrom(const MemtableEntry* entry,
                                        std::atomic<MemtableEntry*> MemtableEntry::* link) {
    std::vector<uint64_t> tags;
    for (; entry != nullptr; entry = entry->*link) {
      tags.push_back(entry->place().tag >> 8);
    }
    return tags;
  }

  Mutex mutex_;
  std::deque<std::array<uint64_t, 8>> memory_;
  MemtableIndex index_;
};

// RocksDB's writes come in order; what it replays from a damaged log need not.
TEST_F(MemtableIndexTest, OrdersEntriesThatComeOutOfOrderAndRefusesRepeats) {
  for (const uint8_t tag : {5, 9, 7, 1, 8}) {
    EXPECT_TRUE(Insert("key", tag));
  }
  for (const uint8_t tag : {1, 7, 9}) {
    EXPECT_FALSE(Insert("key", tag));
    EXPECT_FALSE(Insert("key", tag, /*type=*/0));
    EXPECT_FALSE(Insert("key", tag, /*type=*/7));
  }
  const KeyHistory& history = *index_.Find("key");
  EXPECT_THAT(TagsFrom(history.newest, &MemtableEntry::older), testing::ElementsAre(9, 8, 7, 5, 1));
  EXPECT_THAT(TagsFrom(history.oldest, &MemtableEntry::newer), testing::ElementsAre(1, 5, 7, 8, 9));
  EXPECT_EQ(history.entries, 5U);
}

TEST_F(MemtableIndexTest, PassesOverAKeyWithoutAStepForEachEntry) {
  for (const uint8_t tag : {5, 6, 7}) {
    ASSERT_TRUE(Insert("key", tag));
  }
  const KeyHistory& history = *index_.Find("key");
  ASSERT_TRUE(Insert("trap", 1));
  history.newest.load()->older = index_.Find("trap")->newest.load();
  EXPECT_EQ(history.AtMost(4 << 8), nullptr);
}

TEST_F(MemtableIndexTest, TwoWritersOfOneTreeLoseNothing) {
  constexpr int kKeys = 100'000;
  const auto write = [this](uint8_t sequence) {
    for (int key = 0; key < kKeys; ++key) {
      Insert("one tree" + std::to_string(key), sequence);
    }
  };
  std::thread other(write, 1);
  write(2);
  other.join();
  EXPECT_EQ(index_.EntriesBetween("one tree", "one tref"), 2 * kKeys);
}

TEST_F(MemtableIndexTest, CountsItsMemoryByKeys) {
  ASSERT_TRUE(Insert("a", 1));
  const size_t of_one = index_.bytes();
  ASSERT_TRUE(Insert("a", 2) && Insert("b", 3));
  EXPECT_GT(of_one, 0U);
  EXPECT_EQ(index_.bytes(), 2 * of_one);
}

}  // namespace
}  // namespace quorate
