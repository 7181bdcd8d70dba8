#include <string>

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

}  // namespace
}  // namespace quorate::redis
