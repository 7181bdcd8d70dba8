#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/redis/reply_writer.h"
#include "server/redis/test_dialogue.h"

namespace quorate::redis {
namespace {

std::string EachReplyType(bool resp3) {
  std::string out;
  ReplyWriter reply(&out, resp3);
  reply.Null();
  reply.NullArray();
  reply.Boolean(true);
  reply.Double(0.1);
  reply.BigNumber("12");
  reply.Verbatim("hi");
  reply.Set(1);
  reply.Map(1);
  return OneLine(out);
}

TEST(ReplyWriterTest, NewerTypesFallBackInResp2) {
  EXPECT_EQ(EachReplyType(true), "_ _ #t ,0.10000000000000001 (12 =6 txt:hi ~1 %1");
  EXPECT_EQ(EachReplyType(false), "$-1 *-1 :1 $19 0.10000000000000001 $2 12 $2 hi *1 *2");
}

TEST(ReplyWriterTest, AnErrorStaysOneLine) {
  std::string out;
  ReplyWriter(&out, false).Error("ERR a\r\n+OK");
  EXPECT_EQ(out, "-ERR a  +OK\r\n");
}

}  // namespace
}  // namespace quorate::redis
