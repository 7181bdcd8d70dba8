
#include "common/api_limits.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/redis/test_dialogue.h"

namespace quorate::redis {
namespace {

using ExpiryCommandsTest = DialogueTest;

TEST_F(ExpiryCommandsTest, AKeyLivesExactlyAsLongAsItsTtl) {
  records_.AdvanceUs(700);
  Ask("set a 1 px 10");
  records_.AdvanceUs(9999);
  EXPECT_EQ(Ask("pttl a"), ":0");
  records_.AdvanceUs(1);
  EXPECT_EQ(Ask("pttl a"), ":-2");
}

TEST_F(ExpiryCommandsTest, ObeysItsConditions) {
  Expect({
      {"expire a 10", ":0"},
      {"set a 1", "+OK"},
      {"expire a 10 xx", ":0"},
      {"expire a 10 gt", ":0"},
      {"expire a 10 lt", ":1"},
      {"expire a 20 nx", ":0"},
      {"expire a 20 xx gt", ":1"},
      {"getex a", "$1 1"},
      {"expiretime a", ":1700000020"},
      {"getex a persist", "$1 1"},
      {"persist a", ":0"},
      {"getex a ex 5", "$1 1"},
      {"persist a", ":1"},
      {"expire a -1", ":1"},
  });
  EXPECT_TRUE(records_.stored.empty());
}

TEST_F(ExpiryCommandsTest, AUnixTimeSurvivesJitterBetweenTheClocks) {
  records_.AdvanceUs(123);
  Ask("set a 1 pxat 1800000000001");
  for (const int jitter_us : {-400, 800}) {
    records_.environment.wall_us += jitter_us;
    Expect({
        {"pexpiretime a", ":1800000000001"},
        {"pexpireat a 1800000000001 gt", ":0"},
        {"pexpireat a 1800000000001 lt", ":0"},
    });
  }
}

TEST_F(ExpiryCommandsTest, CutsATtlThatARestoreWouldRefuse) {
  for (const char* line : {"set a 1 pxat 9223372036854775807", "expire a 9000000000000000"}) {
    Ask(line);
    EXPECT_EQ(Ask("pttl a"), ":" + std::to_string(kTtlMsMax - 86'400'000));
  }
  Expect({
      {"pexpire a 9223372036854775807", "-ERR invalid expire time in 'pexpire' command"},
      {"expire a -9223372036854776", "-ERR invalid expire time in 'expire' command"},
  });
}

}  // namespace
}  // namespace quorate::redis
