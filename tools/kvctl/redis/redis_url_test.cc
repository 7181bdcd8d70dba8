#include "tools/kvctl/redis/redis_url.h"

#include <gtest/gtest.h>

namespace quorate::kvctl {
namespace {

TEST(RedisUrlTest, ReadsAllParts) {
  const RedisUrl url = ParseRedisUrl("rediss://a%3Ab:p@s/s:%25@[::1]:7000/3").value();
  EXPECT_TRUE(url.options.tls && url.names_database);
  EXPECT_EQ(url.options.user, "a:b");
  EXPECT_EQ(url.options.password, "p@s/s:%");
  EXPECT_EQ(url.options.address, "[::1]:7000");
  EXPECT_EQ(url.options.database, 3U);
  const RedisUrl plain = ParseRedisUrl("redis://host/").value();
  EXPECT_FALSE(plain.options.tls || plain.names_database);
  EXPECT_EQ(plain.options.address, "host:6379");
}

TEST(RedisUrlTest, RefusesMistakesWithoutQuotingThem) {
  for (const char* text :
       {"secret", "http://:secret@h", "redis://", "redis://secret@h:1", "redis://u:secret",
        "redis://:secret%@h", "redis://:secret%4@h", "redis://h:65536", "redis://h/-1",
        "redis://h/4294967296", "redis://h?password=secret", "redis://[::1"}) {
    const absl::Status status = ParseRedisUrl(text).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << text;
    EXPECT_EQ(status.ToString().find("secret"), std::string::npos) << text;
  }
}

TEST(RedisUrlTest, HidesPasswordsInMessages) {
  EXPECT_EQ(WithoutUrlPasswords("'redis://u:a @b@h' is wrong, a@b", {"a@b", "redis://u:a @b@h"}),
            "'redis://***@h' is wrong, a@b");
}

}  // namespace

}  // namespace quorate::kvctl
