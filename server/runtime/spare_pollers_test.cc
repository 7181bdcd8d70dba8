#include "server/runtime/spare_pollers.h"

#include <atomic>
#include <chrono>

#include "gtest/gtest.h"

namespace quorate {
namespace {

TEST(SparePollersTest, HelpOnlyAPollerThatWorksWithoutFinishingAnEvent) {
  std::atomic<int> polls{0};
  SparePollers spares(1, [&polls] { ++polls; });
  std::atomic<uint64_t>* const events = spares.Watch();
  const auto work_for = [&](auto time, uint64_t events_a_step) {
    const auto end = std::chrono::steady_clock::now() + time;
    while (polls == 0 && std::chrono::steady_clock::now() < end) {
      *events += events_a_step;
    }
  };
  work_for(std::chrono::milliseconds(300), 1);
  EXPECT_EQ(polls, 0);
  work_for(std::chrono::seconds(20), 0);
  EXPECT_GT(polls, 0);
  spares.Stop();
  EXPECT_FALSE(spares.needed());
}

}  // namespace
}  // namespace quorate
