#include "tools/kvctl/cli/moment.h"

#include <cstdlib>
#include <ctime>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace quorate::kvctl {
namespace {

class MomentTest : public ::testing::Test {
 protected:
  MomentTest() { setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1); }
  ~MomentTest() override { unsetenv("TZ"); }

  std::string InUtc(const std::string& text) {
    const auto time = ParseMoment(text, now_);
    return time.ok() ? absl::FormatTime("%F %H:%M:%E*S", *time, absl::UTCTimeZone())
                     : time.status().ToString();
  }

  const absl::Time now_ = absl::FromCivil(absl::CivilHour(2026, 3, 2, 12), absl::UTCTimeZone());
};

TEST_F(MomentTest, TakesTimesAsPeopleAndDateWriteThem) {
  for (const char* text :
       {"2026-03-01T14:05:00Z", "2026-03-01 15:05", "2026-03-01 14:05 UTC",
        "2026-03-01 15:05:00 CET", "2026-03-01T23:05:00,000+09:00", "2026-03-01 09:05 -0500",
        "Sun Mar  1 15:05:00 CET 2026", "Sun Mar  1 02:05:00 PM UTC 2026",
        "Sun 01 Mar 2026 03:05:00 PM CET", "Sun  1 Mar 14:05:00 GMT 2026",
        "Sun, 01 Mar 2026 15:05:00 +0100", "yesterday 15:05", "21h55m ago", "@1772373900"}) {
    EXPECT_EQ(InUtc(text), "2026-03-01 14:05:00") << text;
  }
  EXPECT_EQ(InUtc("2026-07-01"), "2026-06-30 22:00:00");
  EXPECT_EQ(InUtc("9:30"), "2026-03-02 08:30:00");
  EXPECT_EQ(InUtc(LocalTimeText(now_)), InUtc("now"));
}

TEST_F(MomentTest, RefusesWhatItWouldHaveToGuess) {
  for (const char* text : {"", "03/01/2026", "26-03-01", "2026-02-30", "10 ago",
                           "2026-03-01 15:05 IST", "2026-03-29 02:30", "2026-10-25 02:30"}) {
    EXPECT_THAT(InUtc(text), ::testing::StartsWith("INVALID")) << text;
  }
  EXPECT_EQ(InUtc("2026-10-25 02:30 CEST"), "2026-10-25 00:30:00");
  setenv("TZ", "Europe/Nowhere", 1);
  EXPECT_THAT(InUtc("2026-03-01 15:05"), ::testing::HasSubstr("TZ"));
}

}  // namespace
}  // namespace quorate::kvctl
