#include "server/redis/collections/members.h"

#include <map>
#include <string>

#include "fmt/format.h"
#include "server/redis/stored_key.h"
#include "server/redis/test_dialogue.h"

namespace quorate::redis {
namespace {

using MembersTest = DialogueTest;

TEST_F(MembersTest, ScansASmallCollectionWhole) {
  Expect({{"hscan h 0 nonsense", "*2 $1 0 *0"},
          {"hscan h x", "-ERR invalid cursor"},
          {"hset h c 1 b 2 a 3", ":3"},
          {"hscan h 7 count 1 match [ac]", "*2 $1 0 *4 $1 c $1 1 $1 a $1 3"},
          {"hscan h 0 type hash", "-ERR syntax error"}});
}

TEST_F(MembersTest, ScanKeepsMembersOfOneHashTogether) {
  Collection set(UserKey(records_.environment, 0, "s"), kSetType);
  for (int i = 0; i < 600; ++i) {
    std::string key;
    PackOrdered(i / 2, &key, kMemberHashBytes);
    set.elements().Put(key + std::to_string(i), "");
  }
  set.Save();
  Expect({{"sscan s 0 count 1", "*2 $1 1 *2 $1 0 $1 1"},
          {"sscan s 1 count 2", "*2 $1 2 *2 $1 2 $1 3"},
          {"sscan s 2 match 9", "*2 $1 7 *1 $1 9"},
          {"sscan s 299 count 9223372036854775807", "*2 $1 0 *2 $3 598 $3 599"},
          {"sscan s -1", "*2 $1 0 *0"}});
}

TEST_F(MembersTest, ScansLargeElementsInSeveralSteps) {
  const std::string value(600'000, 'v');
  records_.Run({"hset", "h", "a", value, "b", value});
  const auto first = WordsOf(Ask("hscan h 0"));
  EXPECT_EQ(first.at(3), "*2");
  const auto second = WordsOf(Ask("hscan h " + first.at(2)));
  EXPECT_EQ(second.at(2), "0");
  EXPECT_NE(second.at(5), first.at(5));
}

TEST_F(MembersTest, DrawsInEachShape) {
  Expect({{"hrandfield h", "$-1"},
          {"hrandfield h -9223372036854775807", "*0"},
          {"hset h a 1", ":1"},
          {"hrandfield h", "$1 a"},
          {"hrandfield h 0", "*0"},
          {"hrandfield h -2", "*2 $1 a $1 a"},
          {"hrandfield h 9 withvalues", "*2 $1 a $1 1"},
          {"srandmember s x y", "-ERR syntax error"},
          {"hrandfield h 9223372036854775807 withvalues", "-ERR value is out of range"}});
  EXPECT_TRUE(Ask("hrandfield h -9223372036854775807").starts_with("-ERR the command needs more"));
  EXPECT_TRUE(Ask("hrandfield h -9223372036854775808").starts_with("-ERR value is out of range,"));
  records_.resp3 = true;
  Expect({{"hrandfield h -1 withvalues", "*1 *2 $1 a $1 1"}});
}

TEST_F(MembersTest, DrawsEachSequenceEquallyOften) {
  Ask("sadd s 1 2 3");
  for (const auto& [count, sequences] : {std::pair(2, 6), std::pair(-2, 9)}) {
    std::map<std::string, int> seen;
    for (int i = 0; i < 200 * sequences; ++i) {
      ++seen[Ask(fmt::format("srandmember s {}", count))];
    }
    EXPECT_EQ(std::ssize(seen), sequences);
    for (const auto& [reply, times] : seen) {
      EXPECT_NEAR(times, 200, 50) << reply;
    }
  }
}

}  // namespace
}  // namespace quorate::redis
