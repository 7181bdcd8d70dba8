#include "server/service/read_ahead.h"

#include "gtest/gtest.h"

namespace quorate {
namespace {

using Next = ReadAhead::Next;

constexpr size_t kMax = 4000;

// Begins as many as it may.
size_t BeginAll(ReadAhead* ahead) {
  size_t begun = 0;
  while (begun < 1000 && ahead->NextAction() == Next::kRead) {
    ahead->Begin();
    ++begun;
  }
  return begun;
}

TEST(ReadAheadTest, AsManyAreReadAsFitIfTheyAreAsExpected) {
  ReadAhead ahead(kMax, /*expected=*/1000);
  EXPECT_EQ(BeginAll(&ahead), 4U);
  EXPECT_EQ(ahead.NextAction(), Next::kWait);
  for (int i = 0; i < 4; ++i) {
    EXPECT_TRUE(ahead.End(900));
  }
  EXPECT_EQ(ahead.NextAction(), Next::kFull) << "the next one would be read for nothing";
}

TEST(ReadAheadTest, TheFirstValueFitsHoweverLarge) {
  ReadAhead ahead(kMax, /*expected=*/10 * kMax);
  EXPECT_EQ(BeginAll(&ahead), 1U);
  EXPECT_TRUE(ahead.End(10 * kMax));
  EXPECT_EQ(ahead.NextAction(), Next::kFull);
}

TEST(ReadAheadTest, SmallValuesAfterLargeOnesAreSoonReadTogether) {
  ReadAhead ahead(kMax, /*expected=*/10 * kMax);
  for (int i = 0; i < 12; ++i) {
    ASSERT_EQ(ahead.NextAction(), Next::kRead) << "an answer that is all but empty is not full";
    ahead.Begin();
    ASSERT_TRUE(ahead.End(1));
  }
  EXPECT_GE(BeginAll(&ahead), 64U);
}

TEST(ReadAheadTest, AfterOneThatDidNotFitNothingIsReadButWhatIsHereIsKept) {
  ReadAhead ahead(kMax, /*expected=*/1);
  for (int i = 0; i < 3; ++i) {
    ahead.Begin();
  }
  EXPECT_TRUE(ahead.End(3000));
  EXPECT_FALSE(ahead.End(3000));
  EXPECT_EQ(ahead.NextAction(), Next::kFull);
  EXPECT_TRUE(ahead.End(10));
}

TEST(ReadAheadTest, WhatIsUnderWayCountsAsHeld) {
  ReadAhead ahead(kMax, /*expected=*/1000);
  ahead.Begin();
  ahead.Begin();
  EXPECT_EQ(ahead.bytes(), 2000U);
  EXPECT_TRUE(ahead.End(1500));
  EXPECT_EQ(ahead.bytes(), 3000U);
}

TEST(ValueSizesTest, EachKeyspaceHasItsOwn) {
  ValueSizes sizes;
  const size_t unknown = sizes.Expected(1);
  sizes.Note(1, 77);
  EXPECT_EQ(sizes.Expected(1), 77U);
  EXPECT_EQ(sizes.Expected(2), unknown);
  for (uint64_t id = 2; id <= 2000; ++id) {
    sizes.Note(id, 5);
  }
  EXPECT_EQ(sizes.Expected(1), unknown) << "there is a bound";
}

}  // namespace
}  // namespace quorate
