#include "server/redis/execution/waiter_table.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "server/redis/stored_key.h"

namespace quorate::redis {
namespace {

// Clients are letters.
class WaiterTableTest : public ::testing::Test {
 protected:
  void Add(char client, std::vector<uint64_t> keys, char type = kListType, uint64_t group = 0) {
    table_.Add({1, client}, {std::move(keys), type, group, now_ + std::chrono::seconds(2)}, now_);
  }
  std::string Write(uint64_t key, char type = kListType, char writer = 0) {
    table_.NoteWrite(key, type, {1, writer}, now_);
    table_.Remove({1, writer}, now_);
    return std::exchange(woken_, "");
  }

  MonotonicTime now_;
  std::string woken_;
  WaiterTable table_{
      [this](WaiterTable::Client client) { woken_ += static_cast<char>(client.second); }};
};

TEST_F(WaiterTableTest, WakesTheOldestAndPassesOnWhatItDoesNotUse) {
  for (const char client : {'a', 'b', 'c', 'd', 'a'}) {
    Add(client, {1, 2});
  }
  EXPECT_EQ(Write(2, kSortedSetType), "");
  EXPECT_EQ(Write(2), "a");
  EXPECT_EQ(Write(1, 0, 'a'), "b") << "a has emptied another key";
  EXPECT_EQ(Write(2, kListType, 'b'), "c") << "b has left elements";
  EXPECT_EQ(Write(2, 0, 'c'), "");
}

TEST_F(WaiterTableTest, AStreamWakesOneClientOfEachGroup) {
  Add('a', {1}, kStreamType, 7);
  Add('b', {1}, kStreamType, 7);
  Add('c', {1}, kStreamType, 8);
  EXPECT_EQ(Write(1, kStreamType), "ac");
  EXPECT_EQ(Write(1, 0), "b");
}

TEST_F(WaiterTableTest, IsBoundedAndForgetsSilentClients) {
  Add('a', std::vector<uint64_t>(WaiterTable::kKeysMax, 1));
  Add('b', {2});
  EXPECT_EQ(Write(2), "");
  now_ += std::chrono::seconds(3);
  EXPECT_EQ(Write(1), "");
  EXPECT_TRUE(table_.empty());
}

}  // namespace
}  // namespace quorate::redis
