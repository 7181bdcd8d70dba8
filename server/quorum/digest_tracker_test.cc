#include "server/quorum/digest_tracker.h"

#include <chrono>
#include <cstdint>
#include <vector>

#include "gtest/gtest.h"
#include "server/replication/applying/record_digest.h"

namespace quorate {
namespace {

// Two owners' digests, of which a test changes parts.
class DigestWatchTest : public ::testing::Test {
 protected:
  // Some time later.
  void Look(Duration after = DigestTracker::kSettled) {
    now_ += after;
    watch_.Look(now_, here_, there_);
  }

  MonotonicTime now_{std::chrono::hours(1)};
  std::vector<uint64_t> here_ = std::vector<uint64_t>(RecordDigest::kParts, 7);
  std::vector<uint64_t> there_ = here_;
  DigestTracker watch_;
};

TEST_F(DigestWatchTest, EqualAtOnceIsEqual) {
  EXPECT_FALSE(watch_.AllEqual()) << "nobody has looked";
  Look();
  EXPECT_TRUE(watch_.AllEqual());
}

TEST_F(DigestWatchTest, WhatIsOnItsWayIsNoDifference) {
  here_[5] = 1;
  Look();
  EXPECT_FALSE(watch_.AllEqual());
  there_[5] = 1;  // has arrived
  here_[9] = 2;   // and others are on their way
  Look();
  EXPECT_TRUE(watch_.AllEqual());
  EXPECT_EQ(watch_.lasting(), "");
}

TEST_F(DigestWatchTest, WhatStaysDifferentIsCompared) {
  here_[5] = 1;
  there_[2047] = 3;
  Look();
  EXPECT_EQ(watch_.lasting(), "");
  Look(DigestTracker::kSettled / 2);
  EXPECT_EQ(watch_.lasting(), "") << "a write may take as long";
  there_[2047] = here_[2047];
  Look(DigestTracker::kSettled / 2);
  EXPECT_EQ(watch_.lasting(), DifferingParts(here_, there_));
  EXPECT_FALSE(watch_.AllEqual());
}

// Method: one record is missing there, and others of its part are always on their way but for every
// fourth look.
TEST_F(DigestWatchTest, WhatIsMissingShowsUnderConstantWrites) {
  constexpr uint64_t kMissing = 0xabcdef;
  int looks = 0;
  while (watch_.lasting().empty()) {
    ASSERT_LT(looks, 10);
    ++looks;
    there_[5] = static_cast<uint64_t>(looks) << 32;
    const uint64_t on_its_way = looks % 4 == 0 ? 0 : static_cast<uint64_t>(looks);
    here_[5] = there_[5] ^ kMissing ^ on_its_way;
    Look();
  }
  EXPECT_EQ(looks, 8);
}

TEST_F(DigestWatchTest, APartThatIsWrittenAllTheTimeIsNotCompared) {
  for (uint64_t look = 100; look < 200; ++look) {
    here_[5] = look;
    Look();
    ASSERT_EQ(watch_.lasting(), "");
    ASSERT_FALSE(watch_.AllEqual());
  }
}

// What it lacks otherwise would never be found.
TEST_F(DigestWatchTest, AKeyThatIsNeverAtRestHidesOthersForAnHourAtMost) {
  constexpr Duration kBetween = std::chrono::seconds(5);
  here_[5] = 100;
  Look();
  const MonotonicTime begun = now_;
  while (watch_.lasting().empty()) {
    ASSERT_LT(now_ - begun, std::chrono::hours(2));
    ++here_[5];
    Look(kBetween);
  }
  EXPECT_EQ(now_ - begun, std::chrono::hours(1));
  EXPECT_EQ(watch_.lasting(), DifferingParts(here_, there_));
}

}  // namespace
}  // namespace quorate
