#include "common/tls/token.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/tls/test_authority.h"

namespace quorate {
namespace {

TEST(TokenTest, NamesItsUserAndHasOneForm) {
  const std::string token = GenerateToken("a.b@c");
  EXPECT_EQ(UserOfToken(token), "a.b@c");
  EXPECT_NE(token, GenerateToken("a.b@c"));
  for (const std::string& other :
       {token + "0", token.substr(0, token.size() - 1), token + "\n", " " + token,
        token.substr(0, token.size() - 1) + "G", GenerateToken(""), GenerateToken("a b"),
        GenerateToken(std::string(65, 'a')), std::string("quorate.")}) {
    EXPECT_EQ(UserOfToken(other), "") << other;
  }
  EXPECT_EQ(HashOfToken("abc").substr(0, 4), "\xba\x78\x16\xbf") << "FIPS 180-2, appendix B.1";
}

TEST(TokenTest, AFileIsTakenAsPeopleSaveItAndNoErrorShowsASecret) {
  const TestAuthority folder;
  const std::string path = folder.User("anna").key;
  const std::string token = GenerateToken("anna");
  for (const std::string& text : {token, token + "\n", "\xef\xbb\xbf " + token + "\r\n\r\n"}) {
    WriteTestFile(path, text);
    EXPECT_EQ(ReadTokenFile(path).value_or(""), token);
  }
  const auto is_discreet = testing::Not(testing::HasSubstr(token.substr(20)));
  for (const std::string& text :
       {std::string(), std::string("\n"), token + "\n" + token, "Bearer " + token}) {
    WriteTestFile(path, text);
    EXPECT_THAT(MessageOf(ReadTokenFile(path).status()),
                testing::AllOf(testing::HasSubstr(path), is_discreet));
  }
  EXPECT_THAT(MessageOf(ReadTokenFile(token).status()), is_discreet);
}

}  // namespace
}  // namespace quorate
