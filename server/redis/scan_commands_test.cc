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

}  // namespace
}  // namespace quorate::redis
