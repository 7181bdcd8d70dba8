#include "client/src/calls/retry_budget.h"

#include <chrono>

#include "common/testing/manual_loops.h"
#include "gtest/gtest.h"

namespace quorate::client {
namespace {

TEST(RetryBudgetTest, DelaysAFloodOfOneKeyspaceUntilItsCallsSucceed) {
  const ManualScheduler time;
  RetryBudget budget;
  const auto delay_ms = [&](const std::string& keyspace, int seconds_left) {
    return budget.Take(keyspace, 100, time.Now(), time.Now() + std::chrono::seconds(seconds_left)) /
           std::chrono::milliseconds(1);
  };
  for (int retry = 0; retry < 300; ++retry) {
    ASSERT_EQ(delay_ms("flood", 60), 5 * (retry - 100));
  }
  EXPECT_EQ(delay_ms("flood", 1), 500) << "the call keeps time for the attempt";
  EXPECT_LE(delay_ms("other", 60), 0);
  for (int success = 0; success < 250; ++success) {
    budget.NoteSuccess("flood", 100, time);
  }
  EXPECT_LE(delay_ms("flood", 60), 0);
}

}  // namespace

}  // namespace quorate::client
