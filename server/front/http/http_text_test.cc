#include "server/front/http/http_text.h"
#include "server/service/json_text.h"

#include <gtest/gtest.h>

#include "common/encoding.h"

namespace quorate {
namespace {

std::string JsonOfBytes(std::string_view bytes) {
  std::string json;
  AppendJsonBytes("v", bytes, &json);
  return json;
}

TEST(HttpTextTest, EveryByteComesBackFromHexAndFromPercents) {
  for (int number = 0; number < 256; ++number) {
    const std::string byte(1, static_cast<char>(number));
    EXPECT_EQ(BytesOfHexText(ToHex(byte)), byte);
    EXPECT_EQ(PercentDecoded("a+%" + ToHex(byte)), "a+" + byte);
  }
  EXPECT_EQ(PercentDecoded("%2F%252f"), "/%2f");
  for (const char* bad : {"%", "%4", "%4g", "%-1", "%u0041"}) {
    EXPECT_EQ(PercentDecoded(bad), std::nullopt) << bad;
  }
  for (const char* bad : {"0", "0g", "AB"}) {
    EXPECT_EQ(BytesOfHexText(bad), std::nullopt) << bad;
  }
}

TEST(HttpTextTest, BytesThatAreNotUtf8GoAsBase64) {
  EXPECT_EQ(JsonOfBytes("\xc3\xa4\"\\\n\x01"), "\"v\":\"\xc3\xa4\\\"\\\\\\n\\u0001\"");
  EXPECT_EQ(JsonOfBytes(std::string(1, '\0')), R"("v":"\u0000")");
  EXPECT_EQ(JsonOfBytes("\xff"), R"("v_b64":"/w==")");
  EXPECT_EQ(JsonOfBytes("\xc0\x80"), R"("v_b64":"wIA=")");      // overlong
  EXPECT_EQ(JsonOfBytes("\xed\xa0\x80"), R"("v_b64":"7aCA")");  // a surrogate
  EXPECT_EQ(JsonOfBytes("a\xe2\x82"), R"("v_b64":"YeKC")");     // cut short
}

TEST(HttpTextTest, AMessageIsJsonWhateverItHolds) {
  std::string json;
  AppendJsonString("a\xff", &json);
  EXPECT_EQ(json, "\"a\\ufffd\"");
}

}  // namespace
}  // namespace quorate
