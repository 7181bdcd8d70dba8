#include "tools/kvctl/output/ttl_text.h"

#include <cstdint>
#include <string>
#include <utility>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "quorate/options.h"

namespace quorate::kvctl {
namespace {

TEST(TtlTextTest, ReadsTimesAsPeopleTypeThem) {
  const std::pair<const char*, int64_t> table[] = {{"never", 0},
                                                   {"1ms", 1},
                                                   {"1.2ms", 2},
                                                   {"1000us", 1},
                                                   {"1.1s", 1100},
                                                   {".5s", 500},
                                                   {"90s", 90'000},
                                                   {"30m", 1'800'000},
                                                   {"30min", 1'800'000},
                                                   {"1.5h", 5'400'000},
                                                   {"1h30m", 5'400'000},
                                                   {"1h 30m", 5'400'000},
                                                   {"1h0m", 3'600'000},
                                                   {"1 day", 86'400'000},
                                                   {"7d", 604'800'000},
                                                   {"2w", 1'209'600'000},
                                                   {"2 weeks", 1'209'600'000},
                                                   {"36525d", client::kTtlMax.count()}};
  for (const auto& [text, milliseconds] : table) {
    const auto ttl = ParseTtl(text);
    ASSERT_TRUE(ttl.ok()) << ttl.status();
    EXPECT_EQ(ttl->count(), milliseconds) << text;
  }
}

TEST(TtlTextTest, ARefusalSaysWhatToTypeInstead) {
  const std::pair<const char*, const char*> table[] = {{"30", "say 30ms, 30s, 30m"},
                                                       {"0", "say never"},
                                                       {"0s", "say never"},
                                                       {"0.5ms", "say 1ms"},
                                                       {"0.0001s", "say 1ms"},
                                                       {"1ns", "say 1ms"},
                                                       {"36525d1ms", "100 years"},
                                                       {"99999999999999999999999w", "100 years"},
                                                       {"\x1b", "\\x1b"}};
  for (const auto& [text, mend] : table) {
    EXPECT_THAT(std::string(ParseTtl(text).status().message()), testing::HasSubstr(mend)) << text;
  }
  for (const char* text : {"", " ", "s", "-1s", "+1s", "1h30", "1m1h", "1m1m", "1M", "1mo", "1y",
                           "1e3s", "infs", "nan", "1..5s", "1,5s", "1s!", "1mss"}) {
    EXPECT_THAT(std::string(ParseTtl(text).status().message()), testing::HasSubstr("such as"))
        << text;
  }
}

// As when a shell's variable is not set: the record would stay for ever.
TEST(TtlTextTest, AnEmptyFlagIsNotNone) {
  EXPECT_FALSE(TtlOfFlag(std::nullopt)->has_value());
  EXPECT_THAT(std::string(TtlOfFlag("").status().message()), testing::StartsWith("--ttl: "));
}

TEST(TtlTextTest, WhatIsPrintedCanBeTyped) {
  for (int64_t count = 0; count <= client::kTtlMax.count(); count = count * 3 + 1) {
    const std::chrono::milliseconds ttl(count);
    EXPECT_EQ(ParseTtl(TtlText(ttl)).value_or(std::chrono::milliseconds(-1)).count(), count);
  }
  EXPECT_EQ(TtlText(std::chrono::hours(30 * 24 + 12)), "30d12h");
  EXPECT_EQ(TimeLeftText(std::chrono::milliseconds(1'798'765)), "29m58s");
  EXPECT_EQ(TimeLeftText(std::chrono::milliseconds(1)), "1ms");
  EXPECT_EQ(TimeLeftText(std::nullopt), "never");
}

}  // namespace
}  // namespace quorate::kvctl
