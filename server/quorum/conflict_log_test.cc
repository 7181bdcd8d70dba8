#include "server/quorum/conflict_log.h"

#include <string>

#include "common/testing/manual_loops.h"
#include "gtest/gtest.h"

namespace quorate::testing {
namespace {

class ConflictLedgerTest : public ::testing::Test {
 protected:
  // A key of one byte, and so many of a value.
  static internal::v1::LostWrite LostOf(char key, size_t value_bytes = 0) {
    internal::v1::LostWrite lost;
    lost.set_key(std::string(1, key));
    lost.set_value(std::string(value_bytes, 'v'));
    lost.set_version(std::string(16, key));
    return lost;
  }
  static std::string KeysIn(const ConflictLog& ledger) {
    std::string keys;
    for (const ConflictLog::Entry& entry : ledger.List()) {
      keys += entry.lost.key();
    }
    return keys;
  }

  ManualScheduler time_;
  MetricsRegistry metrics_;
};

TEST_F(ConflictLedgerTest, TheOldestGiveWayToMoreThanSoMany) {
  ConflictLog ledger(&time_, &metrics_, /*entries_max=*/3);
  for (const char key : {'a', 'b', 'c'}) {
    ledger.Add(1, LostOf(key));
  }
  EXPECT_EQ(ledger.dropped(), 0u);
  ledger.Add(1, LostOf('c'));
  EXPECT_EQ(KeysIn(ledger), "abc") << "it is listed already";
  for (const char key : {'d', 'e'}) {
    ledger.Add(1, LostOf(key));
  }
  EXPECT_EQ(KeysIn(ledger), "cde");
  EXPECT_EQ(ledger.dropped(), 2u);
}

TEST_F(ConflictLedgerTest, TheOldestGiveWayToMoreThanSoManyBytes) {
  ConflictLog ledger(&time_, &metrics_, /*entries_max=*/100, /*bytes_max=*/30);
  for (const char key : {'a', 'b', 'c'}) {
    ledger.Add(1, LostOf(key, 9));
  }
  EXPECT_EQ(KeysIn(ledger), "abc");
  ledger.Add(1, LostOf('d', 10));
  EXPECT_EQ(KeysIn(ledger), "cd");
  EXPECT_EQ(ledger.dropped(), 2u);
  ledger.Remove(1, "c", std::string(16, 'c'));
  ledger.Add(1, LostOf('e', 18));
  EXPECT_EQ(KeysIn(ledger), "de") << "what was removed takes no room";
  EXPECT_EQ(ledger.dropped(), 2u) << "it did not give way";
  ledger.Add(1, LostOf('f', 1000));
  EXPECT_EQ(KeysIn(ledger), "f") << "one is always listed";
  EXPECT_EQ(ledger.dropped(), 4u);
}

}  // namespace
}  // namespace quorate::testing
