#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/redis/glob.h"

namespace quorate::redis {
namespace {

TEST(GlobTest, MatchesAsRedisDoes) {
  for (const char* pattern : {"*", "hello", "h?llo", "h*o", "*l*l*", "hello**", "h[ae]llo",
                              "h[^a]llo", "h[f-a]llo", "\\hello", "h[\\]e]llo", "hell[o"}) {
    EXPECT_TRUE(GlobMatches(pattern, "hello")) << pattern;
  }
  for (const char* pattern : {"", "hell", "Hello", "hello?", "*l", "h[^e]llo", "h[]llo", "h\\?llo",
                              "h\\*", "hell[", "hello\\"}) {
    EXPECT_FALSE(GlobMatches(pattern, "hello")) << pattern;
  }
  EXPECT_TRUE(GlobMatches("*", ""));
  EXPECT_TRUE(GlobMatches("a\\", "a\\"));
}

TEST(GlobTest, ManyStarsTakeFewSteps) {
  std::string pattern;
  for (int i = 0; i < 100; ++i) {
    pattern += "a*";
  }
  int64_t steps = 2000;
  EXPECT_FALSE(GlobMatches(pattern + "b", std::string(1000, 'a'), &steps));
  EXPECT_GT(steps, 0);
  steps = 10;
  EXPECT_FALSE(GlobMatches(pattern, std::string(1000, 'a'), &steps));
  EXPECT_EQ(steps, -1);
}

}  // namespace
}  // namespace quorate::redis
