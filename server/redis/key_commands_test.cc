
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/redis/test_dialogue.h"

namespace quorate::redis {
namespace {

using KeyCommandsTest = DialogueTest;

TEST_F(KeyCommandsTest, ValueAndTtlTravelTogether) {
  Expect({
      {"set a 1 ex 10", "+OK"},
      {"rename a a", "+OK"},
      {"rename a b", "+OK"},
      {"rename a b", "-ERR no such key"},
      {"set c 2", "+OK"},
      {"renamenx b c", ":0"},
      {"copy b c", ":0"},
      {"copy b c replace", ":1"},
      {"move c 0", "-ERR source and destination objects are the same"},
      {"move c 16", "-ERR DB index is out of range"},
      {"move c 15", ":1"},
      {"exists a b b c", ":2"},
      {"del a b b c", ":1"},
  });
  EXPECT_EQ(Ask("get c", 15), "$1 1");
  EXPECT_EQ(Ask("ttl c", 15), ":10");
}

TEST_F(KeyCommandsTest, DescribesAKey) {
  Expect({
      {"type a", "+none"},
      {"memory usage a", "$-1"},
      {"set a 12", "+OK"},
      {"type a", "+string"},
      {"memory usage a samples 0", ":12"},
      {"object encoding a", "$3 raw"},
      {"object encoding", "-ERR wrong number of arguments for 'object|encoding' command"},
      {"object size a", "-ERR unknown subcommand 'size'. Try OBJECT HELP."},
  });
}

}  // namespace
}  // namespace quorate::redis
