#include "server/maintenance/purge_requests.h"

#include "gtest/gtest.h"

namespace quorate {
namespace {

using std::chrono::seconds;

constexpr MonotonicTime kBegin{std::chrono::hours(1)};

internal::v1::PolicyReport WishFor(uint64_t keyspace_id, uint64_t floor) {
  internal::v1::PolicyReport report;
  report.set_keyspace_id(keyspace_id);
  report.set_purge_floor(floor);
  return report;
}

TEST(PurgeWishesTest, TheLowestFloorCountsOnceEnoughNodesHaveOne) {
  PurgeRequests wishes;
  EXPECT_FALSE(wishes.Floor(1, 1).has_value());
  wishes.Hear(NodeId(1), WishFor(1, 70), kBegin);
  EXPECT_FALSE(wishes.Floor(1, 2).has_value());
  wishes.Hear(NodeId(2), WishFor(1, 50), kBegin);
  EXPECT_EQ(wishes.Floor(1, 2), 50U);
  wishes.Hear(NodeId(2), WishFor(1, 60), kBegin);
  EXPECT_EQ(wishes.Floor(1, 2), 60U) << "the node's later one";
}

// Keyspaces come and go for years, and no two have the same id.
TEST(PurgeWishesTest, OfAKeyspaceThatWasDroppedNothingIsLeft) {
  PurgeRequests wishes;
  wishes.Hear(NodeId(1), WishFor(1, 70), kBegin);
  wishes.Hear(NodeId(2), WishFor(1, 70), kBegin + seconds(1));
  wishes.Hear(NodeId(1), WishFor(2, 70), kBegin + seconds(9));
  wishes.ForgetBefore(kBegin + seconds(1));
  EXPECT_EQ(wishes.Floor(1, 1), 70U);
  EXPECT_FALSE(wishes.Floor(1, 2).has_value());
  wishes.ForgetBefore(kBegin + seconds(2));
  EXPECT_EQ(wishes.keyspaces(), 1U);
  EXPECT_EQ(wishes.Floor(2, 1), 70U);
}

}  // namespace
}  // namespace quorate
