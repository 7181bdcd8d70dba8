#include "server/front/http/http_head.h"

#include <gtest/gtest.h>

#include "proto/error_detail.h"

namespace quorate {
namespace {

std::string FaultOfHead(const std::string& text) {
  const auto head = ParseHttpHead(text + "\r\n\r\n");
  return head.ok() ? "none" : DetailOf(head.status())->field();
}

TEST(HttpHeadTest, KeepsHeadersAsTheyWereSent) {
  const auto head = ParseHttpHead(
      "PUT http://node:1/a%2F?b HTTP/1.1\r\nIf-Match:\r\nX:  %41 \r\nx: 2\nContent-Length: 7\r\n"
      "Connection: TE, Close\r\nExpect: 100-Continue\r\n\r\n");
  ASSERT_TRUE(head.ok()) << head.status();
  EXPECT_EQ(head->method, "PUT");
  EXPECT_EQ(head->target, "/a%2F?b");
  EXPECT_EQ(head->headers.at("if-match"), "");
  EXPECT_EQ(head->headers.at("x"), "%41,2");
  EXPECT_EQ(head->content_length, 7U);
  EXPECT_TRUE(head->closes && head->expects_continue);
}

TEST(HttpHeadTest, EndsAtItsEmptyLineHoweverItArrives) {
  const std::string head = "GET / HTTP/1.1\r\nA: b\r\n\r\n";
  for (size_t cut = 0; cut < head.size(); ++cut) {
    EXPECT_EQ(HttpHeadLength(head.substr(0, cut), 0), 0U);
    EXPECT_EQ(HttpHeadLength(head + "body\r\n\r\n", cut), head.size());
  }
}

TEST(HttpHeadTest, RefusesABodyWhoseEndIsInDoubt) {
  const std::string put = "PUT / HTTP/1.1\r\n";
  EXPECT_EQ(FaultOfHead(put + "Transfer-Encoding: Chunked"), "none");
  EXPECT_EQ(FaultOfHead(put + "Transfer-Encoding: gzip, chunked"), "Transfer-Encoding");
  EXPECT_EQ(FaultOfHead(put + "Transfer-Encoding: chunked\r\nContent-Length: 1"),
            "Transfer-Encoding");
  for (const char* length : {"", "-1", "1x", "1\r\nContent-Length: 2", "99999999999999999999"}) {
    EXPECT_EQ(FaultOfHead(put + "Content-Length: " + length), "Content-Length") << length;
  }
  EXPECT_EQ(FaultOfHead(put + "Content-Length : 1"), "request");
  EXPECT_EQ(FaultOfHead(put + "A: b\r\n Content-Length: 1"), "request");
  EXPECT_EQ(FaultOfHead(put + "A: b\rContent-Length: 1"), "request");
}

TEST(HttpHeadTest, RefusesWhatIsNoRequestOrTooLong) {
  EXPECT_EQ(FaultOfHead(""), "request");
  EXPECT_EQ(FaultOfHead("GET /a b HTTP/1.1"), "request");
  EXPECT_EQ(FaultOfHead("PRI * HTTP/2.0"), "protocol");
  EXPECT_EQ(FaultOfHead("GET /" + std::string(kHttpHeadBytesMax, 'a') + " HTTP/1.1"), "head");
  std::string many = "GET / HTTP/1.1";
  for (int i = 0; i < 300; ++i) {
    many += "\r\nh" + std::to_string(i) + ":";
  }
  EXPECT_EQ(FaultOfHead(many), "head");
}

}  // namespace
}  // namespace quorate
