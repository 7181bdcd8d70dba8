#include "server/replication/change_feed.h"

#include <string>

#include "gtest/gtest.h"

namespace quorate {
namespace {

class ChangeFeedTest : public ::testing::Test {
 protected:
  using Stamps = std::vector<uint64_t>;
  static constexpr GroupId kOne{1};
  static constexpr GroupId kOther{2};

  ChangeFeedTest() {
    feed_.Listen([this] { ++told_; });
    feed_.Want(kOne);
    feed_.Want(kOther);
  }
  // A row for each stamp behind `after`.
  void Publish(GroupId group, uint64_t after, uint64_t through, size_t value_bytes = 0,
               uint32_t era = 1) {
    ChangeFeed::Update news{
        .group = group, .after_stamp = after, .head = {.era = era, .stamp = through}};
    for (uint64_t stamp = after + 1; stamp <= through; ++stamp) {
      auto row = std::make_shared<internal::v1::ChangeRow>();
      row->set_stamp(stamp);
      row->add_changes()->set_value(std::string(value_bytes, 'v'));
      news.rows.push_back(std::move(row));
    }
    feed_.Publish({news});
  }
  std::optional<Stamps> Read(GroupId group, uint64_t after, uint64_t through) {
    Stamps stamps;
    const bool whole = feed_.Read(group, 1, after, through, [&](const ChangeFeed::Row& row) {
      stamps.push_back(row->stamp());
      return true;
    });
    return whole ? std::optional(stamps) : std::nullopt;
  }

  ChangeFeed feed_{100'000, 150'000};
  int told_ = 0;
};

TEST_F(ChangeFeedTest, GivesExactlyTheRowsBetweenTwoStamps) {
  Publish(kOne, 10, 100);
  Publish(kOne, 100, 210);
  EXPECT_EQ(Read(kOne, 99, 102), (Stamps{100, 101, 102}));
  EXPECT_EQ(Read(kOne, 10, 210).value_or(Stamps()).size(), 200u);
  EXPECT_EQ(Read(kOne, 9, 12), std::nullopt);
  EXPECT_EQ(Read(kOne, 209, 211), std::nullopt);
}

TEST_F(ChangeFeedTest, WhatASnapshotOrAnotherEraSkipsIsAGap) {
  Publish(kOne, 0, 3);
  Publish(kOne, 7, 9);
  EXPECT_EQ(Read(kOne, 3, 9), std::nullopt);
  EXPECT_EQ(Read(kOne, 7, 9), (Stamps{8, 9}));
  Publish(kOne, 9, 10, 0, /*era=*/2);
  EXPECT_EQ(Read(kOne, 9, 10), std::nullopt);
}

TEST_F(ChangeFeedTest, ThePartitionAndTheNodeAreBounded) {
  Publish(kOne, 0, 99, 10'000);
  feed_.MarkSeen(kOne, 99);
  Publish(kOne, 99, 100, 10'000);
  EXPECT_LT(feed_.bytes(), 115'000u);
  EXPECT_EQ(Read(kOne, 80, 100), std::nullopt);
  EXPECT_EQ(Read(kOne, 98, 100), (Stamps{99, 100}));
  Publish(kOther, 0, 1, 105'000);
  EXPECT_LE(feed_.bytes(), 150'000u);
  EXPECT_TRUE(Read(kOther, 0, 1).has_value()) << "the oldest give way";
  feed_.Drop(kOne);
  feed_.Drop(kOther);
  EXPECT_EQ(feed_.bytes(), 0u);
  EXPECT_FALSE(feed_.IsWanted(kOne));
}

TEST_F(ChangeFeedTest, FreeMemoryKeepsOnlyTheRowsSinceItsLastCall) {
  Publish(kOne, 0, 9, 10'000);
  feed_.FreeMemory();
  EXPECT_EQ(Read(kOne, 0, 2), (Stamps{1, 2}));
  Publish(kOne, 9, 10);
  feed_.FreeMemory();
  EXPECT_EQ(Read(kOne, 8, 10), std::nullopt);
  EXPECT_EQ(Read(kOne, 9, 10), Stamps{10});
}

TEST_F(ChangeFeedTest, RowsThatNoPollHasSeenOutliveThePartitionsBound) {
  Publish(kOne, 0, 13, 10'000);
  EXPECT_EQ(Read(kOne, 0, 2), (Stamps{1, 2}));
}

TEST_F(ChangeFeedTest, ARowAboveTheBoundOutlivesTheNextOne) {
  Publish(kOne, 0, 1, 120'000);
  feed_.MarkSeen(kOne, 1);
  Publish(kOne, 1, 2);
  EXPECT_EQ(Read(kOne, 0, 2), (Stamps{1, 2}));
}

TEST_F(ChangeFeedTest, TellsOnceUntilTheNewsAreTaken) {
  Publish(kOne, 0, 1);
  Publish(kOther, 0, 1);
  EXPECT_EQ(told_, 1);
  EXPECT_EQ(feed_.TakeUpdatedGroups().size(), 2u);
  Publish(kOne, 1, 1);
  EXPECT_EQ(told_, 1);
  Publish(kOne, 1, 2);
  EXPECT_EQ(told_, 2);
}

TEST_F(ChangeFeedTest, KeepsTheLatestMessagesThoughNobodyWantsThem) {
  const auto publish = [this](uint64_t stamp) {
    auto row = std::make_shared<internal::v1::ChangeRow>();
    row->set_stamp(stamp);
    row->add_messages()->set_payload(std::string(10'000, 'm'));
    feed_.Publish({{.group = kOne,
                    .after_stamp = stamp - 1,
                    .head = {.era = 1, .stamp = stamp, .has_effects = true},
                    .rows = {row},
                    .had_effects = stamp > 10}});
  };
  feed_.Drop(kOne);
  publish(10);
  feed_.Want(kOne);
  feed_.Drop(kOne);
  EXPECT_EQ(Read(kOne, 0, 10), Stamps{10}) << "there are none before the first effects";
  for (uint64_t stamp = 11; stamp <= 21; ++stamp) {
    publish(stamp);
  }
  EXPECT_EQ(Read(kOne, 10, 21), std::nullopt);
  EXPECT_EQ(Read(kOne, 19, 21), (Stamps{20, 21}));
  EXPECT_EQ(told_, 0);
}

}  // namespace
}  // namespace quorate
