#include "tools/kvctl/redis/reply_reader.h"

#include <gtest/gtest.h>

namespace quorate::kvctl {
namespace {

TEST(ReplyReaderTest, ReadsRepliesByteByByte) {
  ReplyReader reader(4096);
  for (const char byte :
       std::string("*4\r\n+a\r\n*2\r\n:-7\r\n$-1\r\n+b\r\n$2\r\n\r\n\r\n-ASK 1 h:1\r\n:1")) {
    ASSERT_TRUE(reader.Feed({&byte, 1}).ok());
  }
  const auto replies = reader.Take();
  ASSERT_EQ(replies.size(), 2U);
  EXPECT_EQ(replies[0].Field("a")[0].integer, -7);
  EXPECT_TRUE(replies[0][1][1].is_null() && replies[0].Field("c")[9].is_null());
  EXPECT_EQ(replies[0].Field("b").text, "\r\n");
  EXPECT_EQ(replies[1].error_code(), "ASK");
}

TEST(ReplyReaderTest, LimitsMemoryAndDepth) {
  std::string wide = "*2000000000\r\n";
  std::string deep;
  for (int i = 0; i < 100; ++i) {
    wide += ":1\r\n";
    deep += "*1\r\n";
  }
  EXPECT_TRUE(absl::IsResourceExhausted(ReplyReader(4096).Feed(wide)));
  EXPECT_TRUE(absl::IsResourceExhausted(ReplyReader(99).Feed("$999\r\n" + std::string(99, 'x'))));
  EXPECT_TRUE(absl::IsFailedPrecondition(ReplyReader(4096).Feed(deep)));
  EXPECT_TRUE(absl::IsFailedPrecondition(ReplyReader(4096).Feed("HTTP/1.1 400\r\n")));
}

}  // namespace

}  // namespace quorate::kvctl
