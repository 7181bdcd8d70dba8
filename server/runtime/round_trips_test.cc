#include "server/runtime/round_trips.h"

#include <vector>

#include "gtest/gtest.h"

namespace quorate {
namespace {

using std::chrono::milliseconds;

TEST(RoundTripsTest, KeepsTheLowestRecentSample) {
  RoundTrips trips;
  const NodeId peer(2);
  trips.Record(peer, std::chrono::seconds(30));
  EXPECT_EQ(trips.To(peer), Duration::zero());
  trips.Record(peer, milliseconds(63));
  for (size_t i = 0; i < RoundTrips::kSamples; ++i) {
    EXPECT_EQ(trips.To(peer), milliseconds(60));
    trips.Record(peer, milliseconds(70));
  }
  for (int i = 0; i < 6; ++i) {
    EXPECT_EQ(trips.To(peer), milliseconds(70));
    trips.Record(peer, milliseconds(150));
  }
  EXPECT_EQ(trips.Longest(), milliseconds(150));
}

TEST(RoundTripsTest, NearAndUnmeasuredNodesKeepTheirOrder) {
  RoundTrips trips;
  trips.Record(NodeId(1), milliseconds(150));
  trips.Record(NodeId(2), milliseconds(4));
  trips.Record(NodeId(3), milliseconds(60));
  trips.Record(NodeId(5), milliseconds(-6));
  std::vector<uint64_t> nodes = {1, 2, 3, 4, 5};
  trips.SortNearestFirst(nodes, [](uint64_t id) { return NodeId(id); });
  EXPECT_EQ(nodes, (std::vector<uint64_t>{2, 4, 5, 3, 1}));
}

}  // namespace
}  // namespace quorate
