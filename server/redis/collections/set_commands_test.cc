#include <string>

#include "fmt/format.h"
#include "server/redis/test_dialogue.h"

namespace quorate::redis {
namespace {

class SetCommandsTest : public DialogueTest {
 protected:
  void AddMultiples(const std::string& key, int step, int end) {
    std::string line = "sadd " + key;
    for (int i = 0; i < end; i += step) {
      line += fmt::format(" {}", i);
    }
    Ask(line);
  }
};

TEST_F(SetCommandsTest, ListsIntegersInNumericOrder) {
  Expect({{"sadd s 10 -3 x 2 2", ":4"},
          {"sismember s x", ":1"},
          {"srem s x y", ":1"},
          {"smismember s x 2", "*2 :0 :1"},
          {"scard s", ":3"},
          {"smembers s", "*3 $2 -3 $1 2 $2 10"}});
  records_.resp3 = true;
  Expect(
      {{"spop s 9223372036854775807", "~3 $2 -3 $1 2 $2 10"}, {"spop s 1", "~0"}, {"spop s", "_"}});
}

TEST_F(SetCommandsTest, MovesAMember) {
  Expect({{"sadd a 1", ":1"},
          {"set text x", "+OK"},
          {"smove none text 1", ":0"},
          {"smove a text 1", "-WRONGTYPE Operation against a key holding the wrong kind of value"},
          {"smove a a 1", ":1"},
          {"smove a b 2", ":0"},
          {"smove a b 1", ":1"},
          {"exists a", ":0"},
          {"spop b", "$1 1"},
          {"exists b", ":0"}});
}

TEST_F(SetCommandsTest, OnlyChangesFailAWatch) {
  Expect({{"sadd a 1", ":1"},
          {"sadd b 1", ":1"},
          {"watch a c", "+OK"},
          {"sadd a 1", ":0"},
          {"spop a 0", "*0"},
          {"smove a a 1", ":1"},
          {"smove b a 1", ":1"},
          {"sdiffstore c a a", ":0"}});
  EXPECT_EQ(Exec({}), "*0");
}

TEST_F(SetCommandsTest, CombinesPagedSets) {
  AddMultiples("two", 2, 3000);
  AddMultiples("three", 3, 3000);
  Expect({{"sadd few 6 5 4 3", ":4"},
          {"sinter two few three", "*1 $1 6"},
          {"sinter two none", "*0"},
          {"sdiff few two none", "*2 $1 3 $1 5"},
          {"sunion few none few", "*4 $1 3 $1 4 $1 5 $1 6"},
          {"sintercard 2 two three limit 0", ":500"},
          {"sintercard 2 two two limit 7", ":7"},
          {"sintercard 1 two limit", "-ERR syntax error"},
          {"set out x ex 9", "+OK"},
          {"sunionstore out two three", ":2000"},
          {"ttl out", ":-1"},
          {"sdiffstore out out three few", ":999"},
          {"sinterstore out two out", ":999"},
          {"sinterstore out out three", ":0"},
          {"exists out", ":0"}});
}

TEST_F(SetCommandsTest, PopsExactlyWhatItReturns) {
  AddMultiples("s", 1, 600);
  const auto words = WordsOf(Ask("spop s 400"));
  std::string popped;
  for (size_t i = 2; i < words.size(); i += 2) {
    popped += " " + words[i];
  }
  Expect({{"scard s", ":200"},
          {"sadd s" + popped, ":400"},
          {"spop s -1", "-ERR value is out of range, must be positive"},
          {"spop s x 1", "-ERR syntax error"}});
}

TEST_F(SetCommandsTest, AddsNothingIfAMemberIsTooLarge) {
  records_.environment.value_bytes_max = 4;
  EXPECT_TRUE(Ask("sadd s abc abcd").starts_with("-ERR element exceeds"));
  Expect({{"sadd s abc", ":1"}});
}

TEST_F(SetCommandsTest, StopsAtAnyFailedRead) {
  AddMultiples("a", 2, 400);
  AddMultiples("b", 3, 400);
  for (const char* line : {"sinter a b", "sdiffstore c a b", "sunion a b", "sscan a 0",
                           "srandmember a", "srandmember a 99", "srandmember a -99", "smove a b 2",
                           "spop a", "spop a 99", "spop b 999"}) {
    int reads = 0;
    do {
      records_.checks_until_caller_goes = reads;
    } while (Ask(line) == "-the caller has gone" && ++reads < 99);
    EXPECT_TRUE(reads > 0 && reads < 99) << line;
  }
}

}  // namespace
}  // namespace quorate::redis
