// Coordinator: values with a ttl.
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "server/quorum/coordinator_fixture.h"

namespace quorate::testing {
namespace {

using std::chrono::milliseconds;

TEST_F(CoordinatorTest, AValueWithATtlReachesThisNodeThoughAnotherOnesAnswerIsEnough) {
  partition_.write_quorum = 1;
  partition_.ttl_ms = 1000;
  ASSERT_TRUE(Write("v").ok());
  time_.RunFor(milliseconds(10));
  EXPECT_EQ(ValueOn(1), "v");
}

TEST_F(CoordinatorTest, AValueWithATtlThatIsLongOnItsWayIsNotTakenForOneOfAWrongClock) {
  partition_.ttl_ms = 60'000;
  OwnerOn(2).wire = OwnerOn(3).wire = milliseconds(1500);
  EXPECT_TRUE(Write("slow", std::chrono::seconds(10)).ok());
  time_.RunFor(std::chrono::seconds(10));
  OwnerOn(2).clock_ahead = OwnerOn(3).clock_ahead = 3'600'000'000;
  EXPECT_FALSE(Write("wrong", std::chrono::seconds(10)).ok());
  for (uint64_t node = 1; node <= 3; ++node) {
    EXPECT_EQ(ValueOn(node), "slow");
  }
}

TEST_F(CoordinatorTest, AnExpiredValueIsHiddenAndMendedAsItIs) {
  ASSERT_TRUE(Write("old").ok());
  time_.RunFor(milliseconds(10));
  const auto before = OwnerOn(1).values;
  partition_.ttl_ms = 1000;
  ASSERT_TRUE(Write("new").ok());
  EXPECT_NEAR(static_cast<double>(Read()->ttl_ms), 1000, 20);
  time_.RunFor(std::chrono::seconds(1));
  OwnerOn(1).values = before;
  EXPECT_FALSE(Read()->found);
  time_.RunFor(milliseconds(10));
  EXPECT_EQ(ValueOn(1), "new");
  EXPECT_EQ(OwnerOn(1).values["k"].expiry_us(), OwnerOn(2).values["k"].expiry_us());
}

constexpr WallMicros kHourAheadUs = 3'600'000'000;

TEST_F(CoordinatorTest, AnExpiryThatAnAtomicReadHasReportedHoldsWhateverTheClocksSayLater) {
  partition_.atomic = partition_.linearizable = partition_.settles_expiry = true;
  partition_.ttl_ms = 1000;
  ASSERT_TRUE(Write("v").ok());
  time_.RunFor(std::chrono::seconds(2));
  OwnerOn(1).clock_ahead = -kHourAheadUs;  // the others outvote it
  const QuorumRead expired = Read().value();
  EXPECT_FALSE(expired.found);
  EXPECT_TRUE(expired.linearizable);
  OwnerOn(2).clock_ahead = OwnerOn(3).clock_ahead = -kHourAheadUs;
  EXPECT_FALSE(Read()->found);
  OwnerOn(1).clock_ahead = OwnerOn(2).clock_ahead = OwnerOn(3).clock_ahead = 0;
  ASSERT_TRUE(Write("later").ok());
  EXPECT_EQ(Read()->value, "later");
}

TEST_F(CoordinatorTest, OneFastClockExpiresNothingInAtomicMode) {
  partition_.atomic = partition_.settles_expiry = true;
  partition_.ttl_ms = 60'000;
  ASSERT_TRUE(Write("v").ok());
  OwnerOn(1).clock_ahead = kHourAheadUs;
  EXPECT_EQ(Read()->value, "v");
  OwnerOn(3).silent = true;
  EXPECT_EQ(Read()->value, "v");
  EXPECT_EQ(ValueOn(1), "v");
}

TEST_F(CoordinatorTest, AnAtomicDeleteJudgesExpiryByTheOwnersClocksAsAGetDoes) {
  partition_.atomic = partition_.settles_expiry = true;
  partition_.ttl_ms = 60'000;
  const auto existed = [this](WallMicros first, WallMicros second, WallMicros third) {
    OwnerOn(1).clock_ahead = OwnerOn(2).clock_ahead = OwnerOn(3).clock_ahead = 0;
    EXPECT_TRUE(Write("v").ok());
    time_.RunFor(std::chrono::seconds(59));
    OwnerOn(1).clock_ahead = first;
    OwnerOn(2).clock_ahead = second;
    OwnerOn(3).clock_ahead = third;
    const bool reported = Write("").value().existed;
    EXPECT_FALSE(Read()->found);
    return reported;
  };
  EXPECT_TRUE(existed(0, 0, 0));
  EXPECT_TRUE(existed(0, kHourAheadUs, 0));
  EXPECT_FALSE(existed(0, kHourAheadUs, kHourAheadUs));
}

TEST_F(CoordinatorTest, AnAtomicDeleteFindsAValueThatOnlyItsCoordinatorsClockHasExpired) {
  partition_.atomic = partition_.settles_expiry = true;
  partition_.ttl_ms = 1000;
  ASSERT_TRUE(Write("v").ok());
  time_.RunFor(milliseconds(1100));
  OwnerOn(2).clock_ahead = OwnerOn(3).clock_ahead = -500'000;
  ASSERT_TRUE(Read()->found);
  EXPECT_TRUE(Write("").value().existed);
}

TEST_F(CoordinatorTest, AnAtomicScanWritesBackValuesDeletionsAndExpiries) {
  partition_.atomic = partition_.settles_expiry = true;
  const std::string older = Version::Make(1, 10).ToBytes();
  const std::string newer = Version::Make(1, 20).ToBytes();
  for (uint64_t node = 1; node <= 3; ++node) {
    for (const char* key : {"deleted", "expired", "put", "stays"}) {
      OwnerOn(node).values[key].set_version(older);
      OwnerOn(node).values[key].set_value("old");
    }
    OwnerOn(node).values["expired"].set_expiry_us(1);
  }
  OwnerOn(1).values["deleted"].set_version(newer);
  OwnerOn(1).values["deleted"].set_deleted(true);
  OwnerOn(1).values["put"].set_version(newer);
  OwnerOn(1).values["put"].set_value("new");
  context_.ask_page = [this](const QuorumPartition&, const QuorumPartition::Owner& owner,
                             const PageQuery&, MonotonicTime, Callback<PageAnswer> done) {
    PageAnswer page;
    for (const auto& [key, stored] : owners_[owner.node].values) {
      if (stored.deleted()) {
        page.deleted.push_back(static_cast<uint32_t>(page.entries.size()));
      }
      kv::v1::ScanEntry& entry = page.entries.emplace_back();
      entry.set_key(key);
      entry.set_version(stored.version());
      entry.set_expiry_us(stored.expiry_us());
    }
    // No owner that the read of this key asks has its delete.
    if (owner.node == NodeId(1)) {
      page.deleted.push_back(static_cast<uint32_t>(page.entries.size() - 1));
      page.entries.back().set_version(Version::Make(1, 20).ToBytes());
    }
    done(std::move(page));
  };
  std::optional<absl::StatusOr<PageAnswer>> page;
  coordinator_.ReadPage(partition_,
                        {.begin = "", .end = "", .limit = 10, .bytes_max = 1000, .keys_only = true},
                        time_.Now() + std::chrono::seconds(2),
                        [&](absl::StatusOr<PageAnswer> got) { page = std::move(got); });
  time_.RunUntil([&] { return page.has_value(); });
  const std::vector<kv::v1::ScanEntry> entries = page.value().value().entries;
  ASSERT_EQ(entries.size(), 2U);
  EXPECT_EQ(entries[1].key(), "stays");
  EXPECT_EQ(entries[0].key(), "put");
  EXPECT_EQ(entries[0].value(), "");
  EXPECT_EQ(OwnerOn(2).values["put"].value(), "new");
  EXPECT_TRUE(OwnerOn(2).values["deleted"].deleted());
  EXPECT_TRUE(OwnerOn(2).values["expired"].deleted());
}

TEST_F(CoordinatorTest, AnAtomicScanEndsItsPageEarlyIfWritingBackTakesLong) {
  partition_.atomic = true;
  PageAnswer of_first;
  for (int key = 100; key < 300; ++key) {
    kv::v1::ScanEntry& entry = of_first.entries.emplace_back();
    entry.set_key(std::to_string(key));
    entry.set_version(Version::Make(1, 10).ToBytes());
    OwnerOn(1).values[entry.key()].set_version(entry.version());
  }
  OwnerOn(2).way = OwnerOn(3).way = milliseconds(100);
  context_.ask_page = [&](const QuorumPartition&, const QuorumPartition::Owner& owner,
                          const PageQuery&, MonotonicTime, Callback<PageAnswer> done) {
    done(owner.node == NodeId(1) ? of_first : PageAnswer());
  };
  std::optional<absl::StatusOr<PageAnswer>> answer;
  coordinator_.ReadPage(partition_,
                        {.begin = "",
                         .end = "",
                         .limit = 1000,
                         .bytes_max = 100'000,
                         .reading_max = milliseconds(500)},
                        time_.Now() + std::chrono::seconds(2),
                        [&](absl::StatusOr<PageAnswer> got) { answer = std::move(got); });
  time_.RunUntil([&] { return answer.has_value(); });
  const PageAnswer page = answer.value().value();
  ASSERT_EQ(page.entries.size(), 64U) << "two rounds of 400 ms";
  EXPECT_TRUE(page.more);
  EXPECT_EQ(page.through, "163");
}

}  // namespace
}  // namespace quorate::testing
