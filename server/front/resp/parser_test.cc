#include "server/front/resp/parser.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate::resp {
namespace {

// Returns each command as its arguments in brackets, and each error.
std::string ParseInPieces(std::string_view input, size_t piece_bytes, bool authenticated = true) {
  Parser parser;
  std::string found;
  while (!input.empty()) {
    std::string_view piece = input.substr(0, piece_bytes);
    const size_t offered = piece.size();
    const Parser::Result result = parser.Parse(&piece, authenticated);
    input.remove_prefix(offered - piece.size());
    if (result == Parser::Result::kBroken) {
      return found + parser.error();
    }
    if (result != Parser::Result::kIncomplete) {
      for (const std::string& argument : parser.command().arguments()) {
        found += "[" + argument + "]";
      }
      found += result == Parser::Result::kCommand ? ";" : "too large;";
      parser.Release();
    }
  }
  return found;
}

TEST(ParserTest, FindsTheSameCommandsHoweverTheInputIsCut) {
  const std::string input =
      "*3\r\n$3\r\nSET\r\n$0\r\n\r\n$4\r\na\r\nb\r\n\r\n*0\r\n*-5\r\n  get\tk \n"
      R"(x "a \x41\n\"" 'b\n\'' c"d e" "")"
      "\r\n";
  for (size_t bytes = 1; bytes <= input.size(); ++bytes) {
    EXPECT_EQ(ParseInPieces(input, bytes), "[SET][][a\r\nb];[get][k];[x][a A\n\"][b\\n'][cd e][];");
  }
}

TEST(ParserTest, ReportsTheProtocolErrorsOfRedis) {
  const std::string endless(70'000, '1');
  for (const auto& [input, error] : std::vector<std::pair<std::string, std::string>>{
           {"*3000000000\r\n", "invalid multibulk length"},
           {"*x\r\n", "invalid multibulk length"},
           {"*1\r\nfoo\r\n", "expected '$', got 'f'"},
           {"*1\r\n$-1\r\n", "invalid bulk length"},
           {"*1\r\n$2000000000\r\n", "invalid bulk length"},
           {"get \"a\r\n", "unbalanced quotes in request"},
           {"get 'a'b\r\n", "unbalanced quotes in request"},
           {endless, "too big inline request"},
           {"*" + endless, "too big mbulk count string"},
           {"*1\r\n$" + endless, "too big bulk count string"}}) {
    EXPECT_EQ(ParseInPieces(input, 1000), "ERR Protocol error: " + error);
  }
}

TEST(ParserTest, AllowsLittleBeforeAuthentication) {
  EXPECT_THAT(ParseInPieces("*11\r\n", 9, false), testing::HasSubstr("unauthenticated multibulk"));
  EXPECT_THAT(ParseInPieces("*1\r\n$16385\r\n", 9, false),
              testing::HasSubstr("unauthenticated bulk"));
}

TEST(ParserTest, SkipsACommandThatIsTooLarge) {
  const std::string head = "*3\r\n$1\r\na\r\n$" + std::to_string(kCommandBytesMax) + "\r\n";
  EXPECT_EQ(ParseInPieces(head, 4096), "[a]too large;");
  EXPECT_EQ(
      ParseInPieces(head + std::string(kCommandBytesMax, '\n') + "\r\n$1\r\nb\r\n*1\r\n$1\r\nc\r\n",
                    4096),
      "[a]too large;[c];");
}

TEST(ParserTest, TakesOneNestedReply) {
  for (const std::string reply : {"+5\r\n", "$-1\r\n", "*-1\r\n", "$0\r\n\r\n", "$4\r\n*1\r\n\r\n",
                                  "*2\r\n%1\r\n:3\r\n_\r\n~1\r\n=5\r\ntxt:\n\r\n"}) {
    const std::string both = reply + ":1\r\n";
    std::string_view rest = both;
    EXPECT_EQ(TakeReply(&rest), reply);
    EXPECT_EQ(rest, ":1\r\n");
  }
}

}  // namespace
}  // namespace quorate::resp
