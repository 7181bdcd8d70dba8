#include "server/replication/raft_groups/preferred_leader.h"

#include "gtest/gtest.h"

namespace quorate {
namespace {

using std::chrono::seconds;

constexpr Duration kReturnDelay = seconds(10);

// Looks each second for the next return; how many seconds that took.
int SecondsToReturn(PreferredLeader* to, MonotonicTime* now) {
  for (int waited = 0; waited < 10'000; ++waited, *now += seconds(1)) {
    if (to->IsDue(/*fit=*/true, *now)) {
      return waited;
    }
  }
  return -1;
}

TEST(LeadershipReturnTest, IsDueOnceTheMemberWasFitWithoutABreak) {
  PreferredLeader to(kReturnDelay);
  MonotonicTime now{seconds(100)};
  EXPECT_FALSE(to.IsDue(/*fit=*/true, now));
  now += seconds(9);
  EXPECT_FALSE(to.IsDue(/*fit=*/false, now));
  EXPECT_EQ(SecondsToReturn(&to, &now), 10);
}

TEST(LeadershipReturnTest, WaitsLongerEachTimeThatLeadershipComesBack) {
  PreferredLeader to(kReturnDelay);
  MonotonicTime now{seconds(100)};
  for (const int waited : {10, 10, 20, 40, 80, 160, 320, 600, 600}) {
    EXPECT_EQ(SecondsToReturn(&to, &now), waited);
  }
  now += seconds(1200);
  EXPECT_EQ(SecondsToReturn(&to, &now), 600) << "as was due when it left";
  EXPECT_EQ(SecondsToReturn(&to, &now), 10) << "that one had lasted";
}

}  // namespace
}  // namespace quorate
