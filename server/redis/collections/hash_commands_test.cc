#include <string>

#include "fmt/format.h"
#include "server/redis/test_dialogue.h"

namespace quorate::redis {
namespace {

using HashCommandsTest = DialogueTest;

TEST_F(HashCommandsTest, WritesReadsAndRemovesFields) {
  Expect({{"hset h b 1 a 2 b 33", ":2"},
          {"expire h 9", ":1"},
          {"hmset h c 4", "+OK"},
          {"hsetnx h c 5", ":0"},
          {"hsetnx h d 5", ":1"},
          {"hget h b", "$2 33"},
          {"hmget h c x", "*2 $1 4 $-1"},
          {"hstrlen h b", ":2"},
          {"hexists h a", ":1"},
          {"hlen h", ":4"},
          {"hdel h a a c x", ":2"},
          {"hexists h a", ":0"},
          {"hvals h", "*2 $2 33 $1 5"},
          {"hgetall h", "*4 $1 b $2 33 $1 d $1 5"},
          {"ttl h", ":9"},
          {"hdel h b d", ":2"},
          {"HSET h a 1 b", "-ERR wrong number of arguments for 'hset' command"},
          {"exists h", ":0"}});
  records_.resp3 = true;
  Expect({{"hgetall h", "%0"}, {"hset h a 1", ":1"}, {"hgetall h", "%1 $1 a $1 1"}});
}

TEST_F(HashCommandsTest, ListsUpTo512FieldsInInsertionOrder) {
  std::string pairs;
  std::string fields;
  for (int i = 999; i > 999 - 511; --i) {
    pairs += fmt::format(" {} v", i);
    fields += fmt::format(" $3 {}", i);
  }
  Expect({{"hset h a v" + pairs, ":512"},
          {"hdel h a", ":1"},
          {"hset h a v 700 changed", ":1"},
          {"hkeys h", "*512" + fields + " $1 a"},
          {"hset h b v", ":1"}});
  EXPECT_EQ(WordsOf(Ask("hkeys h")).size(), 1 + 2 * 513);
}

TEST_F(HashCommandsTest, Increments) {
  Expect({{"hincrby h n 2", ":2"},
          {"hincrby h n 9223372036854775806", "-ERR increment or decrement would overflow"},
          {"hincrbyfloat h n 0.1", "$3 2.1"},
          {"hincrby h n 1", "-ERR hash value is not an integer"},
          {"hincrbyfloat h n inf", "-ERR value is NaN or Infinity"},
          {"hset h a x b inf", ":2"},
          {"hincrbyfloat h a 1", "-ERR hash value is not a float"},
          {"hincrbyfloat h b 1", "-ERR increment would produce NaN or Infinity"}});
}

TEST_F(HashCommandsTest, OnlyWritesFailAWatch) {
  Expect({{"hset h a 1", ":1"}, {"watch h", "+OK"}, {"hsetnx h a 2", ":0"}, {"hdel h b", ":0"}});
  EXPECT_EQ(Exec({}), "*0");
  Expect({{"watch h", "+OK"}, {"hset h a 1", ":0"}});
  EXPECT_EQ(Exec({}), "*-1");
}

TEST_F(HashCommandsTest, LimitsElementsAndReplies) {
  const std::string value(records_.environment.value_bytes_max - 2, 'v');
  EXPECT_TRUE(
      records_.Run({"hset", "h", "a", "1", "bb", value}).starts_with("-ERR element exceeds"));
  EXPECT_TRUE(records_.stored.empty());
  EXPECT_EQ(records_.Run({"hset", "h", "a", value}), ":1\r\n");
  EXPECT_TRUE(
      Ask("hmget h a a a a a a a a a a a a a a a a a a").starts_with("-ERR the reply would"));
  EXPECT_TRUE(Ask("hrandfield h -9999 withvalues").starts_with("-ERR the reply would"));
}

}  // namespace
}  // namespace quorate::redis
