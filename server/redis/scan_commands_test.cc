#include <set>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/redis/stored_key.h"
#include "server/redis/test_dialogue.h"

namespace quorate::redis {
namespace {

class ScanCommandsTest : public DialogueTest {
 protected:
  void Fill(int keys, uint32_t database = 0) {
    for (int i = 0; i < keys; ++i) {
      records_.stored[StoredKey(database, std::to_string(i))] = {.value = "s"};
    }
  }
  std::multiset<std::string> ScanAll(const std::string& options) {
    std::multiset<std::string> names;
    std::string cursor = "0";
    for (int calls = 0; calls == 0 || (cursor != "0" && calls < 200); ++calls) {
      const std::vector<std::string> words = WordsOf(Ask("scan " + cursor + " " + options));
      cursor = words.at(2);
      for (size_t i = 5; i < words.size(); i += 2) {
        names.insert(words[i]);
      }
    }
    EXPECT_EQ(cursor, "0");
    return names;
  }
};

TEST_F(ScanCommandsTest, FindsTheMatchingKeysOfOneDatabase) {
  Fill(100);
  Fill(200, 1);
  records_.page_records_max = 7;
  EXPECT_EQ(ScanAll("type STRING").size(), 100U);
  EXPECT_EQ(ScanAll("type list").size(), 0U);
  EXPECT_THAT(ScanAll("match 1[12] count 3"), ::testing::ElementsAre("11", "12"));
  Expect({
      {"keys *99", "*1 $2 99"},
      {"scan x", "-ERR invalid cursor"},
      {"scan 0 count 0", "-ERR syntax error"},
      {"scan 18446744073709551615", "*2 $1 0 *0"},
  });
}

TEST_F(ScanCommandsTest, ReturnsKeysOfEqualPositionsOnce) {
  std::multiset<std::string> names;
  for (const uint64_t position : {uint64_t{0}, uint64_t{1}, kPositions - 1}) {
    records_.stored[KeyAtPosition(0, position)] = {.value = "s", .due_us = 1};
    for (int i = 0; i < 3; ++i) {
      const std::string name = *names.insert(std::to_string(names.size()));
      records_.stored[KeyAtPosition(0, position) + name] = {.value = "s"};
    }
  }
  for (int count = 1; count < 8; ++count) {
    EXPECT_EQ(ScanAll("count " + std::to_string(count)), names);
  }
}

TEST_F(ScanCommandsTest, RandomKeyReachesEveryKey) {
  Fill(9, 1);
  EXPECT_EQ(Ask("randomkey"), "$-1");
  Fill(5);
  std::set<std::string> seen;
  for (int i = 0; i < 50; ++i) {
    seen.insert(Ask("randomkey"));
  }
  EXPECT_EQ(seen.size(), 5U);
}

TEST_F(ScanCommandsTest, CountsASmallDatabaseAndEstimatesALargeOne) {
  Fill(20'000);
  EXPECT_EQ(Ask("dbsize"), ":20000");
  Fill(60'000);
  EXPECT_NEAR(std::stod(Ask("dbsize").substr(1)), 60'000, 1200);
  records_.page_records_max = 1;
  EXPECT_NEAR(std::stod(Ask("dbsize").substr(1)), 60'000, 12'000);
}

TEST_F(ScanCommandsTest, FlushesInBatchesAndSparesScripts) {
  Fill(2500);
  Fill(1500, 15);
  records_.stored[std::string(41, kScriptKind)] = {};
  std::string cursor;
  for (const char* reply : {"", "", "+OK\r\n"}) {
    EXPECT_EQ(records_.RunMessage(TestRecords::Message({"flushdb"}), &cursor), reply);
  }
  EXPECT_EQ(cursor, "");
  EXPECT_EQ(records_.stored.size(), 1501U);
  EXPECT_EQ(Exec({"flushall async"}), "*1 +OK");
  EXPECT_EQ(records_.stored.size(), 1U);
}

// The records are those of a whole cluster, and a command sees one partition of them.
class SlotWalkTest : public DialogueTest {
 protected:
  void Fill(const std::string& prefix, int keys) {
    for (int i = 0; i < keys; ++i) {
      records_.stored[StoredKeyInCluster(prefix + std::to_string(i))] = {.value = "s"};
    }
  }
  std::string Walk(const std::string& line, SlotRange partition, uint32_t end = kRedisSlots) {
    auto command = TestRecords::Message(WordsOf(line));
    command.set_slot(partition.first);
    command.set_slots_end(end);
    records_.environment.slots = partition;
    const std::string reply = OneLine(records_.RunMessage(command, &cursor_));
    return records_.next_slot == 0 ? reply : reply + " then " + std::to_string(records_.next_slot);
  }
  double Count() {
    double count = 0;
    do {
      count += std::stod(Walk("dbsize", {records_.next_slot, kRedisSlots}).substr(1));
    } while (records_.next_slot != 0);
    return count;
  }

  std::string cursor_;
};

TEST_F(SlotWalkTest, EndsWithThePartitionAndSaysWhereToGoOn) {
  Fill("{b}", 1);  // slot 3300
  Fill("{a}", 1);  // slot 15495
  EXPECT_EQ(Walk("keys *", {0, 8192}), "*1 $4 {b}0 then 8192");
  EXPECT_EQ(Walk("keys *", {0, 8192}, 3300), "*0");
  EXPECT_EQ(Walk("dbsize", {0, 8192}), ":1 then 8192");
  EXPECT_EQ(Walk("dbsize", {8192, kRedisSlots}), ":1");
  EXPECT_EQ(Walk("randomkey", {0, 8192}), "$4 {b}0");
  EXPECT_EQ(Walk("randomkey", {4096, 8192}), "$-1 then 8192");
  EXPECT_EQ(Walk("scan 0", {0, 8192}), "*2 $15 140737488355328 *1 $4 {b}0");
  EXPECT_EQ(Walk("scan 140737488355328", {8192, kRedisSlots}), "*2 $1 0 *1 $4 {a}0");
  EXPECT_EQ(Walk("flushall now", {0, 8192}), "-ERR syntax error");
  EXPECT_EQ(Walk("flushall", {0, 8192}), "+OK then 8192");
  EXPECT_THAT(Exec({"flushall"}), ::testing::HasSubstr("not allowed in a MULTI"));
  EXPECT_EQ(records_.stored.size(), 1U);
}

TEST_F(SlotWalkTest, FlushGoesOnAfterASplit) {
  Fill("", 1500);
  EXPECT_EQ(Walk("flushdb", {0, kRedisSlots}), "");
  EXPECT_EQ(Walk("flushdb", {0, 8192}), "+OK then 8192");
  EXPECT_EQ(Walk("flushdb", {8192, kRedisSlots}), "+OK");
  EXPECT_TRUE(records_.stored.empty());
}

TEST_F(SlotWalkTest, RandomKeyReachesAllOfACrowdedSlot) {
  Fill("{a}", 100);
  std::set<std::string> seen;
  for (int i = 0; i < 200; ++i) {
    seen.insert(Walk("randomkey", {0, kRedisSlots}));
  }
  EXPECT_GT(seen.size(), 70U);
}

TEST_F(SlotWalkTest, EstimatesCrowdedSlotsWell) {
  Fill("", 20'000);
  EXPECT_EQ(Count(), 20'000);
  Fill("{a}", 50'000);
  EXPECT_NEAR(Count(), 70'000, 2000);
  Fill("{b}", 50'000);
  EXPECT_NEAR(Count(), 120'000, 3000);
  records_.page_records_max = 1;
  EXPECT_NEAR(Count(), 120'000, 18'000);
}

}  // namespace
}  // namespace quorate::redis
