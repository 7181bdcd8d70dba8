#include "common/address.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate {
namespace {

TEST(AddressTest, IsTakenAsMeant) {
  for (const char* text : {"db-1:7400", " db-1:7400\r", "http://db-1:7400/", "https://db-1:7400"}) {
    EXPECT_EQ(ParseAddress(text).value().address, "db-1:7400") << text;
  }
  EXPECT_TRUE(ParseAddress("https://[::1]:7400")->wants_tls);
  EXPECT_FALSE(ParseAddress("http://[::1]:7400")->wants_tls);
  EXPECT_THAT(SplitList("a:1, b:2;c:3\n d:4,"), testing::ElementsAre("a:1", "b:2", "c:3", "d:4"));
}

TEST(AddressTest, ARefusalNamesTheCause) {
  for (const auto& [text, cause] :
       {std::pair("7400", "write 127.0.0.1:7400"), std::pair(":7400", "write 127.0.0.1:7400"),
        std::pair("db-1", "no port"), std::pair("[::1]", "no port"), std::pair("", "no port"),
        std::pair("::1:7400", "brackets"), std::pair("db:0", "1 to 65535"),
        std::pair("db:74000", "1 to 65535"), std::pair("redis://db:7400", "leave out redis://"),
        std::pair("\"db:7400", "characters")}) {
    EXPECT_THAT(std::string(ParseAddress(text).status().message()), testing::HasSubstr(cause));
  }
}

TEST(AddressTest, ANameThatBeginsLikeLoopbackIsNotLoopback) {
  EXPECT_TRUE(IsLoopback("127.0.0.2:1"));
  EXPECT_TRUE(IsLoopback("[::1]:1"));
  EXPECT_FALSE(IsLoopback("127.example.org:1"));
}

}  // namespace
}  // namespace quorate
