#include "common/text_parsing.h"

#include <gtest/gtest.h>

namespace quorate {
namespace {

TEST(TypedTextTest, SizesAreReadInEveryUsualSpelling) {
  for (const char* text : {"1572864", "1536KiB", "1536k", "1.5MiB", "1.5 mib", "1.5Mi", "1.5M"}) {
    EXPECT_EQ(ParseSize(text).value_or(0), 1'572'864U) << text;
  }
  EXPECT_EQ(ParseSize("2 GB").value_or(0), 2'000'000'000U);
  EXPECT_EQ(ParseSize("9007199254740993").value_or(0), 9'007'199'254'740'993U);
  for (const char* text : {"", "MiB", "-1", "1,5MiB", "1.000", "1e3", "1MiBs", "9999999TiB"}) {
    EXPECT_FALSE(ParseSize(text).ok()) << text;
  }
}

TEST(TypedTextTest, ASizeIsPrintedAsItIsRead) {
  for (const uint64_t bytes : {0ULL, 1023ULL, 1024ULL, 1025ULL << 10, 3ULL << 30, 1ULL << 40}) {
    EXPECT_EQ(ParseSize(SizeText(bytes)).value_or(1), bytes);
  }
  EXPECT_EQ(SizeText(256 << 20), "256MiB");
}

TEST(TypedTextTest, TimesNeedUnitsThatDescend) {
  EXPECT_EQ(ParseMilliseconds("1m30s"), 90'000);
  EXPECT_EQ(ParseMilliseconds("1.5 minutes"), 90'000);
  for (const char* text : {"", "5", "30s1m", "5x", "-1s"}) {
    EXPECT_EQ(ParseMilliseconds(text), std::nullopt) << text;
  }
}

TEST(TypedTextTest, OnlyWhatIsNearIsSuggested) {
  const std::vector<std::string> known = {"status", "scan", "keyspace", "get"};
  EXPECT_EQ(NearestWord("stauts", known), "status");
  EXPECT_EQ(NearestWord("keysp", known), "keyspace");
  EXPECT_EQ(NearestWord("GET", known), "get");
  EXPECT_EQ(NearestWord("frobnicate", known), "");
  EXPECT_EQ(NearestWord("x", known), "");
}

TEST(RequestIdTextTest, NeedsAClientIdAndTwoNumbers) {
  const std::string hex = std::string(16, 'a') + std::string(16, 'A');
  const auto id = ParseRequestIdText(hex + "-7-18446744073709551615").value_or(ParsedRequestId());
  EXPECT_EQ(id.client_id, std::string(16, '\xaa'));
  EXPECT_EQ(id.sequence, 7U);
  EXPECT_EQ(id.cluster_time_us, UINT64_MAX);
  for (const char* rest :
       {"", "-1", "-1-", "--1", "-1-2-3", "-+1-2", "a-1-2", "aa-1-2", "-1-18446744073709551616"}) {
    EXPECT_FALSE(ParseRequestIdText(hex + rest)) << rest;
  }
}

}  // namespace
}  // namespace quorate
