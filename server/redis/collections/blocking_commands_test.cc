#include <gtest/gtest.h>

#include "server/redis/test_records.h"

namespace quorate::redis {
namespace {

TEST(BlockingCommandsTest, PopFromTheFirstKeyWithElements) {
  TestRecords records;
  records.Run({"rpush", "l", "a", "b", "c", "d"});
  records.Run({"zadd", "z", "1", "a", "2", "b"});
  for (const auto& [command, reply] : std::vector<std::pair<std::vector<std::string>, std::string>>{
           {{"brpop", "none", "l", "z", "0"}, "*2\r\n$1\r\nl\r\n$1\r\nd\r\n"},
           {{"blmove", "l", "m", "left", "right", "0"}, "$1\r\na\r\n"},
           {{"blmpop", "0", "2", "none", "l", "right", "count", "9"},
            "*2\r\n$1\r\nl\r\n*2\r\n$1\r\nc\r\n$1\r\nb\r\n"},
           {{"bzpopmax", "z", "0"}, "*3\r\n$1\r\nz\r\n$1\r\nb\r\n$1\r\n2\r\n"},
           // Without a cursor, as in a MULTI, nothing blocks.
           {{"blpop", "l", "0"}, "*-1\r\n"},
           {{"brpoplpush", "l", "m", "0"}, "$-1\r\n"},
           {{"blpop", "m", "-1"}, "-ERR timeout is negative\r\n"},
           {{"blpop", "m", "inf"}, "-ERR timeout is out of range\r\n"},
           {{"blmove", "l", "m", "up", "left", "0"}, "-ERR syntax error\r\n"}}) {
    EXPECT_EQ(records.Run(command), reply) << command[0];
  }
}

TEST(BlockingCommandsTest, XreadKeepsTheLastIdOfItsFirstTry) {
  TestRecords records;
  const auto read = TestRecords::Message({"xread", "block", "0", "streams", "s", "t", "$", "$"});
  std::string cursor;
  records.Run({"xadd", "t", "1-1", "f", "old"});
  EXPECT_EQ(records.RunMessage(read, &cursor), "");
  records.Run({"set", "s", "text"});
  EXPECT_EQ(records.RunMessage(read, &cursor), "");
  records.Run({"xadd", "t", "1-2", "f", "new"});
  EXPECT_EQ(records.RunMessage(read, &cursor), records.Run({"xread", "streams", "t", "1-1"}));
}

TEST(BlockingCommandsTest, XreadgroupEndsWithItsGroupOrStream) {
  const auto read =
      TestRecords::Message({"xreadgroup", "group", "g", "c", "block", "0", "streams", "s", ">"});
  for (const bool keeps_stream : {true, false}) {
    TestRecords records;
    std::string cursor;
    records.Run({"xgroup", "create", "s", "g", "$", "mkstream"});
    EXPECT_EQ(records.RunMessage(read, &cursor), "");
    keeps_stream ? records.Run({"xgroup", "destroy", "s", "g"}) : records.Run({"set", "s", "text"});
    EXPECT_TRUE(
        records.RunMessage(read, &cursor).starts_with(keeps_stream ? "-NOGROUP" : "-UNBLOCKED"));
  }
}

}  // namespace
}  // namespace quorate::redis
