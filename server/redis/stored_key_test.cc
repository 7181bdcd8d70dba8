#include <string>

#include "common/redis_slot.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/redis/stored_key.h"
#include "server/redis/test_records.h"

namespace quorate::redis {
namespace {

TEST(StoredKeyTest, TheFormatNeverChanges) {
  TestRecords records;
  records.Run({"set", "a", "text"}, 3);
  const auto& [key, record] = *records.stored.begin();
  EXPECT_EQ(key, std::string("k\x03\xe6\xc6\x32\xb6\x1e\x96") + "a");
  EXPECT_EQ(record.value, "stext");
  EXPECT_EQ(PositionOfKey(key), 0xe6c632b61e96U);
  EXPECT_EQ(NameOfKey(key), "a");
  EXPECT_EQ(KeyAtPosition(3, kPositions), KeyAtPosition(4, 0));
}

TEST(StoredKeyTest, SlotsAreThoseOfRedisCluster) {
  EXPECT_EQ(RedisSlotOf("123456789"), 0x31c3U);
  EXPECT_EQ(RedisSlotOf("x{foo}{bar}"), 12182U);
  EXPECT_EQ(RedisSlotOf("\xff"), 0x1ef0U);
  EXPECT_EQ(StoredKeyInCluster("a"), std::string("k\0\xf2\x1f\x9b\x18\xca\xd8", 8) + "a");
}

TEST(StoredKeyTest, AllRecordsOfAKeyAreRoutedByItsSlot) {
  TestRecords records;
  records.environment.slots = {0, kRedisSlots};
  records.Run({"rpush", "foo", std::string(1000, 'x'), std::string(1000, 'y')});
  records.Run({"copy", "foo", "{foo}2"});
  EXPECT_EQ(records.stored.size(), 8U);
  for (const auto& [key, record] : records.stored) {
    EXPECT_EQ(PartitionOfKey(key, RoutingRule::kSlot, kRedisSlots), 12182U) << key[0];
  }
  EXPECT_EQ(PartitionOfKey("", RoutingRule::kSlot, kRedisSlots), 0U);
}

TEST(StoredKeyTest, NoKeyLeavesItsSlotOrDatabase) {
  using ::testing::HasSubstr;
  TestRecords records;
  records.environment.slots = {0, kRedisSlots};
  records.Run({"set", "a", "1"});
  EXPECT_THAT(records.Run({"mset", "b", "1", "c", "1"}), HasSubstr("-CROSSSLOT"));
  EXPECT_THAT(records.Run({"set", "b", "1"}, 1), HasSubstr("only database 0"));
  EXPECT_THAT(records.Run({"move", "a", "1"}), HasSubstr("cluster mode"));
  EXPECT_THAT(records.Run({"copy", "a", "a", "db", "1"}), HasSubstr("cluster mode"));
  EXPECT_EQ(records.stored.size(), 1U);
}

}  // namespace
}  // namespace quorate::redis
