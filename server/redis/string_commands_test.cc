#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/redis/stored_key.h"
#include "server/redis/test_dialogue.h"

namespace quorate::redis {
namespace {

using ::testing::StartsWith;
using StringCommandsTest = DialogueTest;

TEST_F(StringCommandsTest, SetObeysItsOptions) {
  Expect({
      {"set a 1 xx", "$-1"},
      {"SET a 1 NX EX 10", "+OK"},
      {"set a 2 nx get", "$1 1"},
      {"set a 3 keepttl get", "$1 1"},
      {"ttl a", ":10"},
      {"getset a 4", "$1 3"},
      {"ttl a", ":-1"},
      {"set a 5 nx xx", "-ERR syntax error"},
      {"set a 5 ex 1 px 1", "-ERR syntax error"},
      {"set a 5 ex", "-ERR syntax error"},
      {"SETEX a 0 5", "-ERR invalid expire time in 'setex' command"},
      {"set a 5 pxat 1 get", "$1 4"},
      {"msetnx a 1 b 2", ":1"},
      {"msetnx c 3 b 4", ":0"},
      {"getdel a", "$1 1"},
      {"mget a b c", "*3 $-1 $1 2 $-1"},
  });
}

TEST_F(StringCommandsTest, APlainSetReadsNothingAndOnlyReadsCountAsHits) {
  Expect({
      {"set a 1 px 5", "+OK"},
      {"mset a 1 b 2", "+OK"},
  });
  EXPECT_TRUE(records_.lookups.empty());
  Exec({"get a", "ttl a", "incr a"});
  EXPECT_EQ(records_.lookups, (std::vector{Lookup::kRead, Lookup::kPeek, Lookup::kPeek}));
}

TEST_F(StringCommandsTest, ChangesInPlaceKeepTheTtl) {
  Expect({
      {"psetex a 500 1", "+OK"},
      {"incrby a 9", ":10"},
      {"incrbyfloat a 0.1", "$4 10.1"},
      {"append a xy", ":6"},
      {"setrange a 5 zz", ":7"},
      {"setbit a 6 1", ":0"},
      {"getrange a 0 -2", "$6 30.1xz"},
      {"bitfield a incrby u8 #1 1", "*1 :49"},
      {"pttl a", ":500"},
  });
}

TEST_F(StringCommandsTest, BitFieldsWrapSaturateOrFail) {
  Expect({
      {"bitfield a get u8 0", "*1 :0"},
      {"exists a", ":0"},
      {"bitfield a set i5 6 15 incrby i5 6 1 get u16 0", "*3 :0 :-16 :512"},
      {"bitfield a overflow sat incrby u16 #1 70000 incrby i5 6 -1", "*2 :65535 :-16"},
      {"bitfield a overflow fail incrby u16 #1 1 incrby u16 #1 -1", "*2 $-1 :65534"},
      {"bitfield b set i64 1 9223372036854775807 incrby i64 1 1", "*2 :0 :-9223372036854775808"},
      {"bitfield_ro a get u16 24", "*1 :65024"},
      {"bitfield_ro a set u8 0 1", "-ERR BITFIELD_RO only supports the GET subcommand"},
  });
}

TEST_F(StringCommandsTest, NumbersNeverOverflow) {
  Expect({
      {"incrby a -9223372036854775808", ":-9223372036854775808"},
      {"decr a", "-ERR increment or decrement would overflow"},
      {"decrby b -9223372036854775808", "-ERR decrement would overflow"},
      {"incrby b 01", "-ERR value is not an integer or out of range"},
      {"incrbyfloat b inf", "-ERR increment would produce NaN or Infinity"},
      {"incrbyfloat b nan", "-ERR value is not a valid float"},
      {"incrbyfloat b -1e-30", "$1 0"},
  });
  EXPECT_THAT(Ask("incrbyfloat b -1.1e4932"), StartsWith("$4934 -1"));
}

TEST_F(StringCommandsTest, CountsBits) {
  Expect({
      {"set a foobarfoobar", "+OK"},
      {"bitcount a", ":52"},
      {"bitcount a 1 1", ":6"},
      {"bitcount a 5 30 bit", ":17"},
      {"getbit a 1", ":1"},
      {"getbit a 4294967295", ":0"},
  });
}

TEST_F(StringCommandsTest, FindsTheCommonSubsequenceOfShortStrings) {
  Expect({
      {"mset a ohmytext b mynewtext", "+OK"},
      {"lcs a b", "$6 mytext"},
      {"lcs a absent len", ":0"},
      {"lcs a b idx minmatchlen 4", "*4 $7 matches *1 *2 *2 :4 :7 *2 :5 :8 $3 len :6"},
      {"setrange a 4096 x", ":4097"},
  });
  EXPECT_THAT(Ask("lcs a a"), StartsWith("-ERR String too long for LCS"));
}

TEST_F(StringCommandsTest, AValueWithItsTypeByteObeysTheLimit) {
  records_.environment.value_bytes_max = 4;
  EXPECT_EQ(Ask("set a 999"), "+OK");
  for (const char* line : {"set a 1000 get", "incr a", "append a 0", "mset a 1 b 1000",
                           "setrange a 9223372036854775807 xx", "setbit a 4294967295 1",
                           "bitfield a set u8 0 1 set u8 4294967295 1"}) {
    EXPECT_THAT(Ask(line), StartsWith("-ERR string exceeds maximum allowed size")) << line;
  }
  EXPECT_EQ(Ask("get a"), "$3 999");
}

TEST_F(StringCommandsTest, AnOverlongKeyIsAbsentAndCannotBeWritten) {
  const std::string longest(kKeyNameBytesMax, 'x');
  const std::string error = "-ERR key exceeds maximum allowed size (4089 bytes, at most 4088)";
  Expect({{"set " + longest + " 1", "+OK"},
          {"set x" + longest + " 1", error},
          {"rename " + longest + " x" + longest, error},
          {"get x" + longest, "$-1"},
          {"get " + longest, "$1 1"}});
}

TEST_F(StringCommandsTest, RefusesAValueOfAnotherType) {
  Ask("rpush a 1");
  for (const char* line : {"get a", "incr a", "append a x", "set a 1 get", "bitcount a"}) {
    EXPECT_THAT(Ask(line), StartsWith("-WRONGTYPE")) << line;
  }
  Expect({
      {"mget a", "*1 $-1"},
      {"set a 1 xx", "+OK"},
  });
}

}  // namespace
}  // namespace quorate::redis
